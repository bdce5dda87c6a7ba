package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TimestampType;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.Topic;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests DeleteRecords, and the effects of Kafka's topic settings on requests. */
@Tag("slow")
class TopicCleanupTest extends SingleBrokerTestBase {
    @Test
    void deletedRecordsAreNotReturnedFromTheirBatch() {
        String topic = newTopic(1);
        messages.produce(batches(topic, batch(Compression.LZ4, "a", "b", "c")));

        assertThat(deleteRecords(topic, 2)).isEqualTo(2);

        assertThat(messages.fetch(fetch(topic, 0, 2).build()).getRecordsList())
                .extracting(Record::getValue)
                .containsExactly(utf8("c"));
        assertThat(failure(() -> messages.fetch(fetch(topic, 0, 1).build())).data())
                .containsEntry("earliest_offset", "2");
        GrpcError beyond = failure(() -> deleteRecords(topic, 4));
        assertThat(beyond.reason()).isEqualTo(ErrorReason.OFFSET_OUT_OF_RANGE);
        assertThat(beyond.data()).containsEntry("offset", "4").containsEntry("latest_offset", "3");
    }

    @Test
    void recordsCannotBeDeletedWithoutTheDeletePolicy() {
        String topic = newTopicWith(Map.of("cleanup.policy", "compact"));
        assertThat(failure(() -> deleteRecords(topic, -1)).reason()).isEqualTo(ErrorReason.POLICY_VIOLATION);
        assertThat(deleteRecords(newTopicWith(Map.of("cleanup.policy", "delete, compact")), -1))
                .isZero();
    }

    @Test
    void internalTopicsCannotBeTrimmedOrCompacted() {
        AlterTopicRequest compact = AlterTopicRequest.newBuilder()
                .setName(TopicName.GROUPS)
                .putSettings("cleanup.policy", "compact")
                .build();
        assertThat(failure(() -> admin.alterTopic(compact)).reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(failure(() -> deleteRecords(TopicName.GROUPS, -1)).reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
    }

    /** Guards pitfall 20. */
    @Test
    void compactedTopicRejectsRecordsWithoutAKey() {
        String topic = newTopicWith(Map.of("cleanup.policy", "compact"));
        assertThat(failure(() -> messages.produce(records(topic, 0, value("x"))))
                        .data())
                .containsEntry("field", "records.key");
        assertThat(failure(() -> messages.produce(batches(topic, batch(Compression.GZIP, "x"))))
                        .data())
                .containsEntry("field", "records.key")
                .containsEntry("record_index", "0");

        Record tombstoneOfEmptyKey = Record.newBuilder().setKey(utf8("")).build();
        assertThat(messages.produce(records(topic, 0, tombstoneOfEmptyKey)).getBaseOffset())
                .isZero();
    }

    @Test
    void logAppendTimeReplacesTimestampsRegardlessOfTheLimits() {
        String topic =
                newTopicWith(Map.of("message.timestamp.type", "LogAppendTime", "message.timestamp.before.max.ms", "1"));
        messages.produce(batches(topic, batch("a")));
        messages.produce(records(
                topic,
                0,
                value("b").toBuilder().setTimestampMillis(Long.MAX_VALUE).build()));

        assertThat(messages.fetch(fetch(topic, 0, 0).build()).getRecordsList())
                .hasSize(2)
                .allSatisfy(record -> assertThat(record.getTimestampMillis()).isBetween(1L << 40, 1L << 42));
        byte[] stored = messages.fetch(fetch(topic, 0, 0)
                        .setFormat(FetchRequest.Format.RECORD_BATCHES)
                        .build())
                .getRecordBatches()
                .toByteArray();
        assertThat(RecordBatches.iterate(Bytes.wrap(stored)))
                .extracting(RecordBatch::timestampType)
                .containsOnly(TimestampType.LOG_APPEND_TIME);
    }

    @Test
    void oldTimestampsCanBeRejected() {
        String topic = newTopicWith(Map.of("message.timestamp.before.max.ms", "3600000"));
        assertThat(failure(() -> messages.produce(batches(topic, batch("from 1970"))))
                        .data())
                .containsEntry("field", "records.timestamp_millis");
        assertThat(messages.produce(records(topic, 0, value("now"))).getBaseOffset())
                .isZero();
    }

    @Test
    void minusOneSelectsTheDefaults() {
        admin.alterBrokerConfig(AlterBrokerConfigRequest.newBuilder()
                .putSettings("default-partitions", "2")
                .build());
        Topic created = admin.createTopic(CreateTopicRequest.newBuilder()
                        .setName("defaults")
                        .setPartitions(-1)
                        .setReplicationFactor(-1)
                        .build())
                .getTopic();
        assertThat(created.getPartitionsCount()).isEqualTo(2);
        assertThat(created.getReplicationFactor()).isEqualTo(1);
    }

    private static long deleteRecords(String topic, long offset) {
        return admin.deleteRecords(DeleteRecordsRequest.newBuilder()
                        .setTopic(topic)
                        .setBeforeOffset(offset)
                        .build())
                .getLogStartOffset();
    }
}
