package io.millrace.api.fetch;

import io.millrace.api.memory.OutboundResponse;
import io.millrace.api.memory.ResponseMemoryPool;
import io.millrace.api.metadata.TopicLookup;
import io.millrace.api.request.AccessControl;
import io.millrace.api.request.ExceptionMapper;
import io.millrace.api.request.RequestContext;
import io.millrace.api.request.RequestTimeouts;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.security.quota.Throttle;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.security.Operation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The reads of clients that find leaders themselves. A partition fails with NO_LEADER unless this broker leads it, in
 * the epoch that the client expects. A fetch can also allow in-sync followers. Results are in request order, with an
 * error per partition. Thread-safe.
 */
public final class LeaderReadApi {
    /** A partition, and the leader epoch that the client expects, or -1 for any. */
    public record Source(String topic, int partition, int expectedEpoch) {}

    /**
     * One partition of a fetch.
     *
     * @param rack present if the client can read from followers; the empty string if it has no rack
     */
    public record Position(Source source, long offset, int maxBytes, Optional<String> rack) {}

    /**
     * The result of a fetch for one partition. With an error, the offsets are -1.
     *
     * @param batches whole batches, the first of which may start before the requested offset
     * @param preferredReplica the broker from which to fetch instead; there are no batches then
     */
    public record PartitionRecords(
            List<Bytes> batches,
            List<AbortedTransaction> aborted,
            long logStartOffset,
            long highWatermark,
            long lastStableOffset,
            OptionalInt preferredReplica,
            @Nullable ApiError error) {
        public static PartitionRecords failed(ApiError error) {
            return new PartitionRecords(List.of(), List.of(), -1, -1, -1, OptionalInt.empty(), error);
        }
    }

    /** A producer whose batches the client must skip, from an offset up to its next marker. */
    public record AbortedTransaction(long producerId, long firstOffset) {}

    /**
     * The result of a fetch.
     *
     * @param sizeBytes the size of all batches
     * @param throttleMillis how long the fetch has waited for the caller's quota
     */
    public record Fetched(List<PartitionRecords> partitions, long sizeBytes, int throttleMillis) {}

    /** What an offset lookup searches for. */
    public enum Search {
        EARLIEST,
        /** The high watermark, or the last stable offset for a committed read. */
        LATEST,
        /** The high watermark, after a quorum has confirmed that this broker still leads. */
        CONFIRMED_LATEST,
        /** The first record with the given timestamp or a later one. */
        TIMESTAMP,
        /** The first record with the largest timestamp. */
        MAX_TIMESTAMP,
        /** No record. Only the access and the leader are checked. */
        NOTHING
    }

    /**
     * One offset lookup. The timestamp is used only by {@link Search#TIMESTAMP}.
     *
     * @param readCommitted whether the search ends at the last stable offset
     */
    public record Lookup(Source source, Search search, long timestampMillis, boolean readCommitted) {}

    /**
     * The result of a lookup. Each field is -1 if it is unknown or if no record matches.
     *
     * @param leaderEpoch the epoch in which the record was written, or the current one for the end of the log
     */
    public record Found(long offset, long timestampMillis, int leaderEpoch, @Nullable ApiError error) {
        static final Found NONE = new Found(-1, -1, -1, null);
    }

    private final AccessControl access;
    private final TopicLookup topics;
    private final ReplicaSelector replicas;
    private final LedPartitions ledPartitions;
    private final RequestTimeouts timeouts;
    private final LeaderFetch.Backend backend;

    /**
     * Creates the API.
     *
     * @param partitionBytesMax the limit per partition in one response
     */
    public LeaderReadApi(
            AccessControl access,
            ReplicaSelector replicas,
            LedPartitions ledPartitions,
            RequestTimeouts timeouts,
            ExceptionMapper errors,
            int partitionBytesMax,
            Executor executor) {
        this.access = access;
        this.topics = replicas.topics();
        this.replicas = replicas;
        this.ledPartitions = ledPartitions;
        this.timeouts = timeouts;
        this.backend = new LeaderFetch.Backend(
                OptionalInt.of(replicas.leaders().broker()), partitionBytesMax, errors, executor);
    }

