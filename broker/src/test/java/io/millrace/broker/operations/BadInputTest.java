package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.millrace.broker.Broker;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.broker.TestBroker;
import io.millrace.common.net.ClientText;
import io.millrace.node.storage.StartupException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that each kind of invalid input gets a precise error. */
@Tag("slow")
class BadInputTest extends SingleBrokerTestBase {
    @Test
    void invalidTopicSettingIsRejected() {
        GrpcError error = failure(() -> newTopicWith(Map.of("flush.policy", "sometimes")));
        assertThat(error.reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(error.data()).containsEntry("field", "settings");
    }

    @Test
    void unknownTopicOrPartitionIsNotFound() {
        String topic = newTopic(2);

        assertThat(failure(() -> messages.produce(records("no-such-topic", 0, value("x")))))
                .isEqualTo(new GrpcError(
                        Status.Code.NOT_FOUND, ErrorReason.UNKNOWN_TOPIC, Map.of("topic", "no-such-topic"), false));
        assertThat(failure(() -> messages.fetch(fetch(topic, 2, 0).build())))
                .isEqualTo(new GrpcError(
                        Status.Code.NOT_FOUND,
                        ErrorReason.UNKNOWN_PARTITION,
                        Map.of("topic", topic, "partition", "2", "partitions", "2"),
                        false));
        assertThat(failure(() -> admin.deleteTopic(
                                DeleteTopicRequest.newBuilder().setName("nope").build()))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        assertThat(failure(() -> cluster.getMetadata(GetMetadataRequest.newBuilder()
                                .addTopics("nope")
                                .build()))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_TOPIC);
    }

    @Test
    void offsetOutOfRangeErrorIncludesValidRange() {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("x"), value("y")));

        for (long offset : new long[] {3, -1, Long.MAX_VALUE}) {
            assertThat(failure(() -> messages.fetch(fetch(topic, 0, offset).build())))
                    .isEqualTo(new GrpcError(
                            Status.Code.OUT_OF_RANGE,
                            ErrorReason.OFFSET_OUT_OF_RANGE,
                            Map.of(
                                    "offset", Long.toString(offset),
                                    "earliest_offset", "0",
                                    "latest_offset", "2"),
                            false));
        }
    }

    @Test
    void oversizedRecordIsRejectedWithLimit() {
        String topic = newTopic(1);
        Record large =
                Record.newBuilder().setValue(ByteString.copyFrom(new byte[MIB])).build();
        Record largest = Record.newBuilder()
                .setValue(ByteString.copyFrom(new byte[MIB - 100]))
                .build();

        GrpcError error = failure(() -> messages.produce(records(topic, 0, large)));

        assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", "1048588");
        assertThat(messages.produce(records(topic, 0, largest)).getBaseOffset()).isZero();
        assertThat(messages.fetch(fetch(topic, 0, 0).build())
                        .getRecords(0)
                        .getValue()
                        .size())
                .isEqualTo(MIB - 100);
    }

    @Test
    void oversizedRecordInsideBatchIsRejected() {
        String topic = newTopic(1);
        RecordBatchBuilder builder = new RecordBatchBuilder(2 * MIB);
        builder.tryAppend(0, null, Bytes.wrap(new byte[MIB]), List.of());

        GrpcError error = failure(() -> messages.produce(batches(topic, builder.build())));

        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
    }

    @Test
    void oversizedRequestIsRejectedByFrameHeader() {
        String topic = newTopic(1);
        Record huge = Record.newBuilder()
                .setValue(ByteString.copyFrom(new byte[32 * MIB]))
                .build();

        GrpcError error = failure(() -> messages.produce(records(topic, 0, huge)));

        assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", Integer.toString(16 * MIB));
    }

    @Test
    void compressedRequestsAreLimitedByDecompressedSize() {
        String topic = newTopic(1);
        Record zeros = Record.newBuilder()
                .setValue(ByteString.copyFrom(new byte[32 * MIB]))
                .build();

        assertThat(messages.withCompression("gzip")
                        .produce(records(topic, 0, value("small")))
                        .getBaseOffset())
                .isZero();
        GrpcError error = failure(() -> messages.withCompression("gzip").produce(records(topic, 0, zeros)));

        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
    }

