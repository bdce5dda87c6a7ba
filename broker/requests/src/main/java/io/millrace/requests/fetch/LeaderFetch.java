package io.millrace.requests.fetch;

import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.node.routing.PartitionCall;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.partition.replica.api.LoadGate;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.replica.fetch.CommittedBatches;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.raft.log.LogSlice;
import io.millrace.requests.request.ExceptionMapper;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One fetch of {@link LeaderReadApi}. It reads the partitions in the session's order until the size limit is reached,
 * and only the first batch of the response may exceed a limit (KIP-74).
 *
 * <p>It uses the {@link PublishedOffsets} of leaders to skip idle partitions, to wait for them, and to read cached
 * records. None of that costs an actor message. All other reads go to their replicas. Records in the object
 * store pass through {@link RemotePrefetches} first.
 */
final class LeaderFetch implements ThrottledRead.Reader<LeaderReadApi.Fetched> {
    /** The approximate heap size of one partition in a request or a response, without its records. */
    static final int PARTITION_OVERHEAD_BYTES = 128;

    /** The wait of a fetch that cannot wait at a partition, because too many others do. */
    private static final long OVERLOAD_WAIT_MILLIS = 100;

    /** Each wake scans the session. Later ones are delayed, because every write behind an open transaction causes one. */
    private static final int PROMPT_WAKES_MAX = 8;

    private static final long WAKE_DELAY_MILLIS = 5;

    /** The broker's side of a fetch. */
    record Backend(OptionalInt broker, int partitionBytesMax, ExceptionMapper errors, Executor executor) {}

    /**
     * The partitions of a fetch.
     *
     * @param requestedBytes the client's limit for all of them, before the broker has lowered it
     * @param router sets the routes of some partitions, and returns the errors of the rest
     */
    record Partitions(
            FetchSession session,
            int requestedBytes,
            Function<List<CachedPartition>, Map<CachedPartition, ApiError>> router) {}

    private final Backend backend;
    private final FetchSession session;
    private final int requestedBytes;
    private final Function<List<CachedPartition>, Map<CachedPartition, ApiError>> router;
    /** The routes of the partitions that are read. Callbacks use them without the session's lock. */
    private final Map<PartitionKey, CachedPartition.Route> routes = new ConcurrentHashMap<>();

    private final long startNanos = System.nanoTime();
    private final Executor executor;
    private final ReadMode mode;
    private final ReadContext context;
    private final ReadMemory memory;
    private final long waitUntilMillis;
    private final long deadlineMillis;

    LeaderFetch(
            Backend backend,
            Partitions partitions,
            ReadMode mode,
            ReadContext context,
            ReadMemory memory,
            long waitUntilMillis,
            long deadlineMillis) {
        this.backend = backend;
        this.session = partitions.session();
        this.requestedBytes = partitions.requestedBytes();
        this.router = partitions.router();
        this.executor = Tenant.current().on(backend.executor());
        this.mode = mode;
        this.context = context;
        this.memory = memory;
        this.waitUntilMillis = waitUntilMillis;
        this.deadlineMillis = deadlineMillis;
    }

    @Override
    public CompletionStage<LeaderReadApi.Fetched> read(ReadLimits limits) {
        // Kafka has no error for an overloaded broker, so a fetch that gets no memory in time returns no records.
        return memory.run(() -> attempt(limits), () -> attempt(ReadLimits.NO_RECORDS));
    }

    private CompletionStage<LeaderReadApi.Fetched> attempt(ReadLimits limits) {
        long wanted;
        synchronized (session) {
            for (CachedPartition partition : session.partitions()) {
                partition.isRead = false;
            }
            wanted = wantedBytes();
        }
        Attempt attempt = new Attempt(
                limits,
                memory.reserve(
                        (int) Math.min(limits.maxBytes(), wanted),
                        limits.allowsRecords() ? context.oversizedBatchBytes.get() : 0));
        attempt.advance();
        return attempt.result;
    }

    /** Returns the sum of the partitions' limits. The caller must hold the session's lock. */
    private long wantedBytes() {
        long wanted = 0;
        for (CachedPartition partition : session.partitions()) {
            wanted += bytesMax(partition);
        }
        return wanted;
    }

