package io.millrace.broker.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;

/** An actor that waits until this broker knows a leader for each partition of a new topic. */
public final class LeadersAwaited {
    /** The polling interval. There is no notification for a leader that was found just before this actor subscribed. */
    private static final Duration LOOK_EVERY = Duration.ofMillis(20);

    public sealed interface Message {}

    private enum Look implements Message {
        INSTANCE
    }

    private enum GiveUp implements Message {
        INSTANCE
    }

    private LeadersAwaited() {}

    /**
     * Creates the behavior.
     *
     * @param done completed with whether all partitions got a leader in time
     */
    public static Behavior<Message> create(
            long topicId,
            int partitions,
            LeaderView view,
            ActorRef<LeaderDirectory.Command> directory,
            Duration timeout,
            CompletableFuture<Boolean> done) {
        BooleanSupplier led = new AllLed(partitions, partition -> view.leaderOf(new PartitionKey(topicId, partition))
                .map(Leader::readyRef)
                .isPresent());
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            directory.tell(new LeaderDirectory.Subscribe(
                    context.messageAdapter(LeaderChanged.class, changed -> Look.INSTANCE)));
            timers.startSingleTimer(GiveUp.INSTANCE, timeout);
            timers.startTimerWithFixedDelay(Look.INSTANCE, LOOK_EVERY);
            return waiting(led, done);
        }));
    }

    private static Behavior<Message> waiting(BooleanSupplier led, CompletableFuture<Boolean> done) {
        return Behaviors.receive(Message.class)
                .onMessageEquals(Look.INSTANCE, () -> {
                    if (!led.getAsBoolean()) {
                        return Behaviors.same();
                    }
                    done.complete(true);
                    return Behaviors.stopped();
                })
                .onMessageEquals(GiveUp.INSTANCE, () -> {
                    done.complete(led.getAsBoolean());
                    return Behaviors.stopped();
                })
                .build();
    }

    /**
     * A check that resumes at the partition that had no leader last time. Otherwise each of thousands of elections
     * would cause a scan of thousands of partitions.
     */
    static final class AllLed implements BooleanSupplier {
        private final int partitions;
        private final IntPredicate isLed;
        private int next;

        AllLed(int partitions, IntPredicate isLed) {
            this.partitions = partitions;
            this.isLed = isLed;
        }

        @Override
        public boolean getAsBoolean() {
            for (int looked = 0; looked < partitions; looked++) {
                if (!isLed.test(next)) {
                    return false;
                }
                next = (next + 1) % partitions;
            }
            return true;
        }
    }
}
