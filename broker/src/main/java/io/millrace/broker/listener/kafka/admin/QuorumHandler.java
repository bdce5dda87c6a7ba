package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.requests.Apis;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.DescribeQuorumRequestData;
import io.millrace.shaded.kafka.common.message.DescribeQuorumResponseData;
import io.millrace.shaded.kafka.common.message.DescribeQuorumResponseData.PartitionData;
import io.millrace.shaded.kafka.common.message.DescribeQuorumResponseData.ReplicaState;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The handler of DescribeQuorum (KIP-595, KIP-836). It reports the Raft indexes of the metadata group as offsets. */
final class QuorumHandler {
    private static final String TOPIC = "__cluster_metadata";
    private static final int TIMESTAMPS_VERSION = 1;
    private static final int NODES_VERSION = 2;

    private final Apis apis;

    QuorumHandler(Apis apis) {
        this.apis = apis;
    }

    CompletionStage<DescribeQuorumResponseData> describe(DescribeQuorumRequestData data, KafkaRequest request) {
        Set<Integer> voters = apis.inspection().voterIds(request.context());
        var response = new DescribeQuorumResponseData();
        for (var topic : data.topics()) {
            response.topics()
                    .add(new DescribeQuorumResponseData.TopicData()
                            .setTopicName(topic.topicName())
                            .setPartitions(topic.partitions().stream()
                                    .map(one -> failed(
                                            new PartitionData().setPartitionIndex(one.partitionIndex()),
                                            Errors.UNKNOWN_TOPIC_OR_PARTITION))
                                    .toList()));
        }
        List<PartitionData> partitions =
                data.topics().size() == 1 && data.topics().get(0).topicName().equals(TOPIC)
                        ? response.topics().get(0).partitions()
                        : List.of();
        if (partitions.size() != 1 || partitions.get(0).partitionIndex() != 0) {
            return CompletableFuture.completedFuture(response);
        }
        return apis.inspection().metadataQuorum(request.context()).thenApply(quorum -> {
            PartitionData result = partitions.get(0);
            if (quorum.isEmpty()) {
                failed(result, Errors.NOT_LEADER_OR_FOLLOWER);
                return response;
            }
            result.setErrorCode(Errors.NONE.code())
                    .setErrorMessage("")
                    .setLeaderId(quorum.get().leader())
                    .setLeaderEpoch((int) quorum.get().term())
                    .setHighWatermark(quorum.get().commitIndex());
            long nowMillis = request.version() >= TIMESTAMPS_VERSION ? System.currentTimeMillis() : -1;
            for (InspectionApi.QuorumReplica replica : quorum.get().replicas()) {
                long contactMillis =
                        nowMillis < 0 || replica.silentMillis() < 0 ? -1 : nowMillis - replica.silentMillis();
                (voters.contains(replica.broker()) ? result.currentVoters() : result.observers())
                        .add(new ReplicaState()
                                .setReplicaId(replica.broker())
                                .setLogEndOffset(replica.lastIndex())
                                .setLastFetchTimestamp(contactMillis)
                                .setLastCaughtUpTimestamp(contactMillis));
            }
            if (request.version() >= NODES_VERSION) {
                addNodes(response, voters, request.context());
            }
            return response;
        });
    }

    private static PartitionData failed(PartitionData result, Errors error) {
        return result.setErrorCode(error.code()).setErrorMessage(error.message());
    }

    /** Kafka lists its controller listeners. The voters here are brokers, so this lists the caller's listener. */
    private void addNodes(DescribeQuorumResponseData response, Set<Integer> voters, RequestContext caller) {
        for (MetadataApi.Node broker : apis.metadata().cluster(caller).brokers()) {
            if (voters.contains(broker.id())) {
                var node = new DescribeQuorumResponseData.Node().setNodeId(broker.id());
                node.listeners()
                        .add(new DescribeQuorumResponseData.Listener()
                                .setName(caller.listener().toUpperCase(Locale.ROOT))
                                .setHost(broker.host())
                                .setPort(broker.port()));
                response.nodes().add(node);
            }
        }
    }
}
