package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.PartitionReplicas;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Topic;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests for altering topics that are in use. */
@Tag("slow")
class AlterTopicTest extends SingleBrokerTestBase {
    private static AlterTopicRequest.Builder of(String topic) {
        return AlterTopicRequest.newBuilder().setName(topic);
    }

    private static Topic describe(String topic) {
        return admin.describeTopic(
                        DescribeTopicRequest.newBuilder().setName(topic).build())
                .getTopic();
    }

    @Test
    void maxMessageSizeChangeAppliesImmediately() {
        String topic = newTopicWith(Map.of("retention.ms", "3600000"));
        messages.produce(records(topic, 0, value("x".repeat(2_000))));

        Topic altered = admin.alterTopic(
                        of(topic).putSettings("max.message.bytes", "1000").build())
                .getTopic();
        assertThat(altered.getSettingsMap())
                .containsEntry("max.message.bytes", "1000")
                .containsEntry("retention.ms", "3600000");
        assertThat(describe(topic)).isEqualTo(altered);
        GrpcError error = failure(() -> messages.produce(records(topic, 0, value("x".repeat(2_000)))));
        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", "1000");
        assertThat(failure(() -> messages.produce(batches(topic, batch("x".repeat(2_000)))))
                        .reason())
                .isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);

        admin.alterTopic(of(topic).addResetSettings("max.message.bytes").build());
        assertThat(messages.produce(records(topic, 0, value("x".repeat(2_000)))).getBaseOffset())
                .isEqualTo(1);
    }

    @Test
    void compressionTypesChangeAppliesImmediately() {
        String topic = newTopicWith(Map.of());
        ProduceRequest compressed = batches(topic, batch(Compression.GZIP, "x".repeat(1_000)));
        messages.produce(compressed);

        admin.alterTopic(of(topic).putSettings("compression.types", "zstd").build());
        GrpcError error = failure(() -> messages.produce(compressed));
        assertThat(error.reason()).isEqualTo(ErrorReason.COMPRESSION_NOT_ALLOWED);
        assertThat(error.data()).containsEntry("allowed", "zstd");

        admin.alterTopic(of(topic).putSettings("compression.types", "gzip,zstd").build());
        assertThat(messages.produce(compressed).getBaseOffset()).isEqualTo(1);
    }

    @Test
    void enablingDeduplicationKeepsExistingRecords() {
        String topic = newTopicWith(Map.of());
        messages.produce(records(topic, 0, value("first")));
        admin.alterTopic(
                of(topic).putSettings("deduplication.window.ms", "3600000").build());

        Await.until(
                "the change has reached the replica",
                () -> messages.produce(records(topic, 0, value("again"))).getDuplicatesCount() == 1);
        assertThat(messages.fetch(fetch(topic, 0, 0).build())
                        .getRecords(0)
                        .getValue()
                        .toStringUtf8())
                .isEqualTo("first");
    }

    @Test
    void partitionsCanBeAdded() {
        String topic = newTopicWith(Map.of());
        messages.produce(records(topic, 0, value("old")));

        Topic grown = admin.alterTopic(of(topic).setPartitions(3).build()).getTopic();
        assertThat(grown.getPartitionsList()).allMatch(partition -> partition.getLeader() == 1);
        assertThat(messages.produce(records(topic, 2, value("new"))).getBaseOffset())
                .isZero();
        assertThat(messages.fetch(fetch(topic, 0, 0).build()).getRecordsCount()).isEqualTo(1);
        assertThat(describe(topic).getPartitionsCount()).isEqualTo(3);

        assertThat(admin.alterTopic(of(topic).setPartitions(3).build()).getTopic())
                .isEqualTo(describe(topic));
    }

    @Test
    void manualAssignmentAppliesToCreatedAndAddedPartitions() {
        PartitionReplicas here = PartitionReplicas.newBuilder().addBrokers(1).build();
        PartitionReplicas nowhere = PartitionReplicas.newBuilder().addBrokers(9).build();
        CreateTopicRequest.Builder placed = CreateTopicRequest.newBuilder().setName("placed");

        Topic created = admin.createTopic(
                        placed.clone().addAssignment(here).addAssignment(here).build())
                .getTopic();
        assertThat(created.getReplicationFactor()).isEqualTo(1);
        assertThat(created.getPartitionsList())
                .hasSize(2)
                .allMatch(partition -> partition.getReplicasList().equals(List.of(1)) && partition.hasLeader());
        assertThat(admin.alterTopic(of("placed")
                                .setPartitions(3)
                                .addAssignment(here)
                                .build())
                        .getTopic()
                        .getPartitionsCount())
                .isEqualTo(3);

        GrpcError rejected = failure(() -> admin.createTopic(
                placed.clone().setName("misplaced").addAssignment(nowhere).build()));
        assertThat(rejected.reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(rejected.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(rejected.data()).containsEntry("field", "assignment");
        assertThat(failure(() -> admin.alterTopic(of("placed")
                                .setPartitions(4)
                                .addAssignment(nowhere)
                                .build()))
                        .data())
                .containsEntry("field", "assignment");
    }

    @Test
    void invalidChangesAreRejected() {
        String topic = newTopicWith(Map.of());
        Topic before = describe(topic);

        GrpcError settings = failure(
                () -> admin.alterTopic(of(topic).putSettings("retention", "5").build()));
        assertThat(settings.reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(settings.data()).containsEntry("field", "settings");
        assertThat(failure(() -> admin.alterTopic(
                                of(topic).addResetSettings("no").build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(failure(() ->
                                admin.alterTopic(of(topic).setPartitions(20_000).build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_PARTITIONS);
        admin.alterTopic(of(topic).setPartitions(2).build());
        assertThat(failure(() -> admin.alterTopic(of(topic).setPartitions(1).build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(failure(() -> admin.alterTopic(of("no-such-topic").build())).reason())
                .isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        GrpcError internal =
                failure(() -> admin.alterTopic(of("__groups").setPartitions(9).build()));
        assertThat(internal.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(describe(topic).getSettingsMap()).isEqualTo(before.getSettingsMap());
    }
}
