package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.ConnectionState;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.RecordChunks;
import io.millrace.errors.ApiError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.requests.fetch.FetchSession;
import io.millrace.requests.fetch.LeaderReadApi;
import io.millrace.requests.fetch.LeaderReadApi.PartitionRecords;
import io.millrace.requests.fetch.LeaderReadApi.Source;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchPartition;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchTopic;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.FetchResponseData.FetchableTopicResponse;
import io.millrace.shaded.kafka.common.message.FetchResponseData.PartitionData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The handler of Fetch. A fetch session (KIP-227) belongs to its connection, which has one principal and one fetch in
 * flight. After a reconnect, the client gets FETCH_SESSION_ID_NOT_FOUND and sends a full fetch, as after an eviction.
 */
final class FetchHandler {
    /** The approximate heap size of a waiting fetch, without its partitions. */
    private static final int WAITING_BYTES = 4 << 10;

    /** New records do not end the pause that replaces a wait, so it must not be as long as the longest wait. */
    private static final int PAUSE_MILLIS_MAX = 5_000;

    /** See {@link ThrottleTime}. */
    private static final int CLIENT_PAUSES_VERSION = 8;

    /** From this version, a consumer sends its rack and can be redirected to a follower (KIP-392). */
    private static final int FOLLOWER_FETCH_VERSION = 11;

    /** From this version, ids replace topic names (KIP-516). */
    private static final int TOPIC_IDS_VERSION = 13;

    /** From this version, an error names the leader and its address, which saves a Metadata request (KIP-951). */
    private static final int LEADER_HINT_VERSION = 16;

    // These two epochs mean a full fetch. The first also asks for a session.
    private static final int INITIAL_EPOCH = 0;
    private static final int FINAL_EPOCH = -1;

    /** The session of a connection, and the epoch that its next request must have. */
    private record OpenSession(int id, int epoch, boolean usesTopicIds, FetchSession partitions)
            implements ConnectionState.CloseListener {
        @Override
        public void onClosed() {
            partitions.close();
        }
    }

    private final LeaderReadApi api;
    private final PartitionRouting routing;

    FetchHandler(LeaderReadApi api, PartitionRouting routing) {
        this.api = api;
        this.routing = routing;
    }

    /** Returns whether a request's isolation level is anything other than 0, which is read_uncommitted. */
    static boolean isReadCommitted(byte isolationLevel) {
        return isolationLevel != 0;
    }

    CompletionStage<FetchResponseData> fetch(FetchRequestData data, KafkaRequest request) {
        OpenSession open = request.connectionState().get(OpenSession.class);
        if (data.sessionEpoch() == INITIAL_EPOCH || data.sessionEpoch() == FINAL_EPOCH) {
            if (open != null && (open.id() == data.sessionId() || data.sessionEpoch() == INITIAL_EPOCH)) {
                close(open, request);
            }
            return fullFetch(data, request);
        } else if (open == null || open.id() != data.sessionId()) {
            return empty(Errors.FETCH_SESSION_ID_NOT_FOUND);
        } else if (open.epoch() != data.sessionEpoch()) {
            return empty(Errors.INVALID_FETCH_SESSION_EPOCH);
        } else if (open.usesTopicIds() != (request.version() >= TOPIC_IDS_VERSION)) {
            return empty(Errors.FETCH_SESSION_TOPIC_ID_ERROR);
        }
        return incrementalFetch(open, data, request);
    }

    private CompletionStage<FetchResponseData> fullFetch(FetchRequestData data, KafkaRequest request) {
        FetchSession session = api.newSession(request.context());
        putPartitions(session, data);
        if (data.sessionEpoch() == INITIAL_EPOCH && session.tryRetain()) {
            return fetchInSession(ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE), session, data, request);
        }

