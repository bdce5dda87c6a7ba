package io.millrace.broker.listener.kafka.records;

import io.millrace.api.fetch.FetchSession;
import io.millrace.api.fetch.LeaderReadApi;
import io.millrace.api.fetch.LeaderReadApi.PartitionRecords;
import io.millrace.api.fetch.LeaderReadApi.Source;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.RecordChunks;
import io.millrace.node.error.ApiError;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchPartition;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchTopic;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.FetchResponseData.FetchableTopicResponse;
import io.millrace.shaded.kafka.common.message.FetchResponseData.PartitionData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.record.MemoryRecords;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The handler of Fetch. It creates no fetch sessions, so every request lists all of its partitions (KIP-227).
 */
final class FetchHandler {
    /** See {@link ThrottleTime}. */
    private static final int CLIENT_PAUSES_VERSION = 8;

    /** From this version, a consumer sends its rack and can be redirected to a follower (KIP-392). */
    private static final int FOLLOWER_FETCH_VERSION = 11;

    /** From this version, ids replace topic names (KIP-516). */
    private static final int TOPIC_IDS_VERSION = 13;

    /** From this version, an error names the leader and its address, which saves a Metadata request (KIP-951). */
    private static final int LEADER_HINT_VERSION = 16;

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
        FetchResponseData response = new FetchResponseData();
        if (data.sessionEpoch() != 0 && data.sessionEpoch() != -1) { // These two epochs mean a full fetch.
            return CompletableFuture.completedFuture(response.setErrorCode(Errors.FETCH_SESSION_ID_NOT_FOUND.code()));
        }
        FetchSession session = new FetchSession();
        for (FetchTopic topic : data.topics()) {
            UUID id = new UUID(
                    topic.topicId().getMostSignificantBits(), topic.topicId().getLeastSignificantBits());
            for (FetchPartition at : topic.partitions()) { // As in Kafka, the last entry for a partition applies.
                session.put(
                        new FetchSession.Key(topic.topic(), id, at.partition()),
                        at.currentLeaderEpoch(),
                        at.fetchOffset(),
                        at.partitionMaxBytes());
            }
        }
        return respond(
                read(session, data, request).whenComplete((fetched, thrown) -> session.close()),
                data,
                response,
                request);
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
            routing.nodes(leaders, request.context()).forEach(node -> response.nodeEndpoints()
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

    /** Reports a failure of the whole fetch for each partition, because clients expect only session errors on top. */
    private CompletionStage<LeaderReadApi.Fetched> read(
            FetchSession session, FetchRequestData data, KafkaRequest request) {
        if (isFromReplica(data)) {
            return CompletableFuture.completedFuture(
                    session.failed(new ApiError.InvalidRequest("replica_id", "must be negative")));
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
            if (fetched.partitions().get(i).error() instanceof ApiError.NoLeader lost) {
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
        } else if (version >= TOPIC_IDS_VERSION && error instanceof ApiError.UnknownTopic) {
            return result.setErrorCode(Errors.UNKNOWN_TOPIC_ID.code());
        }
        Errors code = routing.readError(error, source);
        result.setErrorCode(code.code());
        if (code != Errors.UNKNOWN_TOPIC_OR_PARTITION && code != Errors.TOPIC_AUTHORIZATION_FAILED) {
            result.setAbortedTransactions(null); // as in Kafka
        }
        if (version >= LEADER_HINT_VERSION
                && (code == Errors.NOT_LEADER_OR_FOLLOWER || code == Errors.FENCED_LEADER_EPOCH)
                && error instanceof ApiError.NoLeader) {
            routing.metadata().leader(source.topic(), source.partition()).ifPresent(leader -> {
                result.currentLeader().setLeaderId(leader.broker()).setLeaderEpoch(leader.epoch());
                leaders.add(leader.broker());
            });
        }
        return result;
    }
}