    private int bytesMax(CachedPartition partition) {
        return Math.max(1, Math.min(partition.maxBytes, backend.partitionBytesMax()));
    }

    /** One attempt. {@link MultiPartitionFetch} calls it under its own lock. Those calls must not lock the session. */
    private final class Attempt implements MultiPartitionFetch.Sender {
        private final int budget;
        private final ReadWindow window;
        private final MultiPartitionFetch reads;
        private final CompletableFuture<Boolean> expired = new CompletableFuture<>();
        private final CompletableFuture<LeaderReadApi.Fetched> result = new CompletableFuture<>();
        private volatile boolean waiting;

        /** The index of each partition in {@link #reads}. Guarded by the session, like {@link #finished}. */
        private final Map<CachedPartition, Integer> indexes = new HashMap<>();

        private final Map<CachedPartition, RemotePrefetches.Position> remote = new HashMap<>();
        private boolean finished;
        private int waits;

        Attempt(ReadLimits limits, int budget) {
            this.budget = budget;
            this.window = new ReadWindow(budget);
            this.reads = new MultiPartitionFetch(
                    List.of(),
                    Math.min(limits.minBytes(), budget),
                    limits.waitMillis() > 0,
                    this,
                    backend.errors()::toApiError);
            var _ = reads.result().thenRun(this::onProgress);
        }

        /** Reads the partitions that are no longer idle, and then either responds or waits. */
        void advance() {
            Runnable completion;
            synchronized (session) {
                try {
                    if (finished || !poll()) {
                        return;
                    }
                    LeaderReadApi.Fetched response = response(reads.result().join(), indexes, budget);
                    completion = () -> result.complete(response);
                } catch (RuntimeException | OutOfMemoryError e) {
                    reads.add(List.of(), true); // cancels the waits at replicas
                    completion = () -> result.completeExceptionally(e);
                }
                finished = true; // The session may belong to the next fetch from now on.
                session.stopWaiting();
                context.prefetches.setListener(() -> {});
            }
            expired.complete(false);
            completion.run();
        }

        /** Returns whether the reads are complete. If not, {@link #advance} will be called again. */
        private boolean poll() {
            if (!reads.result().isDone()) {
                readChanged();
            }
            boolean isDone = reads.result().isDone();
            if (!isDone && waiting) {
                Executor wake = ++waits <= PROMPT_WAKES_MAX
                        ? executor
                        : CompletableFuture.delayedExecutor(WAKE_DELAY_MILLIS, TimeUnit.MILLISECONDS, executor);
                session.watch(() -> wake.execute(this::advance));
            }
            return isDone;
        }

        private void readChanged() {
            List<CachedPartition> changed = new ArrayList<>();
            for (CachedPartition partition : session.partitions()) {
                if (!partition.isRead && !partition.checkIdle(mode)) {
                    changed.add(partition);
                }
            }
            Map<CachedPartition, ApiError> errors = changed.isEmpty() ? Map.of() : router.apply(changed);
            findRemote(changed, errors);
            List<MultiPartitionFetch.FetchSpec> specs = new ArrayList<>();
            boolean redirects = false;
            for (CachedPartition partition : changed) {
                if (!partition.checkIdle(mode)) {
                    ApiError error = errors.get(partition);
                    try {
                        if (awaitsDownload(partition)) {
                            continue;
                        }
                    } catch (ApiException e) {
                        error = backend.errors().toApiError(e);
                    }
                    partition.isRead = true;
                    indexes.put(partition, indexes.size());
                    specs.add(spec(partition, error));
                    redirects |= error == null
                            && partition.route().selection().preferred().isPresent();
                }
            }
            reads.add(specs, redirects || expired.isDone());
        }

