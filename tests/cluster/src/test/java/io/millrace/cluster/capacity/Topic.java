package io.millrace.cluster.capacity;

import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestPartition;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestTopic;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceRequestData.PartitionProduceData;
import org.apache.kafka.common.message.ProduceRequestData.TopicProduceData;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.OffsetCommitRequest;
import org.apache.kafka.common.requests.ProduceRequest;

/** A topic, with the requests that name all of its partitions. */
record Topic(String name, Uuid id, int partitions) {
    /** Returns a write of one record to each partition. */
    AbstractRequest plainWrite(int valueBytes) {
        return write(() -> MemoryRecords.withRecords(Compression.NONE, recordOf(valueBytes)));
    }

    /** Like {@link #plainWrite}, with records that compress to a few percent of their size. */
    AbstractRequest compressedWrite(int valueBytes) {
        return write(() -> MemoryRecords.withRecords(Compression.gzip().build(), recordOf(valueBytes)));
    }

    AbstractRequest idempotentWrite(long producerId, int sequence) {
        return write(() ->
                MemoryRecords.withIdempotentRecords(Compression.NONE, producerId, (short) 0, sequence, recordOf(1)));
    }

    private static SimpleRecord recordOf(int valueBytes) {
        return new SimpleRecord(System.currentTimeMillis(), new byte[valueBytes]);
    }

    private AbstractRequest write(Supplier<MemoryRecords> batch) {
        ProduceRequestData data = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(30_000);
        data.topicData()
                .add(new TopicProduceData()
                        .setName(name)
                        .setPartitionData(indexes()
                                .mapToObj(i ->
                                        new PartitionProduceData().setIndex(i).setRecords(batch.get()))
                                .toList()));
        return new ProduceRequest(data, (short) 9);
    }

    /** Returns a fetch without a session, as librdkafka sends it, from the offset after the first record. */
    AbstractRequest idleFetch(int waitMillis) {
        return fetch(1, waitMillis);
    }

    AbstractRequest fetch(long offset, int waitMillis) {
        var topic = new FetchRequestData.FetchTopic()
                .setTopic(name)
                .setPartitions(indexes()
                        .mapToObj(i -> new FetchRequestData.FetchPartition()
                                .setPartition(i)
                                .setFetchOffset(offset)
                                .setPartitionMaxBytes(1 << 20))
                        .toList());
        return new FetchRequest(
                new FetchRequestData()
                        .setMaxWaitMs(waitMillis)
                        .setMinBytes(1)
                        .setMaxBytes(50 << 20)
                        .setTopics(List.of(topic)),
                (short) 12);
    }

    /** Returns a commit of offset 0 by a group without members. */
    AbstractRequest commit(String group, String metadata) {
        var topic = new OffsetCommitRequestTopic()
                .setName(name)
                .setPartitions(indexes()
                        .mapToObj(i -> new OffsetCommitRequestPartition()
                                .setPartitionIndex(i)
                                .setCommittedMetadata(metadata))
                        .toList());
        return new OffsetCommitRequest(
                new OffsetCommitRequestData().setGroupId(group).setTopics(List.of(topic)), (short) 8);
    }

    private IntStream indexes() {
        return IntStream.range(0, partitions);
    }
}