    @Test
    void emptyRequestIsRejected() {
        String topic = newTopic(1);
        GrpcError empty = new GrpcError(Status.Code.INVALID_ARGUMENT, ErrorReason.EMPTY_BATCH, Map.of(), false);

        assertThat(failure(() -> messages.produce(records(topic, 0)))).isEqualTo(empty);
        assertThat(failure(() -> messages.produce(batches(topic, Bytes.EMPTY)))).isEqualTo(empty);
        assertThat(failure(() -> messages.produce(ProduceRequest.newBuilder()
                        .setTopic(topic)
                        .setPartition(0)
                        .build())))
                .isEqualTo(empty);
    }

    @Test
    void corruptBatchIsRejectedWithCause() {
        String topic = newTopic(1);
        byte[] flipped = batch("a", "b").toByteArray();
        flipped[flipped.length - 1] ^= 1;
        byte[] cut = batch("a", "b").slice(0, 70).toByteArray();

        GrpcError crc = failure(() -> messages.produce(batches(topic, Bytes.wrap(flipped))));
        GrpcError truncated = failure(() -> messages.produce(batches(topic, Bytes.wrap(cut))));

        assertThat(crc.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(crc.reason()).isEqualTo(ErrorReason.CORRUPT_BATCH);
        assertThat(crc.data().get("problem")).contains("BAD_CRC");
        assertThat(truncated.data().get("problem")).contains("TRUNCATED");
        assertThat(truncated.data()).containsKey("position");
        assertThat(messages.produce(batches(topic, batch("good"))).getBaseOffset())
                .isZero();
    }

    /** Each batch has a valid checksum. */
    @ParameterizedTest
    @CsvSource({
        "16, 1, 1, BAD_MAGIC",
        "16, 1, 3, BAD_MAGIC",
        "57, 4, 3, BAD_COUNT", // one more than the actual record count
        "57, 4, 1, BAD_COUNT",
        "57, 4, -1, BAD_COUNT",
        "57, 4, 2147483647, BAD_COUNT",
        "57, 4, 0, EMPTY",
        "23, 4, 5, BAD_COUNT", // last offset delta
        "8, 4, 40, BAD_LENGTH", // batch length
        "8, 4, 100000, TRUNCATED",
        "27, 8, -5, BAD_TIMESTAMP",
        "35, 8, -5, BAD_TIMESTAMP",
        "35, 8, 43, BAD_TIMESTAMP", // later than every record's timestamp
        "43, 8, -7, BAD_PRODUCER",
        "21, 2, 7, UNSUPPORTED_CODEC"
    })
    void inconsistentBatchHeaderIsRejectedWithCause(int field, int size, long value, String problem) {
        String topic = newTopic(1);
        byte[] corrupt = batch("a", "b").toByteArray();
        for (int i = 0; i < size; i++) {
            corrupt[field + i] = (byte) (value >> ((size - 1 - i) * 8));
        }

        GrpcError error = failure(() -> messages.produce(batches(topic, withChecksum(corrupt))));

        assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(error.reason()).isEqualTo(ErrorReason.CORRUPT_BATCH);
        assertThat(error.data().get("problem")).contains(problem);
        assertThat(messages.produce(batches(topic, batch("good"))).getBaseOffset())
                .isZero();
    }

    /** Corrupts the uncompressed size in a Snappy block, once slightly and once by a large amount. */
    @ParameterizedTest
    @ValueSource(ints = {20, 21})
    void wrongUncompressedSizeIsRejected(int position) {
        String topic = newTopic(1);
        byte[] corrupt = batch(Compression.SNAPPY, "x".repeat(1_000)).toByteArray();
        corrupt[RecordBatch.HEADER_SIZE + position] ^= 0x11;

        GrpcError error = failure(() -> messages.produce(batches(topic, withChecksum(corrupt))));

        assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(error.data().get("problem")).contains("BAD_COMPRESSION", "SNAPPY");
    }

    private static Bytes withChecksum(byte[] batch) {
        CRC32C crc = new CRC32C();
        crc.update(batch, 21, batch.length - 21);
        ByteBuffer.wrap(batch).putInt(17, (int) crc.getValue());
        return Bytes.wrap(batch);
    }

    @ParameterizedTest
    @EnumSource(names = "NONE", mode = EnumSource.Mode.EXCLUDE)
    void decompressionBombIsRejectedWithLimit(Compression compression) {
        String topic = newTopic(1);
        Bytes bomb = batch(compression, "0".repeat(MIB / 2).repeat(33));

        GrpcError error = failure(() -> messages.produce(batches(topic, bomb)));

        assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", Integer.toString(16 * MIB));
    }

    @Test
    void decompressedSizeLimitAppliesAcrossBatches() {
        String topic = newTopic(1);
        Bytes one = batch(Compression.ZSTD, "0".repeat(MIB / 2));
        Bytes[] many = Collections.nCopies(33, one).toArray(Bytes[]::new);

        GrpcError error = failure(() -> messages.produce(batches(topic, many)));

        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", Integer.toString(16 * MIB));
        assertThat(messages.produce(batches(topic, one, one)).getRecordCount()).isEqualTo(2);
    }

    @Test
    void oversizedRecordInsideCompressedBatchIsRejected() {
        String topic = newTopic(1);

        GrpcError error = failure(() -> messages.produce(batches(topic, batch(Compression.ZSTD, "0".repeat(MIB)))));

        assertThat(error.reason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        assertThat(error.data()).containsEntry("limit_bytes", "1048588");
    }

    @Test
    void corruptCompressedDataIsRejected() {
        String topic = newTopic(1);
        byte[] damaged = batch(Compression.GZIP, "x".repeat(1_000)).toByteArray();
        damaged[RecordBatch.HEADER_SIZE] ^= 1;

        GrpcError error = failure(() -> messages.produce(batches(topic, withChecksum(damaged))));

        assertThat(error.reason()).isEqualTo(ErrorReason.CORRUPT_BATCH);
        assertThat(error.data().get("problem")).contains("BAD_COMPRESSION", "GZIP");
    }

    /** Otherwise retention would treat the records as expired. */
    @Test
    void recordsWithoutTimestampGetBrokerTime() {
        String topic = newTopic(1);
        RecordBatchBuilder withoutTimestamp = new RecordBatchBuilder(MIB);
        assertThat(withoutTimestamp.tryAppend(RecordBatch.NO_TIMESTAMP, null, Bytes.utf8("x"), List.of()))
                .isTrue();
        long before = System.currentTimeMillis();

        var _ = messages.produce(batches(topic, withoutTimestamp.build(Compression.LZ4)));

        assertThat(messages.fetch(fetch(topic, 0, 0).build()).getRecords(0).getTimestampMillis())
                .isBetween(before, System.currentTimeMillis());
    }

    /** Otherwise retention would keep these records and all later ones forever. */
    @Test
    void futureTimestampsAreRejectedUnlessTopicAllowsThem() {
        long micros = System.currentTimeMillis() * 1_000;
        Record plain = Record.newBuilder().setTimestampMillis(micros).build();
        RecordBatchBuilder builder = new RecordBatchBuilder(MIB);
        builder.tryAppend(micros, null, null, List.of());
        Bytes encoded = builder.build();
        String topic = newTopic(1);

        for (ProduceRequest request : List.of(records(topic, 0, plain), batches(topic, encoded))) {
            GrpcError error = failure(() -> messages.produce(request));
            assertThat(error.reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
            assertThat(error.data()).containsEntry("field", "records.timestamp_millis");
        }
        Record soon = Record.newBuilder()
                .setTimestampMillis(System.currentTimeMillis() + 3_000_000)
                .build();
        assertThat(messages.produce(records(topic, 0, soon)).getBaseOffset()).isZero();
        String lenient = newTopicWith(Map.of("message.timestamp.after.max.ms", "unlimited"));
        assertThat(messages.produce(records(lenient, 0, plain)).getBaseOffset()).isZero();
        assertThat(messages.produce(batches(lenient, encoded)).getBaseOffset()).isOne();
    }

    @Test
    void hugeTopicNameIsTruncatedInError() {
        GrpcError error = failure(() -> messages.produce(records("x".repeat(MIB), 0, value("x"))));

        assertThat(error.reason()).isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        assertThat(error.data().get("topic")).hasSizeLessThan(300);
    }

    @Test
    void invalidFieldIsNamedInError() {
        String topic = newTopic(1);

        assertThat(failure(() -> messages.produce(ProduceRequest.newBuilder()
                                .setTopic(topic)
                                .setRecordBatches(ByteString.copyFrom(batch("x").toByteArray()))
                                .build()))
                        .data())
                .containsEntry("field", "partition");
        assertThat(failure(() -> messages.produce(records(
                                topic,
                                0,
                                Record.newBuilder().setTimestampMillis(-5).build())))
                        .data())
                .containsEntry("field", "records.timestamp_millis");
        assertThat(failure(() -> messages.fetch(
                                fetch(topic, 0, 0).setMaxWaitMillis(60_001).build()))
                        .data())
                .containsEntry("field", "max_wait_millis");
    }

    @Test
    void invalidTopicCreationIsRejectedWithReason() {
        String existing = newTopic(1);

        for (String name : List.of("a/b", "x".repeat(300), "", "..", "__metadata")) {
            GrpcError error = failure(() -> create(name, 1, 1));
            assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
            assertThat(error.reason()).isEqualTo(ErrorReason.INVALID_TOPIC_NAME);
            assertThat(error.data()).containsEntry("topic", ClientText.escape(name));
        }
        for (int partitions : new int[] {0, -2, 1_000_000}) {
            GrpcError error = failure(() -> create("t", partitions, 1));
            assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
            assertThat(error.reason()).isEqualTo(ErrorReason.INVALID_PARTITIONS);
            assertThat(error.data()).containsEntry("partitions", Integer.toString(partitions));
        }
        assertThat(failure(() -> create("t", 1, 2)))
                .isEqualTo(new GrpcError(
                        Status.Code.FAILED_PRECONDITION,
                        ErrorReason.INVALID_REPLICATION_FACTOR,
                        Map.of("replication_factor", "2", "brokers", "1"),
                        false));
        assertThat(failure(() -> create("t", 1, -2)).code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(failure(() -> create(existing, 1, 1)))
                .isEqualTo(new GrpcError(
                        Status.Code.ALREADY_EXISTS,
                        ErrorReason.TOPIC_ALREADY_EXISTS,
                        Map.of("topic", existing),
                        false));
    }

    @Test
    void unknownMethodIsUnimplemented() {
        assertThatThrownBy(() -> rawCall("millrace.v1.MessageService/Teleport", new byte[0]))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.UNIMPLEMENTED));
    }

    @Test
    void malformedMessageIsRejectedAsInvalid() {
        StatusRuntimeException thrown = catchThrowableOfType(
                StatusRuntimeException.class,
                () -> rawCall("millrace.v1.MessageService/Produce", new byte[] {(byte) 0xff, 1, 2}));

        assertThat(errorOf(thrown).reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
    }

    /** Otherwise the response races with the end of the request, and the client may see CANCELLED. */
    @Test
    void malformedMessageIsRejectedWhileCallIsOpen() {
        StatusRuntimeException thrown =
                rawCallLeftOpen("millrace.v1.MessageService/ProduceStream", new byte[] {(byte) 0xff, 1, 2});

        assertThat(errorOf(thrown).reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
    }

    @Test
    void secondBrokerOnSameDirectoryIsRefused() throws Exception {
        assertThatThrownBy(() -> Broker.start(TestBroker.settings(directory, Map.of())))
                .isInstanceOf(StartupException.class)
                .hasMessageContaining("in use by another broker");
    }

    @Test
    void portInUseIsReportedWithItsSetting(@TempDir Path other) throws Exception {
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String port = Integer.toString(taken.getLocalPort());
            assertThatThrownBy(() -> Broker.start(TestBroker.settings(other, Map.of("millrace.client.port", port))))
                    .isInstanceOf(StartupException.class)
                    .hasMessageContaining("millrace.client.port")
                    .hasMessageContaining(port);
        }
    }
}
