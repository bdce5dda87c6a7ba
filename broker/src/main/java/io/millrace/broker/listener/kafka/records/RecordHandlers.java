package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.requests.Apis;
import io.millrace.shaded.kafka.common.message.DescribeClusterRequestData;
import io.millrace.shaded.kafka.common.message.DescribeTopicPartitionsRequestData;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;

/** The registration of this package's APIs. */
public final class RecordHandlers {
    private RecordHandlers() {}

    public static void register(KafkaHandlers handlers, Apis apis) {
        PartitionRouting routing = new PartitionRouting(apis.metadata(), new TopicIds(apis.clusterId()));
        MetadataHandler metadata = new MetadataHandler(apis, routing);
        ProduceHandler produce = new ProduceHandler(apis.produce(), apis.leaderReads(), routing);
        FetchHandler fetch = new FetchHandler(apis.leaderReads(), routing);
        OffsetLookupHandler offsets = new OffsetLookupHandler(apis.leaderReads(), routing);
        handlers.add(ApiKeys.METADATA, 0, 13, MetadataRequestData.class, metadata::metadata);
        handlers.add(ApiKeys.DESCRIBE_CLUSTER, 0, 2, DescribeClusterRequestData.class, metadata::describeCluster);
        handlers.add(
                ApiKeys.DESCRIBE_TOPIC_PARTITIONS,
                0,
                0,
                DescribeTopicPartitionsRequestData.class,
                metadata::describeTopicPartitions);
        handlers.add(ApiKeys.PRODUCE, 3, 13, ProduceRequestData.class, produce::produce);
        handlers.add(ApiKeys.FETCH, 4, 18, FetchRequestData.class, fetch::fetch);
        handlers.add(ApiKeys.LIST_OFFSETS, 1, 11, ListOffsetsRequestData.class, offsets::listOffsets);
        handlers.add(
                ApiKeys.OFFSET_FOR_LEADER_EPOCH,
                2,
                4,
                OffsetForLeaderEpochRequestData.class,
                offsets::offsetForLeaderEpoch);
    }
}
