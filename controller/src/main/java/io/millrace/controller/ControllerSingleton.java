package io.millrace.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.typed.ClusterSingleton;
import akka.cluster.typed.ClusterSingletonSettings;
import akka.cluster.typed.SingletonActor;
import java.time.Duration;

/**
 * Runs the {@link Controller} on one broker of the cluster, and finds it from all.
 *
 * <p>It runs on the oldest member, whether that is a metadata voter or not: every broker holds a replica of the metadata,
 * and a follower forwards proposals to the leader.
 */
public final class ControllerSingleton {
    private static final String NAME = "controller";

    /** Where Akka has it, on the broker that it runs on. */
    public static final String PATH = "/system/singletonManager" + NAME + "/" + NAME;

    /** While nobody knows where the controller is; the oldest is dropped, and its asker's time runs out. */
    private static final int REQUESTS_BUFFERED_MAX = 100;

    private ControllerSingleton() {}

    /**
     * Call this once on every broker.
     *
     * @param controller from {@link Controller#create}
     * @return where requests go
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