        private void findRemote(List<CachedPartition> routed, Map<CachedPartition, ApiError> errors) {
            for (CachedPartition partition : routed) {
                if (!errors.containsKey(partition) && partition.checkRemote()) {
                    PartitionKey key = partition.route().selection().target().key();
                    remote.put(partition, new RemotePrefetches.Position(key, partition.offset));
                } else {
                    remote.remove(partition);
                }
            }
            Set<RemotePrefetches.Position> wanted = new HashSet<>(remote.values());
            context.prefetches.removeIf(position -> !wanted.contains(position));
            context.prefetches.setListener(this::advanceLater);
        }

        private boolean awaitsDownload(CachedPartition partition) {
            RemotePrefetches.Position position = remote.get(partition);
            return position != null && !context.prefetches.poll(position, () -> prefetch(partition));
        }

        /** The threads of routers and replicas serve many requests, so the listener must not encode a response there. */
        private void advanceLater() {
            executor.execute(this::advance);
        }

        private void onProgress() {
            if (!Thread.holdsLock(session)) { // Otherwise the caller is advance(), which sees the progress itself.
                advanceLater();
            }
        }

        @Override
        public void onWait() {
            if (!waiting) { // a waiting fetch holds memory only for the records that it already has
                waiting = true;
                memory.releaseUnused();
                context.oversizedBatchBytes.set(0);
                var _ = expired.thenAccept(isDue -> {
                    if (isDue) {
                        advanceLater();
                    }
                });
                context.startTimer(expired, waitUntilMillis);
                onProgress();
            }
        }

        @Override
        public MultiPartitionFetch.PendingFetch send(
                PartitionTarget target, long offset, int maxBytes, int minBytes, boolean waits) {
            int limit = Math.min(budget, Math.min(maxBytes, backend.partitionBytesMax()));
            ReadMemory.Gate gate = memory.gate(target.key());
            if (!waits) {
                return new MultiPartitionFetch.PendingFetch(
                        window.submit(
                                Math.max(limit, context.lastReadBytes.get()),
                                granted -> readNow(target, offset, gate.isOpen() ? Math.min(limit, granted) : 0, gate)
                                        .thenApply(gate::filter),
                                reply -> count(gate, limit)),
                        () -> {});
            }

            PartitionCall call = call(
                    target,
                    new PartitionRequest.Fetch(offset, limit, minBytes, waitUntilMillis, mode(target)).through(gate));
            return new MultiPartitionFetch.PendingFetch(
                    call.response()
                            .thenApply(gate::filter)
                            .exceptionallyCompose(thrown -> afterFailedWait(target, thrown)),
                    call::cancel);
        }

        /** KafkaJS does not advance past empty batches at the end of the log, and would fetch them in a busy loop. */
        @Override
        public boolean countsForMinBytes(LogSlice batches) {
            return batches.recordCount(0) > 0;
        }

        @Override
        public boolean isFull() {
            return memory.isFull();
        }

        /** A refused read also uses up the window, so that the remaining partitions are not loaded needlessly. */
        private int count(ReadMemory.Gate gate, int limit) {
            int bytes = gate.foundBytes();
            if (bytes > 0) {
                context.lastReadBytes.set(bytes);
                context.oversizedBatchBytes.set(bytes > limit ? bytes : 0);
            }
            return bytes;
        }
    }

    private MultiPartitionFetch.FetchSpec spec(CachedPartition partition, @Nullable ApiError error) {
        PartitionTarget target = null;
        if (error == null) {
            target = partition.route().selection().target();
            routes.put(target.key(), partition.route());
        }
        int bytesMax = Math.max(backend.partitionBytesMax(), RecordLimits.ORDINARY_REQUEST_BYTES_MAX);
        int maxBytes = Math.max(1, Math.min(partition.maxBytes, bytesMax));
        return new MultiPartitionFetch.FetchSpec(
                partition.source.topic(), partition.key.partition(), partition.offset, maxBytes, target, error);
    }

    private CompletionStage<PartitionReply> prefetch(CachedPartition partition) {
        var fetch = new PartitionRequest.Fetch(
                partition.offset, Math.max(1, partition.maxBytes), 1, 0, mode, 0, PartitionCommand.Fetch.PREFETCH);
        return context.send(partition.route().selection().target(), fetch, deadlineMillis, backend.broker())
                .response();
    }

