package io.millrace.controller.balance;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BinaryOperator;

/**
 * The inputs of a balancing decision, apart from the history.
 *
 * @param alive the reachable brokers
 * @param draining the brokers that should lead no partitions
 * @param reports the latest report of each broker
 */
public record BalancerInput(
        ClusterMetadata metadata,
        NavigableSet<Integer> alive,
        Set<Integer> draining,
        NavigableMap<Integer, LoadReport> reports,
        long nowMillis) {
    public BalancerInput {
        alive = Collections.unmodifiableNavigableSet(new TreeSet<>(alive));
        draining = Set.copyOf(draining);
        reports = Collections.unmodifiableNavigableMap(new TreeMap<>(reports));
    }

    /** Returns each partition's leader and load. Of two claims, a reachable broker's wins, and then the newer one. */
    public Map<PartitionKey, LeaderReport> leaders() {
        Map<PartitionKey, LeaderReport> leaders = new HashMap<>();
        BinaryOperator<LeaderReport> moreCredible =
                BinaryOperator.maxBy(Comparator.comparing((LeaderReport it) -> alive.contains(it.broker()))
                        .thenComparingLong(LeaderReport::receivedMillis));
        for (LoadReport report : reports.values()) {
            for (TopicLoad topic : report.load().topics()) {
                for (PartitionLoad load : topic.partitions()) {
                    leaders.merge(
                            new PartitionKey(topic.topicId(), load.partition()),
                            new LeaderReport(report.load().brokerId(), load, report.receivedMillis()),
                            moreCredible);
                }
            }
        }
        return leaders;
    }

    /** Returns the brokers that give up their leaderships because their disks are full. */
    public NavigableSet<Integer> brokersWithFullDisk() {
        NavigableSet<Integer> full = new TreeSet<>();
        reports.forEach((broker, report) -> {
            if (report.load().diskFull()) {
                full.add(broker);
            }
        });
        return full;
    }

    /** Returns the leaders, ignoring the stale reports of unreachable brokers. */
    Map<PartitionKey, LeaderReport> reachableLeaders() {
        Map<PartitionKey, LeaderReport> leaders = leaders();
        leaders.values().removeIf(leader -> !alive.contains(leader.broker()));
        return leaders;
    }

    /** Returns the number of partitions that no reachable broker reports leading. */
    public int offlinePartitions() {
        Map<PartitionKey, LeaderReport> leaders = reachableLeaders();
        int without = 0;
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                without += leaders.containsKey(new PartitionKey(topic.id(), partition)) ? 0 : 1;
            }
        }
        return without;
    }

    /** Returns the number of partitions that have a lagging or unreachable replica, or no leader. */
    public int underReplicated() {
        return offlinePartitions()
                + (int) reachableLeaders().values().stream()
                        .filter(leaders -> leaders.load().laggingReplicas() > 0)
                        .count();
    }

    public record LeaderReport(int broker, PartitionLoad load, long receivedMillis) {}
}
