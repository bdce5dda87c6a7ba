package io.millrace.client.internal.consumer;

import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.producer.PartitionImporter;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** The implementation of {@link PartitionImporter}. It sends one request at a time, and reads it back if in doubt. */
public final class DefaultPartitionImporter implements PartitionImporter {
    private static final int BATCH_BYTES = 512 << 10;
    private static final int BATCHES_MAX = 256;

    /** A longer gap does not end a batch with records, because KafkaJS fetches that batch again for each offset. */
    private static final int TRAILING_GAP_MAX = 16;

    private static final FetchOptions ONE_BATCH = new FetchOptions(1, 1, Duration.ZERO)
            .withLinearizable(true)
            .withIsolationLevel(IsolationLevel.READ_UNCOMMITTED);

    private final TopicPartition partition;
    private final DefaultPartitionReader reader;

    /** Creates an importer, which sends no request until it is used. */
    public DefaultPartitionImporter(DefaultPartitionReader reader) {
        this.partition = reader.partition();
        this.reader = reader;
    }

    @Override
    public long endOffset() {
        return call(
                        MessageServiceGrpc.getListOffsetsMethod(),
                        ListOffsetsRequest.newBuilder()
                                .setTopic(partition.topic())
                                .setPartition(partition.partition())
                                .setLinearizable(true)
                                .build())
                .getLatest();
    }

    @Override
    public void append(long fromOffset, List<StoredRecord> records, List<Compression> codecs, long nextOffset) {
        if (codecs.size() != records.size()) {
            throw new IllegalArgumentException(
                    "There are " + records.size() + " records, but " + codecs.size() + " codecs");
        }
        long lowest = fromOffset;
        for (StoredRecord record : records) {
            checkOrder(lowest, record.offset());
            lowest = record.offset() + 1;
        }
        checkOrder(lowest, nextOffset);
        int sent = 0;
        int bytesMax = BATCH_BYTES;
        for (long base = fromOffset; base < nextOffset; ) {
            int until = endOfRequest(records, sent, bytesMax);
            long end = until == records.size()
                    ? nextOffset
                    : records.get(until - 1).offset() + 1;
            List<RecordBatch> batches = batches(base, records.subList(sent, until), codecs.subList(sent, until), end);
            int count = batches.stream().mapToInt(RecordBatch::recordCount).sum();
            try {
                send(batches);
                sent += count;
                base = batches.get(batches.size() - 1).nextOffset();
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.MESSAGE_TOO_LARGE || count <= 1) {
                    throw e;
                }
                bytesMax /= 2; // The broker's limits are below the defaults.
            }
        }
    }

    private static void checkOrder(long lowest, long offset) {
        if (offset < lowest) {
            throw new IllegalArgumentException("An offset is " + offset + ", but must be at least " + lowest);
        }
    }

    /** Returns the index after the records that fit into one request. The first one always fits. */
    private static int endOfRequest(List<StoredRecord> records, int from, int bytesMax) {
        long bytes = 0;
        for (int i = from; i < records.size(); i++) {
            StoredRecord record = records.get(i);
            bytes += RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
            if (bytes > bytesMax && i > from) {
                return i;
            }
        }
        return records.size();
    }

    /** Encodes the start of a range: either a batch for each run of records with one codec, or one empty batch. */
    private static List<RecordBatch> batches(
            long from, List<StoredRecord> records, List<Compression> codecs, long end) {
        long endMax = from + Math.min(end - from, Integer.MAX_VALUE);
        int count = (int)
                records.stream().filter(record -> record.offset() < endMax).count();
        List<RecordBatch> batches = new ArrayList<>();
        long base = from;
        int first = 0;
        for (int i = 1; i <= count && batches.size() < BATCHES_MAX; i++) {
            if (i == count || codecs.get(i) != codecs.get(first)) {
                long afterLast = records.get(i - 1).offset() + 1;
                long next = i == count && endMax - afterLast <= TRAILING_GAP_MAX ? endMax : afterLast;
                batches.add(batch(base, records.subList(first, i), codecs.get(first), next));
                base = next;
                first = i;
            }
        }
        return count == 0 ? List.of(batch(from, List.of(), Compression.NONE, endMax)) : batches;
    }

    private static RecordBatch batch(long base, List<StoredRecord> records, Compression codec, long end) {
        RecordBatchBuilder builder = new RecordBatchBuilder(Integer.MAX_VALUE);
        for (StoredRecord record : records) {
            builder.skipTo((int) (record.offset() - base));
            if (!builder.tryAppend(record.timestampMillis(), record.key(), record.value(), record.headers())) {
                throw new IllegalArgumentException("The record at offset " + record.offset() + " exceeds 2 GiB");
            }
        }
        builder.skipTo((int) (end - base));
        byte[] bytes = builder.build(codec, new CompressionTypes(Set.of(codec))).toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, base, RecordBatch.NO_LEADER_EPOCH);
        return RecordBatch.at(Bytes.wrap(bytes), 0);
    }

    private void send(List<RecordBatch> batches) {
        List<ByteString> parts =
                batches.stream().map(batch -> ByteStrings.wrap(batch.bytes())).toList();
        try {
            call(
                    MessageServiceGrpc.getProduceMethod(),
                    ProduceRequest.newBuilder()
                            .setTopic(partition.topic())
                            .setPartition(partition.partition())
                            .setPreserveOffsets(true)
                            .setRecordBatches(ByteString.copyFrom(parts))
                            .build());
        } catch (MillraceException e) {
            if (!"base_offset".equals(e.metadata().get("field"))
                    || !batches.stream().allMatch(this::isStored)) {
                throw e;
            }
        }
    }

    /** Returns whether an earlier attempt, whose response was lost, has written the batch. */
    private boolean isStored(RecordBatch batch) {
        if (endOffset() < batch.nextOffset()) {
            return false;
        }
        ByteString fetched = Futures.await(reader.fetchEncoded(batch.baseOffset(), ONE_BATCH))
                .getRecordBatches();
        for (RecordBatch stored : RecordBatches.iterate(Bytes.wrap(fetched.toByteArray()))) {
            if (stored.baseOffset() == batch.baseOffset()) {
                return stored.crc() == batch.crc();
            }
        }
        return false;
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(reader.<ReqT, RespT>call(
                (connections, address, message, timeout) -> connections.call(address, method, message, timeout),
                request,
                reader.leader(),
                Duration.ZERO));
    }
}
