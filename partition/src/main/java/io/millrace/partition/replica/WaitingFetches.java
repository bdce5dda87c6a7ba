package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.replica.PartitionCommand.Fetch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;

/** Long-polling fetches that wait for more records. Each has a timer; no thread blocks. */
final class WaitingFetches {
    record Key(long requestId, ActorRef<PartitionReply> replyTo) {}

    private static final class Waiting {
        final Fetch fetch;
        final long deadlineMillis;
        long missingBytes;

        Waiting(Fetch fetch, long deadlineMillis, long missingBytes) {
            this.fetch = fetch;
            this.deadlineMillis = deadlineMillis;
            this.missingBytes = missingBytes;
        }
    }

    private final TimerScheduler<ReplicaMessage> timers;
    private final LongSupplier monotonicMillis;
    private final int max;
    private final Function<Key, ReplicaMessage> timedOut;
    private final Map<Key, Waiting> waiting = new LinkedHashMap<>();

    WaitingFetches(
            TimerScheduler<ReplicaMessage> timers,
            LongSupplier monotonicMillis,
            int max,
            Function<Key, ReplicaMessage> timedOut) {
        this.timers = timers;
        this.monotonicMillis = monotonicMillis;
        this.max = max;
        this.timedOut = timedOut;
    }

    /**
     * Delays a fetch, or returns false if the limit is reached.
     *
     * @param missingBytes the bytes that must be committed before the fetch is checked again
     */
    boolean add(Fetch fetch, long missingBytes) {
        if (waiting.size() >= max) {
            return false;
        }
        Key key = new Key(fetch.requestId(), fetch.replyTo());
        waiting.put(key, new Waiting(fetch, monotonicMillis.getAsLong() + fetch.maxWaitMillis(), missingBytes));
        timers.startSingleTimer(key, timedOut.apply(key), Duration.ofMillis(fetch.maxWaitMillis()));
        return true;
    }

    /** Removes an expired fetch and returns it with a wait time of zero. */
    Optional<Fetch> take(Key key) {
        return Optional.ofNullable(waiting.remove(key)).map(found -> withWait(found.fetch, 0));
    }

    /** Removes a cancelled fetch. */
    void abandon(long requestId, ActorRef<PartitionReply> replyTo) {
        Key key = new Key(requestId, replyTo);
        if (waiting.remove(key) != null) {
            timers.cancel(key);
        }
    }

    /** Returns whether any fetch needs more than just the next record. */
    boolean isAnyWaitingForMuch() {
        return waiting.values().stream().anyMatch(one -> one.missingBytes > 1);
    }

    /** Removes all fetches, like {@link #takeSatisfied}. */
    void takeAll(Consumer<Fetch> each) {
        takeSatisfied(Long.MAX_VALUE, each);
    }

    /**
     * Removes the fetches that the newly committed bytes satisfy, and passes each on with its remaining wait time. The
     * callback may add them again.
     */
    void takeSatisfied(long moreBytes, Consumer<Fetch> each) {
        if (waiting.isEmpty()) {
            return;
        }
        List<Waiting> taken = new ArrayList<>();
        for (Iterator<Map.Entry<Key, Waiting>> all = waiting.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<Key, Waiting> next = all.next();
            Waiting one = next.getValue();
            if (one.missingBytes > moreBytes) {
                one.missingBytes -= moreBytes;
            } else {
                timers.cancel(next.getKey());
                taken.add(one);
                all.remove();
            }
        }
        long now = monotonicMillis.getAsLong();
        for (Waiting one : taken) {
            each.accept(withWait(one.fetch, Math.max(0, one.deadlineMillis - now)));
        }
    }

    private static Fetch withWait(Fetch fetch, long maxWaitMillis) {
        return new Fetch(
                fetch.requestId(),
                fetch.offset(),
                fetch.maxBytes(),
                fetch.minBytes(),
                maxWaitMillis,
                fetch.mode(),
                fetch.slicedBytesMax(),
                fetch.replyTo());
    }
}
