package io.millrace.requests.metadata;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ListenerEndpoint;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.node.routing.LeaderView;
import io.millrace.partition.replica.api.RemoteStatus;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerListener;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.RemoteLogState;
import io.millrace.protocol.v1.Topic;
import java.util.Objects;

/** Conversions from cluster metadata to protobuf messages. */
public final class MetadataConversions {
    private MetadataConversions() {}

    public static Topic topic(TopicMetadata topic, LeaderView leaders) {
        Topic.Builder builder = Topic.newBuilder()
                .setName(topic.name())
                .setId(topic.id())
                .setUuid(topic.uuid().toString())
                .setReplicationFactor(topic.effectiveReplicationFactor())
                .setOwner(topic.owner())
                .addAllWarnings(ReplicationWarnings.of(topic))
                .putAllSettings(TopicSettings.of(topic.effectiveSettings()).toMap());
        for (int number = 0; number < topic.partitionCount(); number++) {
            Partition.Builder partition =
                    Partition.newBuilder().setPartition(number).addAllReplicas(topic.replicas(number));
            leaders.leaderOf(new PartitionKey(topic.id(), number)).ifPresent(leader -> {
                leader.broker().ifPresent(partition::setLeader);
                partition.setLeaderTerm(leader.term());
            });
            builder.addPartitions(partition);
        }
        return builder.build();
    }

    public static RemoteLogState remoteLog(RemoteStatus remote) {
        return RemoteLogState.newBuilder()
                .setLocalStartOffset(remote.localStartOffset())
                .setUploadedEndOffset(remote.uploadedEndOffset())
                .setSizeBytes(remote.remoteBytes())
                .setPendingBytes(remote.pendingBytes())
                .setUncopiedOffsets(remote.uncopiedOffsets())
                .setUploadLagMillis(remote.lagMillis())
                .setProblem(Objects.requireNonNullElse(remote.problem(), ""))
                .build();
    }

    public static ProduceResponse.FlushPolicy flushPolicy(FlushPolicy.When when) {
        return switch (when) {
            case COMMIT -> ProduceResponse.FlushPolicy.COMMIT;
            case INTERVAL -> ProduceResponse.FlushPolicy.INTERVAL;
            case OS -> ProduceResponse.FlushPolicy.OS;
        };
    }

    /** Describes a broker to a client of a listener. The host is empty if the broker lacks that listener. */
    public static Broker.Builder broker(BrokerRegistration broker, boolean alive, String listener) {
        Broker.Builder builder = Broker.newBuilder()
                .setId(broker.brokerId())
                .setHttpHost(broker.http().host())
                .setHttpPort(broker.http().port())
                .setAlive(alive)
                .setRack(broker.rack().orElse(""));
        broker.endpoint(listener)
                .ifPresent(address -> builder.setHost(address.host()).setPort(address.port()));
        return builder;
    }

    public static BrokerListener listener(ListenerEndpoint listener) {
        return BrokerListener.newBuilder()
                .setName(listener.name())
                .setHost(listener.address().host())
                .setPort(listener.address().port())
                .setSecurityProtocol(listener.securityProtocol().name())
                .build();
    }
}
