package io.millrace.requests.fetch;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.security.quota.Throttle;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.security.Operation;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The reads of clients that find leaders themselves. A partition fails with {@code NO_LEADER} unless this broker leads
 * it, in the epoch that the client expects or a later one. A fetch can also allow in-sync followers. Results are in
 * request order, with an error per partition. Thread-safe.
 *
 * <p>A partition can also fail with {@code NOT_AUTHORIZED}, or with the errors that {@link FetchApi} lists for a
 * partition. A whole call can fail with {@code SESSION_EXPIRED}.
 */
public final class LeaderReadApi {
    /** A partition, and the leader epoch that the client expects, or -1 for any. */
    public record Source(String topic, int partition, int expectedEpoch) {}

    /**
     * The options of a fetch. Limits that exceed the broker's are lowered.
     *
     * @param readCommitted whether to stop at the last stable offset and list aborted transactions
     * @param rack present if the client can read from followers; the empty string if it has no rack
     * @param topicNames returns the current name of a partition's topic, or the empty string for an unknown id
     */
    public record Options(
            int maxBytes,
            int minBytes,
            int maxWaitMillis,
            boolean readCommitted,
            Optional<String> rack,
            Function<FetchSession.Key, String> topicNames) {}

    /**
     * The result of a fetch for one partition. With an error, the offsets are -1.
     *
     * @param batches whole batches, the first of which may start before the requested offset
     * @param preferredReplica the broker from which to fetch instead; there are no batches then
     */
    public record PartitionRecords(
            FetchSession.Key key,
            Source source,
            List<Bytes> batches,
            List<AbortedTransaction> aborted,
            long logStartOffset,
            long highWatermark,
            long lastStableOffset,
            OptionalInt preferredReplica,
            @Nullable ApiError error) {
        static PartitionRecords failed(FetchSession.Key key, Source source, ApiError error) {
            return new PartitionRecords(key, source, List.of(), List.of(), -1, -1, -1, OptionalInt.empty(), error);
        }
    }

    /** A producer whose batches the client must skip, from an offset up to its next marker. */
    public record AbortedTransaction(long producerId, long firstOffset) {}

    /**
     * The result of a fetch.
     *
     * @param partitions those that have changed since the session's previous response, in the session's order
     * @param sizeBytes the size of all batches
     * @param throttleMillis how long the fetch has waited for the caller's quota
     */
    public record Fetched(List<PartitionRecords> partitions, long sizeBytes, int throttleMillis) {}

    /** What an offset lookup searches for. */
    public enum Search {
        EARLIEST,
        /** The first offset on the leader's disk (KIP-405). */
        EARLIEST_LOCAL,
        /** The last offset in the object store (KIP-1005). */
        LATEST_TIERED,
        /** The first offset of a tiered partition that has not been uploaded (KIP-1023). */
        EARLIEST_PENDING_UPLOAD,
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
    public record Found(
            long offset,
            long timestampMillis,
            int leaderEpoch,
            @Nullable ApiError error) {
        static final Found NONE = new Found(-1, -1, -1, null);
    }

    /** The approximate heap size of a partition in a session. */
    private static final int SESSION_PARTITION_BYTES = 512;

    private final Capacity sessionPartitions =
            new Capacity("fetch_session_partitions", () -> Capacity.NO_LIMIT, SESSION_PARTITION_BYTES);
    private final AccessControl access;
    private final TopicLookup topics;
    private final ReplicaSelector replicas;
    private final LocalLeaders localLeaders;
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
        this.localLeaders = new LocalLeaders(ledPartitions, replicas.leaders().broker());
        this.timeouts = timeouts;
        this.backend = new LeaderFetch.Backend(
                OptionalInt.of(replicas.leaders().broker()), partitionBytesMax, errors, executor);
    }

    /** Returns the partitions of all fetch sessions, which only a memory pool limits. */
    public Capacity capacity() {
        return sessionPartitions;
    }

    /** Creates an empty session, which only this caller may use. The listener must close it. */
    public FetchSession newSession(RequestContext caller) {
        return new FetchSession(sessionPartitions, access.owner(caller));
    }

