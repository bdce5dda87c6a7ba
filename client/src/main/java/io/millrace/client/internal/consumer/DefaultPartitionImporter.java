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
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;

/** The implementation of {@link PartitionImporter}. It sends one batch at a time, and reads it back if in doubt. */
public final class DefaultPartitionImporter implements PartitionImporter {
    private static final int BATCH_BYTES = 512 << 10;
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
    public void append(long fromOffset, List<StoredRecord> records, long nextOffset) {
        long lowest = fromOffset;
        for (StoredRecord record : records) {
            checkOrder(lowest, record.offset());
            lowest = record.offset() + 1;
        }
        checkOrder(lowest, nextOffset);
        int sent = 0;
        int bytesMax = BATCH_BYTES;
        for (long base = fromOffset; base < nextOffset; ) {
            long endMax = base + Math.min(nextOffset - base, Integer.MAX_VALUE);
            RecordBatch batch = firstBatch(base, records.listIterator(sent), endMax, bytesMax);
            try {
                send(batch);
                sent += batch.recordCount();
                base = batch.nextOffset();
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.MESSAGE_TOO_LARGE || batch.recordCount() <= 1) {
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

    private static RecordBatch firstBatch(long base, Iterator<StoredRecord> remaining, long endMax, int bytesMax) {
        RecordBatchBuilder builder = new RecordBatchBuilder(Integer.MAX_VALUE);
        while (true) {
            StoredRecord record = remaining.hasNext() ? remaining.next() : null;
            long offset = record == null ? endMax : Math.min(endMax, record.offset());
            builder.skipTo((int) (offset - base));
            if (record == null
                    || offset == endMax
                    || (builder.recordCount() > 0
                            && builder.sizeWith(
                                            record.timestampMillis(), record.key(), record.value(), record.headers())
                                    > bytesMax)) {
                break;
            } else if (!builder.tryAppend(record.timestampMillis(), record.key(), record.value(), record.headers())) {
                throw new IllegalArgumentException("The record at offset " + offset + " exceeds 2 GiB");
            }
        }
        byte[] bytes = builder.build(builder.recordCount() == 0 ? Compression.NONE : Compression.LZ4)
                .toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, base, RecordBatch.NO_LEADER_EPOCH);
        return RecordBatch.at(Bytes.wrap(bytes), 0);
    }

    private void send(RecordBatch batch) {
        try {
            call(
                    MessageServiceGrpc.getProduceMethod(),
                    ProduceRequest.newBuilder()
                            .setTopic(partition.topic())
                            .setPartition(partition.partition())
                            .setPreserveOffsets(true)
                            .setRecordBatches(ByteString.copyFrom(batch.bytes().asByteBuffer()))
                            .build());
        } catch (MillraceException e) {
            if (!"base_offset".equals(e.metadata().get("field")) || !isStored(batch)) {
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
