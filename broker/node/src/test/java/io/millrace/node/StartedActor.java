package io.millrace.node;

import static java.util.concurrent.TimeUnit.SECONDS;

import akka.actor.Identify;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Adapter;
import akka.pattern.Patterns;
import java.time.Duration;

/**
 * A test helper that spawns an actor and waits until it has started. Spawning is asynchronous, and manual time that
 * passes before the actor sets its timers does not count for them.
 */
public final class StartedActor {
    private StartedActor() {}

    /**
     * Returns once the actor has set its timers. Uses a real-time timeout, because the test kit's clock may be paused.
     */
    public static <T> ActorRef<T> spawn(ActorTestKit kit, Behavior<T> behavior) {
        ActorRef<T> actor = kit.spawn(behavior);
        Patterns.ask(Adapter.toClassic(actor), new Identify(actor), Duration.ofSeconds(1))
                .toCompletableFuture()
                .orTimeout(30, SECONDS)
                .join();
        return actor;
    }
}
