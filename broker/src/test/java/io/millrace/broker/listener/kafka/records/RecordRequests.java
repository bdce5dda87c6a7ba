package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchPartition;
import io.millrace.shaded.kafka.common.message.FetchRequestData.FetchTopic;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.FetchResponseData.PartitionData;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import io.millrace.shaded.kafka.common.message.ListOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData.MetadataRequestTopic;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData.OffsetForLeaderPartition;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData.OffsetForLeaderTopic;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochResponseData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.PartitionProduceData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.TopicProduceData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/** Builders of the requests that this package's tests send. */
public final class RecordRequests {
    static final int MIB = 1 << 20;

    private RecordRequests() {}

    static String createTopic(TestBroker broker, int partitions, int replicas, Map<String, String> settings) {
        String name = "topic-" + UUID.randomUUID();
        var _ = AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName(name)
                        .setPartitions(partitions)
                        .setReplicationFactor(replicas)
                        .putAllSettings(settings)
                        .build());
        return name;
    }

    static RecordBatchBuilder builder(String... values) {
        RecordBatchBuilder builder = new RecordBatchBuilder(4 * MIB);
        for (String value : values) {
            var _ = builder.tryAppend(42, null, Bytes.utf8(value), List.of());
        }
        return builder;
    }

    static byte[] batch(String... values) {
        return builder(values).build().toByteArray();
    }

    static byte[] sequenced(int epoch, int sequence, String... values) {
        return builder(values).producer(7, (short) epoch, sequence).build().toByteArray();
    }

    static byte[] withTimestamps(long... timestamps) {
        RecordBatchBuilder builder = new RecordBatchBuilder(MIB);
        for (long timestamp : timestamps) {
            var _ = builder.tryAppend(timestamp, null, Bytes.utf8("x"), List.of());
        }
        return builder.build().toByteArray();
    }

    /** Changes a batch and recomputes its checksum. */
    public static byte[] edited(byte[] batch, Consumer<ByteBuffer> edit) {
        ByteBuffer bytes = ByteBuffer.wrap(batch);
        edit.accept(bytes);
        CRC32C crc = new CRC32C();
        crc.update(batch, 21, batch.length - 21);
        return bytes.putInt(17, (int) crc.getValue()).array();
    }

    static ProduceRequestData produce(String topic, int partition, byte[] batch) {
        ProduceRequestData request =
                new ProduceRequestData().setAcks((short) -1).setTimeoutMs(60_000);
        PartitionProduceData data = new PartitionProduceData()
                .setIndex(partition)
                .setRecords(MemoryRecords.readableRecords(ByteBuffer.wrap(batch)));
        request.topicData().add(new TopicProduceData().setName(topic).setPartitionData(List.of(data)));
        return request;
    }

    static PartitionProduceResponse first(ProduceResponseData response) {
        return response.responses().iterator().next().partitionResponses().get(0);
    }

    static FetchPartition at(int partition, long offset) {
        return new FetchPartition()
                .setPartition(partition)
                .setFetchOffset(offset)
                .setPartitionMaxBytes(MIB);
    }

    static FetchRequestData fetch(String topic, FetchPartition... partitions) {
        return new FetchRequestData()
                .setMinBytes(1)
                .setTopics(List.of(new FetchTopic().setTopic(topic).setPartitions(List.of(partitions))));
    }

    /** Makes a request an incremental fetch that waits for as long as the broker allows. */
    static FetchRequestData inSession(int id, int epoch, FetchRequestData request) {
        return request.setSessionId(id).setSessionEpoch(epoch).setMaxWaitMs(600_000);
    }

    static List<PartitionData> partitions(FetchResponseData response) {
        return response.responses().get(0).partitions();
    }

    static List<RecordBatch> batches(PartitionData partition) {
        byte[] bytes = new byte[partition.records().sizeInBytes()];
        ((MemoryRecords) partition.records()).buffer().get(bytes);
        List<RecordBatch> batches = new ArrayList<>();
        RecordBatches.iterate(Bytes.wrap(bytes)).forEach(batches::add);
        return batches;
    }

    static MetadataRequestData metadata(String topic) {
        return new MetadataRequestData().setTopics(List.of(new MetadataRequestTopic().setName(topic)));
    }

    static MetadataResponseTopic describe(KafkaTestClient client, String topic) throws IOException {
        return client.call(metadata(topic).setAllowAutoTopicCreation(false), 13, MetadataResponseData.class)
                .topics()
                .find(topic);
    }

    static ListOffsetsPartitionResponse listOffset(KafkaTestClient client, String topic, long timestamp, int version)
            throws IOException {
        ListOffsetsRequestData request = new ListOffsetsRequestData()
                .setReplicaId(-1)
                .setTopics(List.of(new ListOffsetsTopic()
                        .setName(topic)
                        .setPartitions(List.of(new ListOffsetsPartition().setTimestamp(timestamp)))));
        return client.call(request, version, ListOffsetsResponseData.class)
                .topics()
                .get(0)
                .partitions()
                .get(0);
    }

    static OffsetForLeaderEpochResponseData.EpochEndOffset endOfEpoch(
            KafkaTestClient client, String topic, int epoch, int currentEpoch) throws IOException {
        OffsetForLeaderEpochRequestData request = new OffsetForLeaderEpochRequestData();
        request.topics()
                .add(new OffsetForLeaderTopic()
                        .setTopic(topic)
                        .setPartitions(List.of(new OffsetForLeaderPartition()
                                .setLeaderEpoch(epoch)
                                .setCurrentLeaderEpoch(currentEpoch))));
        return client.call(request, 4, OffsetForLeaderEpochResponseData.class)
                .topics()
                .find(topic)
                .partitions()
                .get(0);
    }
}
