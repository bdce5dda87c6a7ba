package io.millrace.requests.fetch;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.millrace.common.net.ClientText;
import io.millrace.errors.ApiError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.Header;
import io.millrace.protocol.v1.Record;
import io.millrace.raft.log.LogSlice;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;

/** The data fetched from one partition, in the format that the client requested: decoded records or opaque batches. */
final class FetchResult {
    /** The most records and headers that one result decodes, unless its first record has more. */
    private static final int OBJECTS_MAX = 32_768;

    private final List<Record> records;
    private final ByteString batches;
    private final long nextOffset;
    private final PartitionReply.Fetched fetched;
    private final long decodingBytes;

    private FetchResult(
            List<Record> records,
            ByteString batches,
            long nextOffset,
            PartitionReply.Fetched fetched,
            long decodingBytes) {
        this.records = records;
        this.batches = batches;
        this.nextOffset = nextOffset;
        this.fetched = fetched;
        this.decodingBytes = decodingBytes;
    }

    /**
     * Converts a partition's response.
     *
     * @param offset the requested offset
     * @param bytesMax the limit for decoded records, which can be larger than their compressed batch; at least one
     *     record is returned
     */
    static FetchResult of(PartitionReply.Fetched fetched, FetchRequest.Format format, long offset, int bytesMax) {
        LogSlice read = fetched.batches();
        if (read.isEmpty()) {
            return new FetchResult(List.of(), ByteString.EMPTY, offset, fetched, 0);
        }
        if (format == FetchRequest.Format.RECORD_BATCHES) {
            // These are the replicated bytes, which no longer change. They are concatenated without copying.
            List<ByteString> pieces = read.chunks().stream()
                    .map(piece ->
                            UnsafeByteOperations.unsafeWrap(piece.array(), piece.arrayOffset(), piece.sizeBytes()))
                    .toList();
            return new FetchResult(List.of(), ByteString.copyFrom(pieces), read.nextOffset(), fetched, 0);
        }
        return decode(fetched, offset, bytesMax);
    }

    /** Returns the approximate allocation for decoding, which includes the whole of each decompressed batch. */
    long decodingBytes() {
        return decodingBytes;
    }

    /** Returns the serialized size of all records. */
    long sizeBytes() {
        return batches.size()
                + records.stream().mapToLong(Record::getSerializedSize).sum();
    }

    /** Returns the approximate heap size. */
    long heapBytes() {
        long objects = records.size();
        for (Record record : records) {
            objects += record.getHeadersCount();
        }
        return sizeBytes() + objects * RecordLimits.OBJECT_BYTES;
    }

    /**
     * Builds the response for a single partition.
     *
     * @param leader the leader, if it is another broker
     */
    FetchResponse response(PartitionTarget target, OptionalInt leader) {
        FetchResponse.Builder response = FetchResponse.newBuilder();
        leader.ifPresent(response::setLeader);
        return response.setPartition(target.partition())
                .setTopicId(target.topicId())
                .addAllRecords(records)
                .setRecordBatches(batches)
                .setLogStartOffset(fetched.logStartOffset())
                .setHighWatermark(fetched.highWatermark())
                .setLastStableOffset(fetched.lastStableOffset())
                .setNextOffset(nextOffset)
                .build();
    }

    FetchedPartition partition(PartitionTarget target) {
        return FetchedPartition.newBuilder()
                .setTopic(target.topic())
                .setPartition(target.partition())
                .setTopicId(target.topicId())
                .addAllRecords(records)
                .setRecordBatches(batches)
                .setLogStartOffset(fetched.logStartOffset())
                .setHighWatermark(fetched.highWatermark())
                .setLastStableOffset(fetched.lastStableOffset())
                .setNextOffset(nextOffset)
                .build();
    }

    static boolean hasRecords(FetchedPartition partition) {
        return partition.getRecordsCount() > 0 || !partition.getRecordBatches().isEmpty();
    }

    static FetchedPartition failed(String topic, int partition, long offset, ApiError error) {
        return FetchedPartition.newBuilder()
                .setTopic(ClientText.escape(topic))
                .setPartition(partition)
                .setNextOffset(offset)
                .setError(error.toProto())
                .build();
    }

    /** The next offset of the result skips any gap after the last record. */
    private static FetchResult decode(PartitionReply.Fetched fetched, long fromOffset, int bytesMax) {
        List<Record> records = new ArrayList<>();
        long size = 0;
        long objects = 0;
        long allocated = 0;
        for (RecordBatch batch : fetched.batches().batches()) {
            if (batch.lastOffset() < fromOffset || batch.isControl()) {
                continue;
            }
            RecordCursor cursor = batch.cursor();
            allocated += batch.isCompressed() ? cursor.batchBytes() : 0;
            while (cursor.next()) {
                if (cursor.offset() < fromOffset) {
                    continue;
                }
                size += cursor.sizeInBytes();
                objects += 1 + cursor.headerCount();
                if ((size > bytesMax || objects > OBJECTS_MAX) && !records.isEmpty()) {
                    return new FetchResult(records, ByteString.EMPTY, cursor.offset(), fetched, allocated);
                }
                allocated += cursor.heapBytes();
                records.add(toRecord(cursor));
            }
        }
        return new FetchResult(records, ByteString.EMPTY, fetched.batches().nextOffset(), fetched, allocated);
    }

    /** Copies the current record. A view would retain its whole batch, although only the record is charged. */
    private static Record toRecord(RecordCursor cursor) {
        Record.Builder record = Record.newBuilder()
                .setOffset(cursor.offset())
                .setTimestampMillis(Math.max(0, cursor.timestampMillis()));
        Bytes key = cursor.key();
        if (key != null) {
            record.setKey(copyOf(key));
        }
        Bytes value = cursor.value();
        if (value != null) {
            record.setValue(copyOf(value));
        }
        for (io.millrace.protocol.record.Header header : cursor.headers()) {
            Header.Builder builder = Header.newBuilder().setKey(header.key());
            Bytes content = header.value();
            if (content != null) {
                builder.setValue(copyOf(content));
            }
            record.addHeaders(builder);
        }
        return record.build();
    }

    private static ByteString copyOf(Bytes bytes) {
        return ByteString.copyFrom(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
    }
}