    /** Hides an outage from a read that was not prefetched, or whose block the cache has evicted. */
    private CompletionStage<PartitionReply> afterFailedRead(PartitionTarget target, Throwable thrown) {
        context.prefetches.removeIf(position -> position.partition().equals(target.key()));
        return is(thrown, PartitionError.RemoteStorageUnavailable.class)
                ? offsetsOnly(target)
                : CompletableFuture.failedFuture(thrown);
    }

    private static boolean is(Throwable thrown, Class<? extends ApiError> type) {
        return ApiException.unwrap(thrown) instanceof ApiException failure && type.isInstance(failure.error());
    }

    /** Ends a wait without an error after an overload or outage. An error would make the client fetch again at once. */
    private CompletionStage<PartitionReply> afterFailedWait(PartitionTarget target, Throwable thrown) {
        if (!is(thrown, RequestError.Overloaded.class) && !is(thrown, PartitionError.RemoteStorageUnavailable.class)) {
            return CompletableFuture.failedFuture(thrown);
        }
        Executor later = CompletableFuture.delayedExecutor(OVERLOAD_WAIT_MILLIS, TimeUnit.MILLISECONDS, executor);
        return CompletableFuture.runAsync(() -> {}, later).thenCompose(due -> offsetsOnly(target));
    }

    private CompletionStage<PartitionReply> readNow(PartitionTarget target, long offset, int maxBytes, LoadGate gate) {
        PartitionRequest fetch =
                new PartitionRequest.Fetch(offset, Math.max(1, maxBytes), 1, 0, mode(target)).through(gate);
        PartitionReply cached = readCached(route(target), offset, maxBytes);
        if (cached != null) {
            context.onServed(target, fetch, cached, System.nanoTime() - startNanos);
            return CompletableFuture.completedFuture(cached);
        } else if (maxBytes > 0 && selection(target).preferred().isEmpty()) {
            return call(target, fetch).response().exceptionallyCompose(thrown -> afterFailedRead(target, thrown));
        }
        // Only a fetch can confirm that the offset is out of range. On a follower, it would usually find records.
        return offsetsOnly(target)
                .thenCompose(reply -> reply instanceof PartitionReply.Fetched range
                                && !fetch.allowsFollower()
                                && (offset < range.logStartOffset() || offset > range.highWatermark())
                        ? call(target, fetch).response()
                        : CompletableFuture.completedFuture(reply));
    }

    /** Reads from the leader's cache, or only its offsets if the limit is 0. Returns null if the replica must be asked. */
    private @Nullable PartitionReply readCached(CachedPartition.Route route, long offset, int maxBytes) {
        PublishedOffsets.Offsets at = route.offsets();
        LoadMeter leader = route.leader();
        if (leader == null || at == null || !at.contains(offset)) {
            return null;
        } else if (maxBytes == 0) {
            return fetched(LogSlice.EMPTY, at);
        } else if (leader.isPassive()) {
            return null;
        }
        LogSlice slice = LogSlice.from(leader.log().readCached(offset, at.commitIndex(), maxBytes), offset, maxBytes);
        if (slice.recordCount(0) == 0
                || CommittedBatches.hasDiscarded(slice, leader.seal())
                || offset < Math.max(leader.log().compactedEndOffset(), leader.restoredEndOffset())) {
            return null;
        } else if (mode.readCommitted()
                && (slice.nextOffset() > at.lastStableOffset()
                        || slice.batches().stream().anyMatch(RecordBatch::isTransactional))) {
            return null; // Only the replica knows which transactions were aborted.
        }
        leader.fetched(slice.sizeBytes());
        return fetched(slice, at);
    }

    private static PartitionReply.Fetched fetched(LogSlice slice, PublishedOffsets.Offsets at) {
        return new PartitionReply.Fetched(0, slice, at.logStartOffset(), at.highWatermark(), at.lastStableOffset());
    }

    private CachedPartition.Route route(PartitionTarget target) {
        return Objects.requireNonNull(routes.get(target.key()));
    }

