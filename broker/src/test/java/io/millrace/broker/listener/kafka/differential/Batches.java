package io.millrace.broker.listener.kafka.differential;

import static io.millrace.broker.listener.kafka.records.RecordRequests.edited;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.stream.Stream;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Utils;
import org.xerial.snappy.Snappy;

/** Encodes and decodes record batches with Kafka's own code. */
final class Batches {
    /** The same on both sides, and recent enough for Kafka's default retention. */
    static final long TIMESTAMP = System.currentTimeMillis();

    // Positions in a batch
    static final int ATTRIBUTES = 21;
    static final int LAST_OFFSET_DELTA = 23;
    static final int BASE_TIMESTAMP = 27;
    static final int MAX_TIMESTAMP = 35;
    static final int BASE_SEQUENCE = 53;
    static final int COUNT = 57;
    static final int RECORDS = 61;

    private static final int SHOWN_BYTES_MAX = 64;

    private Batches() {}

    /** Returns an uncompressed batch. Each record is {@code value} or {@code key=value}. */
    static byte[] plain(String... records) {
        return bytes(MemoryRecords.withRecords(Compression.NONE, parse(records)));
    }

    static byte[] idempotent(long producer, int epoch, int sequence, String... records) {
        return bytes(MemoryRecords.withIdempotentRecords(
                Compression.NONE, producer, (short) epoch, sequence, parse(records)));
    }

    static byte[] transactional(long producer, int epoch, int sequence, String... records) {
        return bytes(MemoryRecords.withTransactionalRecords(
                Compression.NONE, producer, (short) epoch, sequence, parse(records)));
    }

    /** Compresses a batch as one snappy block, without the framing of the Java client. */
    static byte[] inRawSnappy(byte[] batch) throws IOException {
        return withSection(batch, CompressionType.SNAPPY.id, Snappy.compress(section(batch)));
    }

    /** Returns the records of a batch, without its header. */
    static byte[] section(byte[] batch) {
        return Arrays.copyOfRange(batch, RECORDS, batch.length);
    }

    /** Replaces the records of an uncompressed batch with compressed ones. */
    static byte[] withSection(byte[] batch, int codec, byte[] section) {
        return edited(
                join(Arrays.copyOf(batch, RECORDS), section),
                bytes -> bytes.putInt(8, bytes.limit() - 12)
                        .putShort(ATTRIBUTES, (short) (bytes.getShort(ATTRIBUTES) | codec)));
    }

    static byte[] join(byte[] first, byte[] second) {
        return ByteBuffer.allocate(first.length + second.length)
                .put(first)
                .put(second)
                .array();
    }

    static byte[] bytes(MemoryRecords records) {
        return Utils.toArray(records.buffer());
    }

    private static SimpleRecord[] parse(String... records) {
        return Stream.of(records)
                .map(record -> record.split("=", 2))
                .map(parts -> new SimpleRecord(
                        TIMESTAMP,
                        parts.length == 1 ? null : Utils.utf8(parts[0]),
                        Utils.utf8(parts[parts.length - 1])))
                .toArray(SimpleRecord[]::new);
    }

    /** Returns the complete batches, without the timestamps and marker values that the broker chooses. */
    static JsonNode decode(ByteBuffer bytes) {
        ArrayNode batches = Messages.JSON.createArrayNode();
        for (RecordBatch batch : MemoryRecords.readableRecords(bytes).batches()) {
            boolean brokerTime = batch.isControlBatch() || batch.timestampType().id != 0;
            ArrayNode records = batches.addObject()
                    .put("baseOffset", batch.baseOffset())
                    .put("lastOffset", batch.lastOffset())
                    .put("codec", batch.compressionType().name)
                    .put("timestampType", batch.timestampType().name)
                    .put("leaderEpoch", batch.partitionLeaderEpoch())
                    .put("producerId", batch.producerId())
                    .put("producerEpoch", batch.producerEpoch())
                    .put("baseSequence", batch.baseSequence())
                    .put("transactional", batch.isTransactional())
                    .put("control", batch.isControlBatch())
                    .put("valid", batch.isValid())
                    .putArray("entries");
            batch.forEach(record -> records.addObject()
                    .put("offset", record.offset())
                    .put("timestamp", brokerTime ? 0 : record.timestamp())
                    .put("key", text(record.key()))
                    .put("value", batch.isControlBatch() ? "" : text(record.value()))
                    .put("headers", Arrays.toString(record.headers())));
        }
        return batches;
    }

    private static String text(ByteBuffer bytes) {
        if (bytes == null) {
            return null;
        }
        return bytes.remaining() <= SHOWN_BYTES_MAX
                ? Utils.utf8(bytes)
                : bytes.remaining() + " bytes, hash " + bytes.hashCode();
    }
}
