package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.protocol.PartitionKey;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;

/** An actor that waits until this broker knows a leader for each partition of a new topic. */
public final class LeaderWaiter {
    /** The polling interval. There is no notification for a leader that was found just before this actor subscribed. */
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(20);

    public sealed interface Message {}

    private enum Check implements Message {
        INSTANCE
    }

    private enum TimedOut implements Message {
        INSTANCE
    }

    private LeaderWaiter() {}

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
        BooleanSupplier led = new AllPartitionsLed(
                partitions,
                partition -> view.leaderOf(new PartitionKey(topicId, partition))
                        .map(Leader::readyRef)
                        .isPresent());
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            directory.tell(new LeaderDirectory.Subscribe(
                    context.messageAdapter(LeaderChanged.class, changed -> Check.INSTANCE)));
            timers.startSingleTimer(TimedOut.INSTANCE, timeout);
            timers.startTimerWithFixedDelay(Check.INSTANCE, CHECK_INTERVAL);
            return waiting(led, done);
        }));
    }

    private static Behavior<Message> waiting(BooleanSupplier led, CompletableFuture<Boolean> done) {
        return Behaviors.receive(Message.class)
                .onMessageEquals(Check.INSTANCE, () -> {
                    if (!led.getAsBoolean()) {
                        return Behaviors.same();
                    }
                    done.complete(true);
                    return Behaviors.stopped();
                })
                .onMessageEquals(TimedOut.INSTANCE, () -> {
                    done.complete(led.getAsBoolean());
                    return Behaviors.stopped();
                })
                .build();
    }

    /**
     * A check that resumes at the partition that had no leader last time. Otherwise each of thousands of elections
     * would cause a scan of thousands of partitions.
     */
    static final class AllPartitionsLed implements BooleanSupplier {
        private final int partitions;
        private final IntPredicate isLed;
        private int next;

        AllPartitionsLed(int partitions, IntPredicate isLed) {
            this.partitions = partitions;
            this.isLed = isLed;
        }

        @Override
        public boolean getAsBoolean() {
            for (int checked = 0; checked < partitions; checked++) {
                if (!isLed.test(next)) {
                    return false;
                }
                next = (next + 1) % partitions;
            }
            return true;
        }
    }
}
