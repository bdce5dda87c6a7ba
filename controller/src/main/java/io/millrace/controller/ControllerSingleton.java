package io.millrace.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.typed.ClusterSingleton;
import akka.cluster.typed.ClusterSingletonSettings;
import akka.cluster.typed.SingletonActor;
import io.millrace.controller.api.ControllerCommand;
import java.time.Duration;

/**
 * Runs the {@link Controller} as a cluster singleton and gives every broker a proxy to it.
 *
 * <p>It runs on the oldest member, which need not be a metadata voter. Every broker has a metadata replica, and
 * followers forward proposals to the leader.
 */
public final class ControllerSingleton {
    private static final String NAME = "controller";

    /** The controller's actor path on the broker that runs it. */
    public static final String PATH = "/system/singletonManager" + NAME + "/" + NAME;

    /**
     * The proxy's buffer while the controller's location is unknown. On overflow the oldest request is dropped and
     * times out.
     */
    private static final int REQUESTS_BUFFERED_MAX = 100;

    private ControllerSingleton() {}

    /**
     * Starts the singleton manager and proxy. Call this once on every broker.
     *
     * @param controller the behavior from {@link Controller#create}
     * @return the proxy to send requests to
     */
    public static ActorRef<ControllerCommand> start(ActorSystem<?> system, Behavior<ControllerCommand> controller) {
        Behavior<ControllerCommand> supervised = Behaviors.supervise(controller)
                .onFailure(SupervisorStrategy.restartWithBackoff(Duration.ofSeconds(1), Duration.ofSeconds(10), 0.2));
        return ClusterSingleton.get(system)
                .init(SingletonActor.of(supervised, NAME)
                        .withStopMessage(ControllerCommand.Stop.INSTANCE)
                        .withSettings(ClusterSingletonSettings.create(system).withBufferSize(REQUESTS_BUFFERED_MAX)));
    }
}
