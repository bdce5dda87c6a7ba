package io.millrace.broker.listener.kafka.request;

import io.millrace.shaded.kafka.common.record.internal.BaseRecords;
import io.millrace.shaded.kafka.common.record.internal.RecordsSend;
import java.nio.ByteBuffer;
import java.util.List;

/** The record batches of a fetch response in several buffers, which are sent without being joined. */
public final class RecordChunks implements BaseRecords {
    private final List<ByteBuffer> chunks;
    private final int sizeBytes;

    /** Creates the records. The buffers may be read-only, and must not change until the response is written. */
    public RecordChunks(List<ByteBuffer> chunks) {
        this.chunks = chunks;
        this.sizeBytes = chunks.stream().mapToInt(ByteBuffer::remaining).sum();
    }

    public List<ByteBuffer> chunks() {
        return chunks;
    }

    @Override
    public int sizeInBytes() {
        return sizeBytes;
    }

    @Override
    public RecordsSend<? extends BaseRecords> toSend() {
        throw new UnsupportedOperationException("Kafka's network layer is not used");
    }
}