    /**
     * Fetches from any number of partitions. Limits that exceed the broker's are lowered. The response is charged to
     * the context's account until its {@code onSent} is called.
     *
     * @param readCommitted whether to stop at the last stable offset and omit aborted transactions
     */
    public CompletionStage<OutboundResponse<Fetched>> fetch(
            List<Position> positions,
            int maxBytes,
            int minBytes,
            int maxWaitMillis,
            boolean readCommitted,
            ReadContext context) {
        Map<String, ApiError> denied = access.deniedTopics(
                context.caller(), Operation.READ, positions.stream().map(at -> at.source()
                        .topic()));
        Map<PartitionKey, ReplicaSelector.Selection> selections = new HashMap<>();
        List<MultiPartitionFetch.FetchSpec> specs = positions.stream()
                .map(at -> spec(at, denied, selections, context.caller()))
                .toList();
        boolean redirects = selections.values().stream()
                .anyMatch(selection -> selection.preferred().isPresent());
        ReadLimits limits = new ReadLimits(
                Math.max(1, Math.min(maxBytes, ReadLimits.TOTAL_BYTES_MAX)),
                minBytes,
                positions.isEmpty() || redirects
                        ? 0
                        : Math.max(0, Math.min(maxWaitMillis, ReadLimits.WAIT_MILLIS_MAX)));
        long now = context.nowMillis();
        long timeoutMillis = timeouts.timeoutMillis(context.caller(), limits.waitMillis());
        long waitUntil = now + Math.min(limits.waitMillis(), timeoutMillis * 9 / 10);
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        LeaderFetch fetch = new LeaderFetch(
                backend,
                new LeaderFetch.Partitions(specs, selections),
                ReadMode.leader(readCommitted).forKafkaClient(),
                context,
                reservation,
                waitUntil,
                now + timeoutMillis);
        long heapBytes = ThrottledRead.HEAP_BYTES + (long) specs.size() * LeaderFetch.PARTITION_OVERHEAD_BYTES;
        return reservation.releaseOnFailure(
                () -> new ThrottledRead<>(context, fetch, limits, heapBytes, now + timeoutMillis / 2)
                        .start()
                        .thenApply(fetched -> new OutboundResponse<>(
                                reauthorized(positions, fetched, context.caller()), reservation::release)));
    }

    /** Returns how long the caller's next fetch would have to wait for its quota, in milliseconds. */
    public long quotaWaitMillis(ReadContext context) {
        Throttle throttle = context.quota().of(context.caller().principal());
        return throttle == null ? 0 : throttle.expectedWaitMillis();
    }

    private MultiPartitionFetch.FetchSpec spec(
            Position at,
            Map<String, ApiError> denied,
            Map<PartitionKey, ReplicaSelector.Selection> selections,
            RequestContext caller) {
        PartitionTarget target = null;
        ApiError problem = null;
        try {
            ReplicaSelector.Selection selection = resolve(at.source(), at.rack(), denied, caller);
            var unused = topics.readableTopic(at.source().topic());
            target = selection.target();
            selections.put(target.key(), selection);
        } catch (ApiException e) {
            problem = backend.errors().toApiError(e);
        }
        return new MultiPartitionFetch.FetchSpec(
                at.source().topic(),
                at.source().partition(),
                at.offset(),
                Math.max(
                        1,
                        Math.min(
                                at.maxBytes(),
                                Math.max(backend.partitionBytesMax(), RecordLimits.ORDINARY_REQUEST_BYTES_MAX))),
                target,
                problem);
    }

    /** Drops the records of topics to which the caller has lost access while the fetch was waiting. */
    private Fetched reauthorized(List<Position> positions, Fetched fetched, RequestContext caller) {
        Map<String, ApiError> denied = access.deniedTopics(
                caller,
                Operation.READ,
                IntStream.range(0, positions.size())
                        .filter(i -> !fetched.partitions().get(i).batches().isEmpty())
                        .mapToObj(i -> positions.get(i).source().topic()));
        List<PartitionRecords> allowed = new ArrayList<>(fetched.partitions());
        for (int i = 0; i < positions.size(); i++) {
            ApiError denial = denied.get(positions.get(i).source().topic());
            if (denial != null) {
                allowed.set(i, PartitionRecords.failed(denial));
            }
        }
        return new Fetched(allowed, fetched.sizeBytes(), fetched.throttleMillis());
    }

    /** Returns the log start offset without authorization, or -1 unless this broker leads the partition. */
    public long logStartOffset(String topic, int partition) {
        return topics.metadata()
                .topic(topic)
                .filter(known -> known.hasPartition(partition))
                .flatMap(known -> ledPartitions.find(new ReplicaId(
                        topic, known.id(), partition, replicas.leaders().broker())))
                .map(LoadMeter::logStartOffset)
                .orElse(-1L);
    }

    /** Looks up offsets in any number of partitions. */
    public CompletionStage<List<Found>> findOffsets(List<Lookup> lookups, RequestContext caller, ReadContext context) {
        Map<String, ApiError> denied =
                access.deniedTopics(caller, Operation.DESCRIBE, lookups.stream().map(lookup -> lookup.source()
                        .topic()));
        long deadline = context.nowMillis() + timeouts.timeoutMillis(caller);
        ReadWindow window = new ReadWindow(0);
        List<CompletableFuture<Found>> results = lookups.stream()
                .map(lookup -> window.submit(() -> {
                            var led = resolve(lookup.source(), Optional.empty(), denied, caller);
                            return new OffsetSearch(
                                            led.epoch(),
                                            ReadMode.leader(lookup.readCommitted()),
                                            request -> context.send(led.target(), request, deadline, backend.broker())
                                                    .response())
                                    .find(lookup.search(), lookup.timestampMillis());
                        })
                        .exceptionally(
                                thrown -> new Found(-1, -1, -1, backend.errors().toApiError(thrown)))
                        .toCompletableFuture())
                .toList();
        return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenApplyAsync(
                        done -> results.stream().map(CompletableFuture::join).toList(), backend.executor());
    }

    private ReplicaSelector.Selection resolve(
            Source source, Optional<String> rack, Map<String, ApiError> denied, RequestContext caller) {
        ApiError denial = denied.get(source.topic());
        if (denial != null) {
            throw denial.asException();
        }
        return replicas.select(source, rack, caller);
    }
}
