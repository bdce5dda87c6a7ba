package io.millrace.broker.listener.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BatchWindowTest {
    private final AtomicInteger shrinks = new AtomicInteger();
    private final BatchWindow window = new BatchWindow(shrinks::incrementAndGet);

    private void parse(int partitions, int acks) {
        var topic = new ProduceRequestData.TopicProduceData()
                .setPartitionData(Collections.nCopies(partitions, new ProduceRequestData.PartitionProduceData()));
        ProduceRequestData request = new ProduceRequestData().setAcks((short) acks);
        request.topicData().add(topic);
        window.onParsed(request);
    }

    @Test
    void requestsWithManyPartitionsAreReadOneAtATime() {
        parse(333, -1);
        assertThat(window.isFull(0)).isFalse();
        assertThat(window.isFull(1)).isTrue();
        parse(BatchWindow.LATER_BATCHES_MAX, -1);
        assertThat(window.isFull(1)).isTrue();
        assertThat(shrinks).hasValue(1);
    }

    @ParameterizedTest
    @CsvSource({"33,-1,5", "1,-1,1000", "333,0,5"})
    void otherProducersKeepTheirPipelineAndBuffer(int partitions, int acks, int requests) {
        parse(partitions, acks);
        assertThat(window.isFull(requests)).isFalse();
        assertThat(shrinks).hasValue(0);
    }

    @Test
    void fullBatchesKeepTheirPipeline() {
        var full = new ProduceRequestData.PartitionProduceData()
                .setRecords(MemoryRecords.readableRecords(ByteBuffer.allocate(BatchWindow.FULL_BATCH_BYTES)));
        ProduceRequestData request = new ProduceRequestData().setAcks((short) -1);
        request.topicData()
                .add(new ProduceRequestData.TopicProduceData().setPartitionData(Collections.nCopies(64, full)));
        window.onParsed(request);
        assertThat(window.isFull(5)).isFalse();
    }
}
