package io.millrace.coordinator.share.state;

import io.millrace.protocol.PartitionKey;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The tracked messages of a group by flow, which is a level and a fairness key. It is a part of {@link MessageIndex},
 * and holds the counters of {@link FairScheduler}. Not stored: after a failover, all flows start even.
 */
final class FlowIndex {
    /** The heap of a stock with its flow and key, in tracked messages. */
    private static final int STOCK_COST = 3;

    /** A fairness key with tracked messages. */
    static final class Key {
        final @Nullable Flow[] flows = new Flow[Classification.LEVELS];
        int tracked;
        int leases;
        int lastAttempts;
    }

    static final class Level {
        /** The flows that have a deliverable message and may lease it, least served first. */
        final NavigableSet<Flow> ready = new TreeSet<>();

        /** The highest virtual time at which a flow was served. */
        long virtualTime;

        /** The deliveries that the level has earned while higher levels were served. */
        double credit;

        int deliverable;
        int stocks;
    }

    static final class Flow implements Comparable<Flow> {
        final Key key;
        final int level;
        final long id;
        final Map<PartitionKey, Stock> stocks = new TreeMap<>();

        /** Rises by one with each delivery. It must not change while the flow is in {@link Level#ready}. */
        long virtualTime;

        int tracked;
        int deliverable;
        boolean isReady;

        Flow(Key key, int level, long id, long virtualTime) {
            this.key = key;
            this.level = level;
            this.id = id;
            this.virtualTime = virtualTime;
        }

        @Override
        public int compareTo(Flow other) {
            return virtualTime == other.virtualTime
                    ? Long.compare(id, other.id)
                    : Long.compare(virtualTime, other.virtualTime);
        }
    }

    /** The tracked messages of one flow in one partition. */
    static final class Stock {
        final Flow flow;
        final PartitionKey partition;
        final MessageMap deliverable = new MessageMap();

        /** Common to the stocks of the partition. */
        final int[] deliverableByLevel;

        int tracked;

        /** The virtual time of the flow up to which this partition has had its part of the flow's share. */
        long virtualTime;

        Stock(Flow flow, PartitionKey partition, int[] deliverableByLevel) {
            this.virtualTime = flow.virtualTime;
            this.flow = flow;
            this.partition = partition;
            this.deliverableByLevel = deliverableByLevel;
        }
    }

    final List<Level> levels =
            Stream.generate(Level::new).limit(Classification.LEVELS).toList();

    private final Map<String, Key> keys = new HashMap<>();
    private final Map<PartitionKey, int[]> deliverableByLevel = new TreeMap<>();
    private final Map<PartitionKey, Map<Key, NavigableSet<TrackedMessage>>> lastAttempts = new TreeMap<>();
    private final int leasesMax;
    private int stockCount;
    private int levelCount;
    private long lastFlowId;

    FlowIndex(ShareSettings settings) {
        this.leasesMax = settings.keyLeasesMax() == 0 ? Integer.MAX_VALUE : settings.keyLeasesMax();
    }

    void add(TrackedMessage message) {
        Key key = keys.computeIfAbsent(message.stored.getFairnessKey(), absent -> new Key());
        int level = message.stored.getLevel();
        Flow flow = key.flows[level];
        if (flow == null) {
            // Without the step, a stream of new keys would stop the virtual time, and starve the existing keys.
            flow = new Flow(key, level, ++lastFlowId, levels.get(level).virtualTime + 1);
            key.flows[level] = flow;
        }
        PartitionKey partition = message.partition();
        Stock stock = flow.stocks.get(partition);
        if (stock == null) {
            stock = new Stock(
                    flow,
                    partition,
                    deliverableByLevel.computeIfAbsent(partition, absent -> new int[Classification.LEVELS]));
            flow.stocks.put(partition, stock);
            stockCount++;
            levelCount += levels.get(level).stocks++ == 0 ? 1 : 0;
        }
        message.stock = stock;
        stock.tracked++;
        flow.tracked++;
        key.tracked++;
    }

