package io.millrace.api.fetch;

import io.millrace.api.memory.ResponseMemoryPool;
import io.millrace.api.request.ExceptionMapper;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.routing.PartitionCall;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.dispatch.Tenant;
import io.millrace.partition.replica.api.LogSlice;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * One fetch of {@link LeaderReadApi}. It reads the partitions in request order until the size limit is reached, and
 * only the first batch of the response may exceed a limit (KIP-74). Clients rotate the order for fairness.
 */
final class LeaderFetch implements ThrottledRead.Reader<LeaderReadApi.Fetched> {
    /** The approximate heap size of one partition in a request or a response, without its records. */
    static final int PARTITION_OVERHEAD_BYTES = 128;

    /** The wait of a fetch that cannot wait at a partition, because too many others do. */
    private static final long OVERLOAD_WAIT_MILLIS = 100;

    /** The broker's side of a fetch. */
    record Backend(OptionalInt broker, int partitionBytesMax, ExceptionMapper errors, Executor executor) {}

    /** The partitions in request order, and how each one without an error is served. */
    record Partitions(
            List<MultiPartitionFetch.FetchSpec> specs, Map<PartitionKey, ReplicaSelector.Selection> selections) {}

    private final Backend backend;
    private final List<MultiPartitionFetch.FetchSpec> specs;
    private final Map<PartitionKey, ReplicaSelector.Selection> selections;
    private final ReadMode mode;
    private final ReadContext context;
    private final ResponseMemoryPool.Reservation reservation;
    private final long waitUntilMillis;
    private final long deadlineMillis;

    LeaderFetch(
            Backend backend,
            Partitions partitions,
            ReadMode mode,
            ReadContext context,
            ResponseMemoryPool.Reservation reservation,
            long waitUntilMillis,
            long deadlineMillis) {
        this.backend = backend;
        this.specs = partitions.specs();
        this.selections = partitions.selections();
        this.mode = mode;
        this.context = context;
        this.reservation = reservation;
        this.waitUntilMillis = waitUntilMillis;
        this.deadlineMillis = deadlineMillis;
    }

    @Override
    public CompletionStage<LeaderReadApi.Fetched> read(ReadLimits limits) {
        long wanted = specs.stream()
                .mapToLong(spec -> Math.min(spec.maxBytes(), backend.partitionBytesMax()))
                .sum();
        int budget = reservation.reserve((int) Math.min(limits.maxBytes(), wanted));
        MultiPartitionFetch fetch = new MultiPartitionFetch(
                specs,
                Math.min(limits.minBytes(), budget),
                limits.waitMillis() > 0,
                new PartitionReader(budget),
                backend.errors()::toApiError);
        // The router's thread serves many requests, so the listener must not encode the response on it.
        return fetch.start().thenApplyAsync(outcomes -> response(outcomes, budget), backend.executor());
    }

    /** The sender of one attempt. {@link MultiPartitionFetch} calls it under its lock. */
    private final class PartitionReader implements MultiPartitionFetch.Sender {
        private final int budget;
        private final ReadWindow window;
        private final AtomicInteger bytesRead = new AtomicInteger();
        private boolean waiting;

        PartitionReader(int budget) {
            this.budget = budget;
            this.window = new ReadWindow(budget);
        }

        @Override
        public MultiPartitionFetch.PendingFetch send(
                PartitionTarget target, long offset, int maxBytes, int minBytes, boolean waits) {
            int limit = Math.min(budget, Math.min(maxBytes, backend.partitionBytesMax()));
            if (!waits) {
                return new MultiPartitionFetch.PendingFetch(
                        window.submit(
                                Math.max(limit, context.lastReadBytes.get()),
                                granted -> readNow(target, offset, Math.min(limit, granted)),
                                this::count),
                        () -> {});
            }
            if (!waiting) { // a waiting fetch holds memory only for the records that it already has
                waiting = true;
                reservation.shrink(Math.max(0, budget - bytesRead.get()));
            }
            PartitionCall call =
                    call(target, new PartitionRequest.Fetch(offset, limit, minBytes, waitUntilMillis, mode(target)));
            return new MultiPartitionFetch.PendingFetch(
                    call.response().exceptionallyCompose(thrown -> afterFailedWait(target, thrown)), call::cancel);
        }

        /** KafkaJS does not advance past empty batches at the end of the log, and would fetch them in a busy loop. */
        @Override
        public boolean countsForMinBytes(LogSlice batches) {
            return batches.recordCount(0) > 0;
        }

