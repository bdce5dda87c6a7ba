package io.millrace.controller.placement;

import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LoadReport;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;

/** Generates heavily skewed partition weights and computes the resulting broker loads. */
final class RandomWeights {
    private RandomWeights() {}

    /** Returns random weights, or sometimes uniform ones. */
    static ReplicaWeights of(ClusterMetadata metadata, Random random) {
        if (random.nextInt(4) == 0) {
            return ReplicaWeights.UNIFORM;
        }
        List<TopicLoad> topics = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            topics.add(new TopicLoad(
                    topic.id(),
                    IntStream.range(0, topic.partitionCount())
                            .mapToObj(partition -> new PartitionLoad(
                                    partition, logUniform(28, random), 0, logUniform(20, random), 0, 0))
                            .toList()));
        }
        // The reporting broker does not matter here.
        LoadReport report = new LoadReport(new BrokerLoad(1, false, topics), 0);
        return ReplicaWeights.of(new BalancerInput(
                metadata, new TreeSet<>(metadata.brokers().keySet()), Set.of(), new TreeMap<>(Map.of(1, report)), 0));
    }

    private static long logUniform(int power, Random random) {
        return (long) Math.exp(random.nextDouble() * power);
    }

    /** Returns each broker's load relative to its capacity. */
    static Map<Integer, Double> loads(ClusterMetadata metadata, ReplicaWeights weights) {
        Map<Integer, Double> loads = new TreeMap<>();
        metadata.brokers().keySet().forEach(id -> loads.put(id, 0.0));
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int number = 0; number < topic.partitionCount(); number++) {
                double weight = weights.of(new PartitionKey(topic.id(), number));
                topic.replicas(number).forEach(id -> loads.merge(id, weight / capacity(metadata, id), Double::sum));
            }
        }
        return loads;
    }

    static double capacity(ClusterMetadata metadata, int broker) {
        return metadata.broker(broker).orElseThrow().capacity();
    }
}
