package io.millrace.controller.balance;

import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The load of partitions that a broker leads, including idle ones.
 *
 * @param diskFull whether the broker rejects records because its disk is full, and so gives up its leaderships
 */
public record BrokerLoad(int brokerId, boolean diskFull, List<TopicLoad> topics) {
    public BrokerLoad {
        topics = List.copyOf(topics);
    }

    static BrokerLoad of(int brokerId, boolean diskFull, Map<PartitionKey, PartitionLoad> partitions) {
        Map<Long, List<PartitionLoad>> byTopic = new TreeMap<>();
        partitions.forEach((id, load) ->
                byTopic.computeIfAbsent(id.topicId(), _ -> new ArrayList<>()).add(load));
        List<TopicLoad> topics = new ArrayList<>();
        byTopic.forEach((topic, loads) -> topics.add(new TopicLoad(topic, loads)));
        return new BrokerLoad(brokerId, diskFull, topics);
    }
}
