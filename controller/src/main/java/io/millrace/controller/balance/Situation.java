package io.millrace.controller.balance;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The inputs of a balancing decision, apart from the history.
 *
 * @param alive the reachable brokers
 * @param draining the brokers that should lead no partitions
 * @param reports the latest report of each broker
 */
public record Situation(
        ClusterMetadata metadata,
        NavigableSet<Integer> alive,
        Set<Integer> draining,
        NavigableMap<Integer, LoadReport> reports,
        long nowMillis) {
    public Situation {
        alive = Collections.unmodifiableNavigableSet(new TreeSet<>(alive));
        draining = Set.copyOf(draining);
        reports = Collections.unmodifiableNavigableMap(new TreeMap<>(reports));
    }

    /** Returns each partition's leader and load. If two brokers report the same partition, the newer report wins. */
    public Map<PartitionId, Led> led() {
        Map<PartitionId, Led> led = new HashMap<>();
        for (LoadReport report : reports.values()) {
            for (TopicLoad topic : report.load().topics()) {
                for (PartitionLoad load : topic.led()) {
                    led.merge(
                            new PartitionId(topic.topicId(), load.partition()),
                            new Led(report.load().brokerId(), load, report.receivedMillis()),
                            (one, other) -> other.saidMillis() > one.saidMillis() ? other : one);
                }
            }
        }
        return led;
    }

    /** Returns the brokers that give up their leaderships because their disks are full. */
    public NavigableSet<Integer> withFullDisk() {
        NavigableSet<Integer> full = new TreeSet<>();
        reports.forEach((broker, report) -> {
            if (report.load().diskFull()) {
                full.add(broker);
            }
        });
        return full;
    }

    /** Returns the leaders, ignoring the stale reports of unreachable brokers. */
    private Map<PartitionId, Led> ledNow() {
        Map<PartitionId, Led> led = led();
        led.values().removeIf(leader -> !alive.contains(leader.broker()));
        return led;
    }

    /** Returns the number of partitions that no reachable broker reports leading. */
    public int offlinePartitions() {
        Map<PartitionId, Led> led = ledNow();
        int without = 0;
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                without += led.containsKey(new PartitionId(topic.id(), partition)) ? 0 : 1;
            }
        }
        return without;
    }

    /** Returns the number of partitions that have a lagging or unreachable replica, or no leader. */
    public int underReplicated() {
        return offlinePartitions()
                + (int) ledNow().values().stream()
                        .filter(led -> led.load().behind() > 0)
                        .count();
    }

    public record Led(int broker, PartitionLoad load, long saidMillis) {}
}
