package io.millrace.coordinator.group;

import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.GroupPartition;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * A cache of the lag of the groups that this broker coordinates. A caller immediately gets the latest result, and
 * starts an asynchronous refresh if that result is stale. Leaders are therefore not queried while there are no
 * callers, and callers never wait for them. Thread-safe.
 *
 * <p>A refresh describes the groups one by one, and queries the log end offset of each partition only once.
 */
public final class GroupLagCache {
    private static final long REFRESH_INTERVAL_MILLIS = 5_000;
    private static final long TIMEOUT_MILLIS = 5_000;

    /** A group and one of its topics. */
    public record GroupTopic(String group, String topic) implements Comparable<GroupTopic> {
        private static final Comparator<GroupTopic> ORDER =
                Comparator.comparing(GroupTopic::group).thenComparing(GroupTopic::topic);

        @Override
        public int compareTo(GroupTopic other) {
            return ORDER.compare(this, other);
        }
    }

    /** The data source for one refresh. Its calls may fail. */
    interface Source {
        /** Returns the groups that this broker coordinates. */
        CompletionStage<List<String>> groups();

        CompletionStage<List<GroupPartition>> partitions(String group);
    }

    private final Supplier<Source> sources;
    private final LongSupplier clockMillis;
    private volatile SortedMap<GroupTopic, Long> lags = Collections.emptySortedMap();
    private boolean refreshing;
    private long nextRefreshMillis = Long.MIN_VALUE;

    /**
     * Creates a cache.
     *
     * @param clockMillis a monotonic clock
     */
    GroupLagCache(Supplier<Source> sources, LongSupplier clockMillis) {
        this.sources = sources;
        this.clockMillis = clockMillis;
    }

    /**
     * Creates the cache for a broker.
     *
     * @param isLedHere tests whether this broker leads a partition
     */
    public static GroupLagCache of(
            GroupCoordinatorClient groups, Predicate<PartitionKey> isLedHere, LongSupplier clockMillis) {
        return new GroupLagCache(() -> new BrokerSource(groups, isLedHere, new ConcurrentHashMap<>()), clockMillis);
    }

    private record BrokerSource(
            GroupCoordinatorClient all,
            Predicate<PartitionKey> isLedHere,
            Map<PartitionKey, CompletionStage<Optional<GroupCoordinatorClient.OffsetRange>>> ranges)
            implements Source {
        @Override
        public CompletionStage<List<String>> groups() {
            return all.list(isLedHere, TIMEOUT_MILLIS)
                    .thenApply(groups -> groups.stream()
                            .map(group -> group.getSummary().getGroup())
                            .toList());
        }

        @Override
        public CompletionStage<List<GroupPartition>> partitions(String group) {
            return all.describe(group, TIMEOUT_MILLIS, TIMEOUT_MILLIS, ranges)
                    .thenApply(GroupCoordinatorClient.Description::partitions);
        }
    }

    /**
     * Returns the lag in records from the latest refresh. A topic is omitted if the log end offset of one of its
     * committed partitions is unknown. Partitions without a committed offset count as zero.
     */
    public SortedMap<GroupTopic, Long> latest() {
        if (tryStartRefresh()) {
            refresh();
        }
        return lags;
    }

    /** Like {@link #latest}, but starts no refresh. */
    public SortedMap<GroupTopic, Long> cached() {
        return lags;
    }

    private synchronized boolean tryStartRefresh() {
        boolean due = !refreshing && clockMillis.getAsLong() >= nextRefreshMillis;
        refreshing |= due;
        return due;
    }

    private synchronized void finishRefresh() {
        refreshing = false;
        nextRefreshMillis = clockMillis.getAsLong() + REFRESH_INTERVAL_MILLIS;
    }

    private void refresh() {
        TreeMap<GroupTopic, Long> found = new TreeMap<>();
        Source source = sources.get();
        var _ = CompletableFuture.completedStage(found)
                .thenCompose(ignored -> source.groups())
                .thenCompose(groups -> addAll(source, groups, found))
                .whenComplete((done, thrown) -> {
                    if (thrown == null) {
                        lags = Collections.unmodifiableSortedMap(found);
                    }
                    finishRefresh();
                });
    }

    private static CompletionStage<Void> addAll(Source source, List<String> groups, Map<GroupTopic, Long> found) {
        CompletionStage<Void> all = CompletableFuture.completedStage(null);
        for (String group : groups) {
            all = all.thenCompose(before -> source.partitions(group).handle((partitions, thrown) -> {
                if (thrown == null) {
                    add(group, partitions, found);
                }
                return null; // the group may have been deleted meanwhile
            }));
        }
        return all;
    }

    private static void add(String group, List<GroupPartition> partitions, Map<GroupTopic, Long> found) {
        for (GroupPartition partition : partitions) {
            if (partition.hasLag()) {
                // Each description has its own copies of the topics' names, for which no capacity is charged.
                found.merge(new GroupTopic(group, partition.getTopic().intern()), partition.getLag(), Long::sum);
            }
        }
        partitions.stream()
                .filter(partition -> partition.hasCommittedOffset() && !partition.hasLag())
                .forEach(unknown -> found.remove(new GroupTopic(group, unknown.getTopic())));
    }
}