    /** Removes a message that is neither deliverable nor leased. */
    void remove(TrackedMessage message) {
        Stock stock = stockOf(message);
        Flow flow = stock.flow;
        if (--stock.tracked == 0) {
            flow.stocks.remove(stock.partition);
            stockCount--;
            levelCount -= --levels.get(flow.level).stocks == 0 ? 1 : 0;
        }
        if (--flow.tracked == 0) {
            flow.key.flows[flow.level] = null;
        }
        if (--flow.key.tracked == 0) {
            keys.remove(message.stored.getFairnessKey());
        }
    }

    /** Idempotent, like {@link #setLastAttempt}. */
    void setDeliverable(TrackedMessage message, boolean deliverable) {
        Stock stock = stockOf(message);
        int before = stock.deliverable.size();
        if (deliverable) {
            stock.deliverable.put(message.sequence(), message);
        } else {
            stock.deliverable.delete(message.sequence());
        }
        int change = stock.deliverable.size() - before;
        if (change != 0) {
            stock.flow.deliverable += change;
            stock.deliverableByLevel[stock.flow.level] += change;
            levels.get(stock.flow.level).deliverable += change;
            refresh(stock.flow);
        }
    }

    void setLastAttempt(TrackedMessage message, boolean waiting) {
        Key key = stockOf(message).flow.key;
        var byKey = lastAttempts.computeIfAbsent(message.partition(), absent -> new LinkedHashMap<>());
        NavigableSet<TrackedMessage> messages = byKey.computeIfAbsent(key, absent -> new TreeSet<>());
        if (waiting ? messages.add(message) : messages.remove(message)) {
            key.lastAttempts += waiting ? 1 : -1;
            refresh(key);
        }
        if (messages.isEmpty()) {
            byKey.remove(key);
        }
    }

    /** Returns the oldest last attempt of a partition whose key may have another lease. */
    Optional<TrackedMessage> lastAttempt(PartitionKey partition) {
        return lastAttempts.getOrDefault(partition, Map.of()).entrySet().stream()
                .filter(entry -> entry.getKey().leases < leasesMax)
                .map(entry -> entry.getValue().first())
                .min(Comparator.naturalOrder());
    }

    void countLease(TrackedMessage message, int change) {
        if (leasesMax != Integer.MAX_VALUE) {
            Key key = stockOf(message).flow.key;
            key.leases += change;
            refresh(key);
        }
    }

    void setVirtualTime(Flow flow, long virtualTime) {
        levels.get(flow.level).ready.remove(flow);
        flow.isReady = false;
        flow.virtualTime = virtualTime;
        refresh(flow);
    }

    private void refresh(Key key) {
        for (Flow flow : key.flows) {
            if (flow != null) {
                refresh(flow);
            }
        }
    }

    /**
     * A key keeps one lease free for its last attempts, which otherwise could wait for its whole backlog. That is never
     * its only lease, because no member may be fit for a last attempt.
     */
    private void refresh(Flow flow) {
        int kept = flow.key.lastAttempts > 0 && leasesMax > 1 ? 1 : 0;
        boolean isReady = flow.deliverable > 0 && flow.key.leases + kept < leasesMax;
        if (isReady && !flow.isReady) {
            levels.get(flow.level).ready.add(flow);
        } else if (!isReady && flow.isReady) {
            levels.get(flow.level).ready.remove(flow);
        }
        flow.isReady = isReady;
    }

    private static Stock stockOf(TrackedMessage message) {
        return Objects.requireNonNull(message.stock);
    }

    @Nullable Flow flow(int level, String fairnessKey) {
        Key key = keys.get(fairnessKey);
        return key == null ? null : key.flows[level];
    }

    int deliverableCount(PartitionKey partition, int level) {
        int[] counts = deliverableByLevel.get(partition);
        return counts == null ? 0 : counts[level];
    }

    /** Returns the number of levels with tracked messages. */
    int levelCount() {
        return levelCount;
    }

    /** Returns the number of tracked messages that take about as much heap. */
    int cost() {
        return STOCK_COST * stockCount;
    }
}