    /**
     * Fetches from the partitions of a session. Requires {@code READ} on each topic. The whole call fails with
     * {@code BROKER_NOT_READY}, or with {@code OVERLOADED} if too many reads wait for memory. While the object store is
     * unavailable, a partition returns no records instead of an error. The response is charged to the context's account
     * until its {@code onSent} is called.
     */
    public CompletionStage<OutboundResponse<Fetched>> fetch(
            FetchSession session, Options options, ReadContext context) {
        context.caller().session().checkValid();
        session.revalidate(topics.metadata(), replicas.leaders().leaders());
        ReadLimits limits = new ReadLimits(
                Math.max(1, Math.min(options.maxBytes(), ReadLimits.TOTAL_BYTES_MAX)),
                options.minBytes(),
                session.size() == 0 ? 0 : Math.max(0, Math.min(options.maxWaitMillis(), ReadLimits.WAIT_MILLIS_MAX)));
        long now = context.nowMillis();
        long timeoutMillis = timeouts.timeoutMillis(context.caller(), limits.waitMillis());
        long waitUntil = now + Math.min(limits.waitMillis(), timeoutMillis * 9 / 10);
        long heapBytes = ThrottledRead.HEAP_BYTES + (long) session.size() * LeaderFetch.PARTITION_OVERHEAD_BYTES;
        ReadMemory memory = context.newMemory(heapBytes, waitUntil, now + timeoutMillis);
        LeaderFetch fetch = new LeaderFetch(
                backend,
                new LeaderFetch.Partitions(session, options.maxBytes(), some -> route(some, options, context.caller())),
                ReadMode.leader(options.readCommitted()).forKafkaClient(),
                context,
                memory,
                waitUntil,
                now + timeoutMillis);
        return memory.releaseOnFailure(() -> new ThrottledRead<>(
                        context, fetch, limits, heapBytes, now + timeoutMillis / 2)
                .start()
                .whenComplete((fetched, thrown) -> context.onFetchCompleted())
                .thenApply(
                        fetched -> new OutboundResponse<>(reauthorized(fetched, context.caller()), memory::release)));
    }

    /** Returns how long the caller's next fetch would have to wait for its quota, in milliseconds. */
    public long quotaWaitMillis(ReadContext context) {
        Throttle throttle = context.throttle();
        return throttle == null ? 0 : throttle.expectedWaitMillis();
    }

    /** Authorizes the partitions and sets their routes. Returns the errors of those that get none. */
    private Map<CachedPartition, ApiError> route(
            List<CachedPartition> partitions, Options options, RequestContext caller) {
        for (CachedPartition partition : partitions) {
            partition.setRoute(null);
            partition.source = new Source(
                    options.topicNames().apply(partition.key),
                    partition.key.partition(),
                    partition.source.expectedEpoch());
        }
        Map<String, ApiError> denied = access.deniedTopics(
                caller,
                Operation.READ,
                partitions.stream().map(it -> it.source.topic()).filter(name -> !name.isEmpty()));
        Map<CachedPartition, ApiError> errors = new HashMap<>();
        for (CachedPartition partition : partitions) {
            try {
                ReplicaSelector.Selection selection = resolve(partition.source, options.rack(), denied, caller);
                PartitionTarget target = selection.target();
                var _ = topics.readableTopic(target.topic());
                if (selection.preferred().isPresent() && localLeaders.isRemote(target, partition.offset)) {
                    // Only a leader prefetches, so a follower would make the client's other partitions wait.
                    selection = resolve(partition.source, Optional.empty(), denied, caller);
                }
                boolean readsHere = selection.leader().equals(backend.broker())
                        && selection.preferred().isEmpty();
                partition.setRoute(new CachedPartition.Route(
                        selection, readsHere ? localLeaders.find(target).orElse(null) : null));
            } catch (ApiException e) {
                errors.put(partition, backend.errors().toApiError(e));
            }
        }
        return errors;
    }

    /** Drops the records of topics to which the caller has lost access while the fetch was waiting. */
    private Fetched reauthorized(Fetched fetched, RequestContext caller) {
        Map<String, ApiError> denied = access.deniedTopics(
                caller,
                Operation.READ,
                fetched.partitions().stream()
                        .filter(it -> !it.batches().isEmpty())
                        .map(it -> it.source().topic()));
        List<PartitionRecords> allowed = new ArrayList<>(fetched.partitions());
        allowed.replaceAll(records -> {
            ApiError denial = denied.get(records.source().topic());
            return denial == null ? records : PartitionRecords.failed(records.key(), records.source(), denial);
        });
        return new Fetched(allowed, fetched.sizeBytes(), fetched.throttleMillis());
    }

    /** Returns the log start offset without authorization, or -1 unless this broker leads the partition. */
    public long logStartOffset(String topic, int partition) {
        return topics.metadata()
                .topic(topic)
                .filter(known -> known.hasPartition(partition))
                .flatMap(known -> localLeaders.find(new PartitionTarget(topic, known.id(), partition)))
                .map(LoadMeter::logStartOffset)
                .orElse(-1L);
    }

    /** Looks up offsets in any number of partitions. Requires {@code DESCRIBE} on each topic. */
    public CompletionStage<List<Found>> findOffsets(List<Lookup> lookups, RequestContext caller, ReadContext context) {
        Map<String, ApiError> denied = access.deniedTopics(
                caller,
                Operation.DESCRIBE,
                lookups.stream().map(lookup -> lookup.source().topic()));
        long deadline = context.nowMillis() + timeouts.timeoutMillis(caller);
        ReadWindow window = new ReadWindow(0);
        List<CompletableFuture<Found>> results = lookups.stream()
                .map(lookup -> window.submit(() -> {
                            var led = resolve(lookup.source(), Optional.empty(), denied, caller);
                            return new OffsetSearch(
                                            led.epoch(),
                                            () -> localLeaders.find(led.target()),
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
