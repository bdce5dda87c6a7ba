package io.millrace.requests.fetch;

import io.millrace.errors.ApiError;
import io.millrace.errors.PartitionError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.raft.log.LogSlice;
import java.util.ArrayList;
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
 * respond, for example for lack of a leader, only until {@link #skipSlowPartitions} is called.
 *
 * <p>Thread-safe.
 */
final class MultiPartitionFetch {
    /** The sender of single-partition fetches. */
    interface Sender {
        /**
         * Sends a fetch.
         *
         * @param waits whether the fetch waits for {@code minBytes}, up to the request's maximum wait
         */
        PendingFetch send(PartitionTarget target, long offset, int maxBytes, int minBytes, boolean waits);

        default boolean countsForMinBytes(LogSlice batches) {
            return true;
        }

        /** Returns whether the response can take no more records, which ends the wait. */
        default boolean isFull() {
            return false;
        }

        /** Called whenever all partitions have responded with too little, so that the fetch waits. */
        default void onWait() {}
    }

    /**
     * A single-partition fetch in flight.
     *
     * @param cancel cancels the fetch
     */
    record PendingFetch(CompletionStage<PartitionReply> response, Runnable cancel) {}

    /** The result for one partition, which is either data or an error. */
    record Outcome(
            FetchSpec spec,
            PartitionReply.@Nullable Fetched fetched,
            @Nullable ApiError error) {}

    /**
     * One partition to fetch.
     *
     * @param target null if the partition does not exist; {@code problem} then has the error
     */
    record FetchSpec(
            String topic,
            int partition,
            long offset,
            int maxBytes,
            @Nullable PartitionTarget target,
            @Nullable ApiError problem) {}

    private static final class Slot {
        final FetchSpec spec;
        /** Whether a fetch is in flight. */
        boolean inFlight;

        boolean countsForMinBytes;

        @Nullable PendingFetch pending;

        PartitionReply.@Nullable Fetched fetched;

        @Nullable ApiError error;

        Slot(FetchSpec spec) {
            this.spec = spec;
            this.error = spec.problem();
        }

        boolean hasResponded() {
            return fetched != null || error != null;
        }

        int sizeBytes() {
            return fetched == null ? 0 : fetched.batches().sizeBytes();
        }
    }

    private final List<Slot> slots;
    private final int minBytes;
    private final boolean mayWait;
    private final Sender sender;
    private final Function<Throwable, ApiError> toApiError;
    private final CompletableFuture<List<Outcome>> result = new CompletableFuture<>();
    /** Whether partitions that have not responded yet are skipped. */
    private boolean skipUnresponsive;

    /** The number of leading slots that have responded. It keeps the work linear in the number of partitions. */
    private int responded;

    private boolean waitExpired;
    private boolean finished;

    /**
     * Creates a fetch.
     *
     * @param mayWait whether the request allows waiting for more records
     */
    MultiPartitionFetch(
            List<FetchSpec> specs,
            int minBytes,
            boolean mayWait,
            Sender sender,
            Function<Throwable, ApiError> toApiError) {
        this.slots = new ArrayList<>(specs.stream().map(Slot::new).toList());
        this.minBytes = minBytes;
        this.mayWait = mayWait;
        this.sender = sender;
        this.toApiError = toApiError;
    }

    /** Starts the fetch. Must be called only once. The stage never fails. */
    synchronized CompletionStage<List<Outcome>> start() {
        slots.stream().filter(slot -> !slot.hasResponded()).forEach(slot -> send(slot, false));
        proceed();
        return result;
    }

    /**
     * Adds partitions, and starts a fetch that was created without any. It has no effect on a finished fetch.
     *
     * @param endsWait whether to finish as soon as all partitions have responded
     */
    synchronized void add(List<FetchSpec> specs, boolean endsWait) {
        waitExpired |= endsWait;
        List<Slot> added = specs.stream().map(Slot::new).toList();
        slots.addAll(added);
        added.forEach(slot -> send(slot, false));
        proceed();
    }

    /** Returns the outcomes in the order in which their partitions were added. The future never fails. */
    CompletableFuture<List<Outcome>> result() {
        return result;
    }

    /** Stops waiting for the partitions that have not responded yet. */
    synchronized void skipSlowPartitions() {
        skipUnresponsive = true;
        proceed();
    }

    private void send(Slot slot, boolean waits) {
        PartitionTarget target = slot.spec.target();
        if (finished || target == null) {
            return;
        }
        slot.inFlight = true;
        int atLeast = waits ? slot.sizeBytes() + 1 : 1;
        PendingFetch pending = sender.send(target, slot.spec.offset(), slot.spec.maxBytes(), atLeast, waits);
        slot.pending = pending;
        var _ = pending.response().whenComplete((reply, thrown) -> onResponse(slot, reply, thrown, waits));
    }

    private synchronized void onResponse(
            Slot slot, @Nullable PartitionReply reply, @Nullable Throwable thrown, boolean waited) {
        if (finished) {
            return; // cancelled or too late
        }
        slot.inFlight = false;
        if (reply instanceof PartitionReply.Fetched fetched) {
            waitExpired |= waited && fetched.batches().sizeBytes() <= slot.sizeBytes();
            slot.fetched = fetched;
            slot.countsForMinBytes = sender.countsForMinBytes(fetched.batches());
            waitExpired |= sender.isFull();
        } else {
            slot.error =
                    toApiError.apply(thrown == null ? new IllegalStateException("unexpected reply: " + reply) : thrown);
        }
        proceed();
    }

    private void proceed() {
        while (responded < slots.size() && slots.get(responded).hasResponded()) {
            responded++;
        }
        boolean settled = skipUnresponsive || responded == slots.size();
        if (finished || !settled) {
            return;
        }
        boolean failed = slots.stream().anyMatch(slot -> slot.error != null);
        long sizeBytes = slots.stream()
                .filter(slot -> slot.countsForMinBytes)
                .mapToLong(Slot::sizeBytes)
                .sum();
        if (failed || !mayWait || waitExpired || sizeBytes >= minBytes) {
            finish();
        } else {
            sender.onWait();
            slots.stream()
                    .filter(slot -> slot.fetched != null && !slot.inFlight)
                    .forEach(slot -> send(slot, true));
        }
    }

    private void finish() {
        finished = true;
        for (Slot slot : slots) {
            PendingFetch pending = slot.pending;
            if (slot.inFlight && pending != null) {
                pending.cancel().run();
            }
        }
        result.complete(slots.stream().map(MultiPartitionFetch::outcome).toList());
    }

    private static Outcome outcome(Slot slot) {
        FetchSpec spec = slot.spec;
        return slot.hasResponded()
                ? new Outcome(spec, slot.fetched, slot.error)
                : new Outcome(
                        spec,
                        null,
                        new PartitionError.NoLeader(
                                spec.topic(), spec.partition(), OptionalInt.empty(), Optional.empty()));
    }
}