        private int count(PartitionReply reply) {
            int bytes = ((PartitionReply.Fetched) reply).batches().sizeBytes();
            bytesRead.addAndGet(bytes);
            if (bytes > 0) {
                context.lastReadBytes.set(bytes);
            }
            return bytes;
        }
    }

    /** Ends an overloaded wait without an error. An error would make the client fetch again at once. */
    private CompletionStage<PartitionReply> afterFailedWait(PartitionTarget target, Throwable thrown) {
        if (!(ApiException.unwrap(thrown) instanceof ApiException failure
                && failure.error() instanceof ApiError.Overloaded)) {
            return CompletableFuture.failedFuture(thrown);
        }
        Executor later = CompletableFuture.delayedExecutor(
                OVERLOAD_WAIT_MILLIS, TimeUnit.MILLISECONDS, Tenant.current().on(backend.executor()));
        return CompletableFuture.runAsync(() -> {}, later).thenCompose(due -> offsetsOnly(target));
    }

    private CompletionStage<PartitionReply> readNow(PartitionTarget target, long offset, int maxBytes) {
        PartitionRequest fetch = new PartitionRequest.Fetch(offset, Math.max(1, maxBytes), 1, 0, mode(target));
        if (maxBytes > 0 && selection(target).preferred().isEmpty()) {
            return call(target, fetch).response();
        }
        // Only a fetch can confirm that the offset is out of range. On a follower, it would usually find records.
        return offsetsOnly(target)
                .thenCompose(reply -> reply instanceof PartitionReply.Fetched range
                                && !fetch.allowsFollower()
                                && (offset < range.logStartOffset() || offset > range.highWatermark())
                        ? call(target, fetch).response()
                        : CompletableFuture.completedFuture(reply));
    }

    private ReplicaSelector.Selection selection(@Nullable PartitionTarget target) {
        return Objects.requireNonNull(
                selections.get(Objects.requireNonNull(target).key()));
    }

    private ReadMode mode(PartitionTarget target) {
        return selection(target).leader().equals(backend.broker()) ? mode : mode.onAnyReplica();
    }

    private CompletionStage<PartitionReply> offsetsOnly(PartitionTarget target) {
        return call(target, new PartitionRequest.Offsets(OptionalLong.empty(), mode(target)))
                .response()
                .thenApply(reply -> ReadContext.withoutRecords((PartitionReply.Offsets) reply));
    }

    private PartitionCall call(PartitionTarget target, PartitionRequest request) {
        return context.send(target, request, deadlineMillis, selection(target).leader());
    }

    private LeaderReadApi.Fetched response(List<MultiPartitionFetch.Outcome> outcomes, int budget) {
        List<LeaderReadApi.PartitionRecords> partitions = new ArrayList<>(outcomes.size());
        long total = 0;
        for (MultiPartitionFetch.Outcome outcome : outcomes) {
            PartitionReply.Fetched fetched = outcome.fetched();
            ApiError error = outcome.error();
            if (error != null || fetched == null) {
                partitions.add(LeaderReadApi.PartitionRecords.failed(Objects.requireNonNull(error)));
                continue;
            }
            int size = fetched.batches().sizeBytes();
            boolean fits = total == 0
                    || size <= Math.min(budget - total, outcome.spec().maxBytes());
            List<Bytes> batches = !fits
                    ? List.of()
                    : fetched.batches().chunks().stream()
                            .map(chunk -> Bytes.wrap(chunk.array(), chunk.arrayOffset(), chunk.sizeBytes()))
                            .toList();
            total += fits ? size : 0;
            var aborted = fetched.aborted().stream()
                    .filter(any -> fits)
                    .map(it -> new LeaderReadApi.AbortedTransaction(it.producerId(), it.firstOffset()))
                    .toList();
            partitions.add(new LeaderReadApi.PartitionRecords(
                    batches,
                    aborted,
                    fetched.logStartOffset(),
                    fetched.highWatermark(),
                    fetched.lastStableOffset(),
                    size == 0 ? selection(outcome.spec().target()).preferred() : OptionalInt.empty(),
                    null));
        }
        reservation.resize(total + (long) outcomes.size() * PARTITION_OVERHEAD_BYTES);
        return new LeaderReadApi.Fetched(partitions, total, 0);
    }

    @Override
    public long sizeBytes(LeaderReadApi.Fetched response) {
        return response.sizeBytes();
    }

    @Override
    public void discard() {
        reservation.release();
    }

    @Override
    public LeaderReadApi.Fetched withThrottleMillis(LeaderReadApi.Fetched response, int millis) {
        return new LeaderReadApi.Fetched(response.partitions(), response.sizeBytes(), millis);
    }
}