        var read = FetchRotation.read(
                        session,
                        request.connectionState(),
                        () -> readOrPause(session, session.heapBytes(), data, request))
                .whenComplete((fetched, thrown) -> session.close());
        return respond(read, data, new FetchResponseData(), request);
    }

    private CompletionStage<FetchResponseData> incrementalFetch(
            OpenSession open, FetchRequestData data, KafkaRequest request) {
        FetchSession session = open.partitions();
        putPartitions(session, data);
        boolean fits = session.tryRetain();
        for (var topic : data.forgottenTopicsData()) {
            topic.partitions()
                    .forEach(partition ->
                            session.remove(new FetchSession.Key(topic.topic(), uuid(topic.topicId()), partition)));
        }
        if (!fits || session.size() == 0) {
            close(open, request);
            return empty(fits ? Errors.NONE : Errors.FETCH_SESSION_ID_NOT_FOUND);
        }
        return fetchInSession(open.id(), session, data, request);
    }

    private CompletionStage<FetchResponseData> fetchInSession(
            int id, FetchSession session, FetchRequestData data, KafkaRequest request) {
        int nextEpoch = data.sessionEpoch() % Integer.MAX_VALUE + 1;
        request.connectionState().put(new OpenSession(id, nextEpoch, request.version() >= TOPIC_IDS_VERSION, session));
        var read = readOrPause(session, 0, data, request).thenApply(fetched -> {
            session.onResponse(fetched);
            return fetched;
        });
        return respond(read, data, new FetchResponseData().setSessionId(id), request);
    }

    private static void close(OpenSession open, KafkaRequest request) {
        request.connectionState().remove(OpenSession.class);
        open.partitions().close();
    }

    private static CompletionStage<FetchResponseData> empty(Errors error) {
        return CompletableFuture.completedFuture(new FetchResponseData().setErrorCode(error.code()));
    }

    /** As in Kafka, the last entry for a partition applies. */
    private static void putPartitions(FetchSession session, FetchRequestData data) {
        for (FetchTopic topic : data.topics()) {
            UUID id = uuid(topic.topicId());
            for (FetchPartition at : topic.partitions()) {
                var key = new FetchSession.Key(topic.topic(), id, at.partition());
                session.put(key, at.currentLeaderEpoch(), at.fetchOffset(), at.partitionMaxBytes());
            }
        }
    }

    private static UUID uuid(Uuid id) {
        return new UUID(id.getMostSignificantBits(), id.getLeastSignificantBits());
    }

    /** Replicas use Raft, so a fetch that claims to come from one is refused. Version 15 moved the id (KIP-903). */
    private static boolean isFromReplica(FetchRequestData data) {
        return data.replicaId() >= 0 || data.replicaState().replicaId() >= 0;
    }

    private static Uuid topicId(FetchSession.Key key) {
        return new Uuid(key.topicId().getMostSignificantBits(), key.topicId().getLeastSignificantBits());
    }

    private CompletionStage<FetchResponseData> respond(
            CompletionStage<LeaderReadApi.Fetched> read,
            FetchRequestData data,
            FetchResponseData response,
            KafkaRequest request) {
        return read.thenCompose(fetched -> awaitLeader(fetched).thenApply(waited -> {
            Set<Integer> leaders = new HashSet<>();
            FetchableTopicResponse topic = null;
            for (PartitionRecords records : fetched.partitions()) {
                FetchSession.Key key = records.key();
                if (topic == null
                        || !topic.topic().equals(key.topic())
                        || !topic.topicId().equals(topicId(key))) {
                    topic = new FetchableTopicResponse().setTopic(key.topic()).setTopicId(topicId(key));
                    response.responses().add(topic);
                }
                topic.partitions().add(result(records, data, request.version(), leaders));
            }
            routing.nodes(leaders, request.context())
                    .forEach(node -> response.nodeEndpoints()
                            .add(new FetchResponseData.NodeEndpoint()
                                    .setNodeId(node.id())
                                    .setHost(node.host())
                                    .setPort(node.port())
                                    .setRack(node.rack())));
            return response.setThrottleTimeMs(ThrottleTime.of(
                    request.version() >= CLIENT_PAUSES_VERSION,
                    fetched.throttleMillis(),
                    api.quotaWaitMillis(request.reads())));
        }));
    }

    /**
     * Drops the parsed partitions, and charges only what the fetch retains while it waits. Without memory for that, it
     * returns at once. An empty response then pauses the connection, so that the client does not fetch in a busy loop.
     *
     * @param sessionBytes the heap of the session, unless it is retained and therefore charged already
     */
    private CompletionStage<LeaderReadApi.Fetched> readOrPause(
            FetchSession session, long sessionBytes, FetchRequestData data, KafkaRequest request) {
        data.setTopics(List.of()).setForgottenTopicsData(List.of());
        int waitMillis = data.maxWaitMs();
        long retainedBytes = WAITING_BYTES + 2L * data.rackId().length() + sessionBytes;
        if (waitMillis <= 0 || request.memory().tryWait(retainedBytes)) {
            return read(session, data, request);
        }
        return read(session, data.setMaxWaitMs(0), request).thenApply(fetched -> {
            if (fetched.sizeBytes() == 0 && fetched.partitions().stream().allMatch(it -> it.error() == null)) {
                request.throttle(Math.min(waitMillis, PAUSE_MILLIS_MAX));
            }
            return fetched;
        });
    }

    /** Reports a failure of the whole fetch for each partition, because clients expect only session errors on top. */
    private CompletionStage<LeaderReadApi.Fetched> read(
            FetchSession session, FetchRequestData data, KafkaRequest request) {
        if (isFromReplica(data)) {
            return CompletableFuture.completedFuture(
                    session.failed(new RequestError.InvalidRequest("replica_id", "must be negative")));
        }
        var options = new LeaderReadApi.Options(
                data.maxBytes(),
                data.minBytes(),
                data.maxWaitMs(),
                isReadCommitted(data.isolationLevel()),
                request.version() >= FOLLOWER_FETCH_VERSION ? Optional.of(data.rackId()) : Optional.empty(),
                key -> request.version() >= TOPIC_IDS_VERSION ? routing.topicName(topicId(key)) : key.topic());
        return CompletableFuture.completedFuture(session)
                .thenCompose(partitions -> api.fetch(partitions, options, request.reads()))
                .thenApply(fetched -> {
                    // The response refers to the batches, so their memory stays reserved until it is written.
                    request.onResponseWritten(fetched.onSent());
                    return fetched.message();
                })
                .exceptionally(thrown -> session.failed(request.error(thrown)));
    }

    /** Waits briefly for the next leader of a partition that has none, unless there are records to return. */
    private CompletionStage<Void> awaitLeader(LeaderReadApi.Fetched fetched) {
        for (int i = 0; i < fetched.partitions().size() && fetched.sizeBytes() == 0; i++) {
            if (fetched.partitions().get(i).error() instanceof PartitionError.NoLeader lost) {
                return routing.awaitLeader(lost.topic(), lost.partition());
            }
        }
        return CompletableFuture.completedFuture(null);
    }

    /**
     * With read_committed, the response has the aborted batches and their list, and the client drops them. KafkaJS
     * advances only past records that it receives, so it would stall at a large transaction that the broker left out.
     */
    private PartitionData result(PartitionRecords records, FetchRequestData data, int version, Set<Integer> leaders) {
        Source source = records.source();
        PartitionData result = new PartitionData().setPartitionIndex(source.partition());
        ApiError error = records.error();
        if (error == null) {
            return result.setHighWatermark(records.highWatermark())
                    .setLastStableOffset(records.lastStableOffset())
                    .setLogStartOffset(records.logStartOffset())
                    .setPreferredReadReplica(records.preferredReplica().orElse(-1))
                    .setAbortedTransactions(
                            !isReadCommitted(data.isolationLevel())
                                    ? null
                                    : records.aborted().stream()
                                            .map(it -> new FetchResponseData.AbortedTransaction()
                                                    .setProducerId(it.producerId())
                                                    .setFirstOffset(it.firstOffset()))
                                            .toList())
                    .setRecords(new RecordChunks(records.batches().stream()
                            .map(chunk -> ByteBuffer.wrap(chunk.unsafeArray(), chunk.unsafeOffset(), chunk.size()))
                            .toList()));
        }
        result.setHighWatermark(-1).setRecords(MemoryRecords.EMPTY);
        if (isFromReplica(data)) {
            return result.setErrorCode(Errors.CLUSTER_AUTHORIZATION_FAILED.code());
        } else if (version >= TOPIC_IDS_VERSION && error instanceof TopicError.UnknownTopic) {
            return result.setErrorCode(Errors.UNKNOWN_TOPIC_ID.code());
        } else if (error instanceof PartitionError.RemoteObjectDamaged) {
            // The Java consumer throws on this code. It would only log UNKNOWN_SERVER_ERROR.
            return result.setErrorCode(Errors.CORRUPT_MESSAGE.code());
        }
        Errors code = routing.readError(error, source);
        result.setErrorCode(code.code());
        if (code != Errors.UNKNOWN_TOPIC_OR_PARTITION && code != Errors.TOPIC_AUTHORIZATION_FAILED) {
            result.setAbortedTransactions(null); // as in Kafka
        }
        if (version >= LEADER_HINT_VERSION
                && (code == Errors.NOT_LEADER_OR_FOLLOWER || code == Errors.FENCED_LEADER_EPOCH)
                && error instanceof PartitionError.NoLeader) {
            routing.metadata().leader(source.topic(), source.partition()).ifPresent(leader -> {
                result.currentLeader().setLeaderId(leader.broker()).setLeaderEpoch(leader.epoch());
                leaders.add(leader.broker());
            });
        }
        return result;
    }
}
