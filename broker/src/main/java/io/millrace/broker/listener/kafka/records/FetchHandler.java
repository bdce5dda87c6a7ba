package io.millrace.broker.listener.kafka.records;

import io.millrace.api.fetch.LeaderReadApi;
import io.millrace.api.fetch.LeaderReadApi.PartitionRecords;
import io.millrace.api.fetch.LeaderReadApi.Position;
import io.millrace.api.fetch.LeaderReadApi.Source;
import io.millrace.api.request.NamedPartition;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.RecordChunks;
import io.millrace.node.error.ApiError;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchPartition;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchTopic;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.FetchResponseData.FetchableTopicResponse;
import io.millrace.shaded.kafka.common.message.FetchResponseData.PartitionData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.record.MemoryRecords;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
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

    /** A partition that is read, and its entry in the response. */
    private record Slot(Position position, PartitionData result, boolean readCommitted) {}

    CompletionStage<FetchResponseData> fetch(FetchRequestData data, KafkaRequest request) {
        FetchResponseData response = new FetchResponseData();
        if (data.sessionEpoch() != 0 && data.sessionEpoch() != -1) { // These two epochs mean a full fetch.
            return CompletableFuture.completedFuture(response.setErrorCode(Errors.FETCH_SESSION_ID_NOT_FOUND.code()));
        }
        boolean byId = request.version() >= TOPIC_IDS_VERSION;
        // Replicas use Raft, so a fetch that claims to come from one is refused. Version 15 moved the id (KIP-903).
        boolean fromReplica = data.replicaId() >= 0 || data.replicaState().replicaId() >= 0;
        boolean readCommitted = isReadCommitted(data.isolationLevel());
        int waitMillis = data.maxWaitMs();
        List<Slot> slots = new ArrayList<>();
        Map<NamedPartition, Integer> slotIndexes = new HashMap<>();
        Optional<String> rack =
                request.version() >= FOLLOWER_FETCH_VERSION ? Optional.of(data.rackId()) : Optional.empty();
        for (FetchTopic topic : data.topics()) {
            String name = byId ? routing.topicName(topic.topicId()) : topic.topic();
            FetchableTopicResponse results =
                    new FetchableTopicResponse().setTopic(topic.topic()).setTopicId(topic.topicId());
            response.responses().add(results);
            for (FetchPartition partition : topic.partitions()) {
                PartitionData result = new PartitionData()
                        .setPartitionIndex(partition.partition())
                        .setHighWatermark(-1)
                        .setRecords(MemoryRecords.EMPTY);
                if (fromReplica || (byId && name.equals(PartitionRouting.UNKNOWN_TOPIC))) {
                    Errors error = fromReplica ? Errors.CLUSTER_AUTHORIZATION_FAILED : Errors.UNKNOWN_TOPIC_ID;
                    results.partitions().add(result.setErrorCode(error.code()));
                    // The API does not see this partition, so it would delay the error until the others have records.
                    waitMillis = 0;
                    continue;
                }
                Source source = new Source(name, partition.partition(), partition.currentLeaderEpoch());
                Position position = new Position(source, partition.fetchOffset(), partition.partitionMaxBytes(), rack);
                Integer earlier =
                        slotIndexes.putIfAbsent(new NamedPartition(name, partition.partition()), slots.size());
                if (earlier == null) {
                    results.partitions().add(result);
                    slots.add(new Slot(position, result, readCommitted));
                } else { // As in Kafka, the last entry for a partition applies.
                    slots.set(earlier, new Slot(position, slots.get(earlier).result(), readCommitted));
                }
            }
        }
        response.responses().removeIf(topic -> topic.partitions().isEmpty());
        return respond(slots, read(slots, data, waitMillis, request), response, request);
    }

    private CompletionStage<FetchResponseData> respond(
            List<Slot> slots,
            CompletionStage<LeaderReadApi.Fetched> read,
            FetchResponseData response,
            KafkaRequest request) {
        return read.thenCompose(fetched -> awaitLeader(slots, fetched).thenApply(waited -> {
            Set<Integer> leaders = new HashSet<>();
            for (int i = 0; i < slots.size(); i++) {
                fill(slots.get(i), fetched.partitions().get(i), request.version(), leaders);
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
            List<Slot> slots, FetchRequestData data, int waitMillis, KafkaRequest request) {
        return CompletableFuture.completedFuture(
                        slots.stream().map(Slot::position).toList())
                .thenCompose(positions -> api.fetch(
                        positions,
                        data.maxBytes(),
                        data.minBytes(),
                        waitMillis,
                        isReadCommitted(data.isolationLevel()),
                        request.reads()))
                .thenApply(fetched -> {
                    // The response refers to the batches, so their memory stays reserved until it is written.
                    request.onResponseWritten(fetched.onSent());
                    return fetched.message();
                })
                .exceptionally(thrown -> new LeaderReadApi.Fetched(
                        Collections.nCopies(slots.size(), PartitionRecords.failed(request.error(thrown))), 0, 0));
    }

    /** Waits briefly for the next leader of a partition that has none, unless there are records to return. */
    private CompletionStage<Void> awaitLeader(List<Slot> slots, LeaderReadApi.Fetched fetched) {
        for (int i = 0; i < slots.size() && fetched.sizeBytes() == 0; i++) {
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
    private void fill(Slot slot, PartitionRecords records, int version, Set<Integer> leaders) {
        PartitionData result = slot.result();
        ApiError error = records.error();
        if (error == null) {
            result.setHighWatermark(records.highWatermark())
                    .setLastStableOffset(records.lastStableOffset())
                    .setLogStartOffset(records.logStartOffset())
                    .setPreferredReadReplica(records.preferredReplica().orElse(-1))
                    .setAbortedTransactions(
                            !slot.readCommitted()
                                    ? null
                                    : records.aborted().stream()
                                            .map(it -> new FetchResponseData.AbortedTransaction()
                                                    .setProducerId(it.producerId())
                                                    .setFirstOffset(it.firstOffset()))
                                            .toList())
                    .setRecords(new RecordChunks(records.batches().stream()
                            .map(chunk -> ByteBuffer.wrap(chunk.unsafeArray(), chunk.unsafeOffset(), chunk.size()))
                            .toList()));
            return;
        }
        Source source = slot.position().source();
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
    }
}