    private ReplicaSelector.Selection selection(PartitionTarget target) {
        return route(target).selection();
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

    private LeaderReadApi.Fetched response(
            List<MultiPartitionFetch.Outcome> outcomes, Map<CachedPartition, Integer> indexes, int budget) {
        List<LeaderReadApi.PartitionRecords> partitions = new ArrayList<>();
        long total = 0;
        FetchSession.Key firstCut = null;
        for (CachedPartition partition : session.partitions()) {
            int index = partition.isRead ? Objects.requireNonNull(indexes.get(partition)) : outcomes.size();
            if (index >= outcomes.size()) { // The partition was idle until the reads finished.
                PublishedOffsets.Offsets at = partition.idleOffsets();
                if (!partition.wereSent(at.logStartOffset(), at.highWatermark(), at.lastStableOffset())) {
                    partitions.add(records(partition, fetched(LogSlice.EMPTY, at), OptionalInt.empty()));
                }
                continue;
            }
            MultiPartitionFetch.Outcome outcome = outcomes.get(index);
            PartitionReply.Fetched fetched = outcome.fetched();
            ApiError error = outcome.error();
            if (error != null || fetched == null) {
                partitions.add(LeaderReadApi.PartitionRecords.failed(
                        partition.key, partition.source, Objects.requireNonNull(error)));
                continue;
            }
            int size = fetched.batches().sizeBytes();
            boolean fits = total == 0
                    || size <= Math.min(budget - total, outcome.spec().maxBytes());
            // Earlier partitions have used so much of the budget that this one may have got less than it asked for.
            boolean lacksSpace = total > 0 && (!fits || size == 0 || budget - total < bytesMax(partition));
            if (firstCut == null && lacksSpace && (!fits || hasMore(fetched, partition.offset))) {
                firstCut = partition.key;
            }
            total += fits ? size : 0;
            OptionalInt preferred = size == 0 ? partition.route().selection().preferred() : OptionalInt.empty();
            if ((fits && size > 0)
                    || preferred.isPresent()
                    || !partition.wereSent(
                            fetched.logStartOffset(), fetched.highWatermark(), fetched.lastStableOffset())) {
                partitions.add(records(partition, fits ? fetched : fetched.withoutBatches(), preferred));
            }
        }
        memory.complete(total + (long) partitions.size() * PARTITION_OVERHEAD_BYTES);
        session.setFirstCapped(firstCut != null && budget < Math.min(requestedBytes, wantedBytes()) ? firstCut : null);
        return new LeaderReadApi.Fetched(partitions, total, 0);
    }

    /** Returns whether readable records follow those that a read from this offset has returned. */
    private boolean hasMore(PartitionReply.Fetched fetched, long offset) {
        long nextOffset =
                fetched.batches().sizeBytes() == 0 ? offset : fetched.batches().nextOffset();
        return nextOffset < (mode.readCommitted() ? fetched.lastStableOffset() : fetched.highWatermark());
    }

    private static LeaderReadApi.PartitionRecords records(
            CachedPartition partition, PartitionReply.Fetched fetched, OptionalInt preferred) {
        List<Bytes> batches = new ArrayList<>();
        for (var chunk : fetched.batches().chunks()) {
            batches.add(Bytes.wrap(chunk.array(), chunk.arrayOffset(), chunk.sizeBytes()));
        }
        List<LeaderReadApi.AbortedTransaction> aborted = new ArrayList<>();
        for (var it : fetched.aborted()) {
            aborted.add(new LeaderReadApi.AbortedTransaction(it.producerId(), it.firstOffset()));
        }
        return new LeaderReadApi.PartitionRecords(
                partition.key,
                partition.source,
                batches,
                aborted,
                fetched.logStartOffset(),
                fetched.highWatermark(),
                fetched.lastStableOffset(),
                preferred,
                null);
    }

    @Override
    public long sizeBytes(LeaderReadApi.Fetched response) {
        return response.sizeBytes();
    }

    @Override
    public void discard() {
        memory.release();
    }

    @Override
    public LeaderReadApi.Fetched withThrottleMillis(LeaderReadApi.Fetched response, int millis) {
        return new LeaderReadApi.Fetched(response.partitions(), response.sizeBytes(), millis);
    }
}
