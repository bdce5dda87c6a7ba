package io.millrace.broker.grpc;

import io.millrace.broker.Failure;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.partition.replica.PartitionReply;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A fetch from several partitions. It first queries all of them without waiting. If they return too little, it sends
 * delayed fetches, and the first one that returns ends the wait for all. It waits for a partition that does not
 * respond, for example for lack of a leader, only until {@link #hurry} is called.
 *
 * <p>Thread-safe.
 */
final class ManyFetch {
    /** The sender of single-partition fetches. */
    interface Sender {
        /**
         * Sends a fetch.
         *
         * @param waits whether the fetch waits for {@code minBytes}, up to the request's maximum wait
         */
        Asked send(PartitionTarget target, long offset, int maxBytes, int minBytes, boolean waits);
    }

    /**
     * A single-partition fetch in flight.
     *
     * @param cancel cancels the fetch
     */
    record Asked(CompletionStage<PartitionReply> answer, Runnable cancel) {}

    /** The result for one partition, which is either data or an error. */
    record Outcome(Wish wish, PartitionReply.@Nullable Fetched fetched, @Nullable Failure failure) {}

    /**
     * One partition to fetch.
     *
     * @param target null if the partition does not exist; {@code problem} then has the error
     */
    record Wish(
            String topic,
            int partition,
            long offset,
            int maxBytes,
            @Nullable PartitionTarget target,
            @Nullable Failure problem) {}

    private static final class Slot {
        final Wish wish;
        /** Whether a fetch is in flight. */
        boolean isOpen;

        @Nullable Asked asked;

        PartitionReply.@Nullable Fetched fetched;

        @Nullable Failure failure;

        Slot(Wish wish) {
            this.wish = wish;
            this.failure = wish.problem();
        }

        boolean hasAnswered() {
            return fetched != null || failure != null;
        }

        int sizeBytes() {
            return fetched == null ? 0 : fetched.batches().sizeBytes();
        }
    }

    private final List<Slot> slots;
    private final int minBytes;
    private final boolean mayWait;
    private final Sender sender;
    private final Function<Throwable, Failure> failureOf;
    private final CompletableFuture<List<Outcome>> result = new CompletableFuture<>();
    /** Whether partitions that have not responded yet are skipped. */
    private boolean impatient;

    private boolean waitOver;
    private boolean over;

    /**
     * Creates a fetch.
     *
     * @param mayWait whether the request allows waiting for more records
     */
    ManyFetch(List<Wish> wishes, int minBytes, boolean mayWait, Sender sender, Function<Throwable, Failure> failureOf) {
        this.slots = wishes.stream().map(Slot::new).toList();
        this.minBytes = minBytes;
        this.mayWait = mayWait;
        this.sender = sender;
        this.failureOf = failureOf;
    }

    /** Starts the fetch. Must be called only once. The stage never fails. */
    synchronized CompletionStage<List<Outcome>> begin() {
        slots.stream().filter(slot -> !slot.hasAnswered()).forEach(slot -> ask(slot, false));
        proceed();
        return result;
    }

    /** Stops waiting for the partitions that have not responded yet. */
    synchronized void hurry() {
        impatient = true;
        proceed();
    }

    private void ask(Slot slot, boolean waits) {
        PartitionTarget target = slot.wish.target();
        if (over || target == null) {
            return;
        }
        slot.isOpen = true;
        int atLeast = waits ? slot.sizeBytes() + 1 : 1;
        Asked asked = sender.send(target, slot.wish.offset(), slot.wish.maxBytes(), atLeast, waits);
        slot.asked = asked;
        var unused = asked.answer().whenComplete((reply, thrown) -> answered(slot, reply, thrown, waits));
    }

    private synchronized void answered(
            Slot slot, @Nullable PartitionReply reply, @Nullable Throwable thrown, boolean waited) {
        if (over) {
            return; // cancelled or too late
        }
        slot.isOpen = false;
        if (reply instanceof PartitionReply.Fetched fetched) {
            waitOver |= waited && fetched.batches().sizeBytes() <= slot.sizeBytes();
            slot.fetched = fetched;
        } else {
            slot.failure = failureOf.apply(thrown == null ? new IllegalStateException("answered " + reply) : thrown);
        }
        proceed();
    }

    private void proceed() {
        boolean settled = impatient || slots.stream().allMatch(Slot::hasAnswered);
        if (over || !settled) {
            return;
        }
        boolean failed = slots.stream().anyMatch(slot -> slot.failure != null);
        long sizeBytes = slots.stream().mapToLong(Slot::sizeBytes).sum();
        if (failed || !mayWait || waitOver || sizeBytes >= minBytes) {
            finish();
        } else {
            slots.stream().filter(slot -> slot.fetched != null && !slot.isOpen).forEach(slot -> ask(slot, true));
        }
    }

    private void finish() {
        over = true;
        for (Slot slot : slots) {
            Asked asked = slot.asked;
            if (slot.isOpen && asked != null) {
                asked.cancel().run();
            }
        }
        result.complete(slots.stream().map(ManyFetch::outcome).toList());
    }

    private static Outcome outcome(Slot slot) {
        Wish wish = slot.wish;
        return slot.hasAnswered()
                ? new Outcome(wish, slot.fetched, slot.failure)
                : new Outcome(
                        wish,
                        null,
                        new Failure.NoLeader(wish.topic(), wish.partition(), OptionalInt.empty(), Optional.empty()));
    }
}
