package io.millrace.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.BehaviorInterceptor;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.TypedActorContext;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.singleton.ClusterSingletonManager;
import akka.cluster.singleton.ClusterSingletonManagerSettings;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.controller.api.ControllerCommand;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * This broker's part in running the {@link Controller} as a cluster singleton, on the oldest member of the Akka cluster.
 * That member need not be a metadata voter, because every broker has a metadata replica that forwards proposals.
 *
 * <p>It uses Akka's singleton manager directly, because the typed API cannot stop one. A broker that was removed from
 * the Akka cluster keeps running, and must then neither host a controller nor ask another broker to give it up.
 */
public final class ControllerSingleton {
    private final ActorContext<?> parent;
    private final akka.actor.ActorRef manager;
    private volatile Optional<ActorRef<ControllerCommand>> local = Optional.empty();

    /**
     * Starts the singleton manager. Its parent must have the same path on every broker.
     *
     * @param generation the generation of the Akka cluster that this broker has joined
     * @param controller the behavior from {@link Controller#create}
     */
    public ControllerSingleton(ActorContext<?> parent, long generation, Behavior<ControllerCommand> controller) {
        Behavior<ControllerCommand> supervised = Behaviors.setup(context -> {
            local = Optional.of(context.getSelf());
            SupervisorStrategy restart =
                    SupervisorStrategy.restartWithBackoff(Duration.ofSeconds(1), Duration.ofSeconds(10), 0.2);
            return Behaviors.intercept(
                    StopObserver::new, Behaviors.supervise(controller).onFailure(restart));
        });
        this.parent = parent;
        this.manager = Adapter.actorOf(
                parent,
                ClusterSingletonManager.props(
                        Adapter.props(() -> supervised).withDispatcher(ClientDispatchers.COORDINATORS),
                        ControllerCommand.Stop.INSTANCE,
                        ClusterSingletonManagerSettings.create(
                                parent.getSystem().classicSystem())),
                "controller-" + generation);
    }

    /** Returns the controller if it has started on this broker, and was not asked to stop. Thread-safe. */
    public Optional<ActorRef<ControllerCommand>> local() {
        return local;
    }

    /** Returns the actors that must be running: the manager, and the {@link #local} controller. */
    public List<ActorRef<?>> actors() {
        List<ActorRef<?>> actors = new ArrayList<>();
        actors.add(Adapter.toTyped(manager));
        local.ifPresent(actors::add);
        return actors;
    }

    /** Stops the manager and the controller. Only the parent actor may call this. */
    public void stop() {
        Adapter.stop(parent, manager);
    }

    /** The interceptor that notices when the manager stops the controller, in order to move it to another broker. */
    private final class StopObserver extends BehaviorInterceptor<ControllerCommand, ControllerCommand> {
        StopObserver() {
            super(ControllerCommand.class);
        }

        @Override
        public Behavior<ControllerCommand> aroundReceive(
                TypedActorContext<ControllerCommand> context,
                ControllerCommand message,
                ReceiveTarget<ControllerCommand> target) {
            if (message instanceof ControllerCommand.Stop) {
                local = Optional.empty();
            }
            return target.apply(context, message);
        }
    }
}
