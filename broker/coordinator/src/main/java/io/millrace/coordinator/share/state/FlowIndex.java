package io.millrace.coordinator.share.state;

import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.protocol.PartitionKey;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The tracked messages of a group by flow, which is a level and a fairness key. A group without these settings has one
 * flow. The index is a part of {@link MessageIndex}, and holds the counters of {@code FairScheduler}. It is not stored,
 * so after a failover all flows count as equally served. All counts are in messages.
 *
 * <p>A message that can be leased is <i>deliverable</i> if it comes from a scan, and a <i>retry</i> if it has returned
 * from a lease. Only the deliverable messages are the read-ahead, so retries cannot keep the group from scanning.
 */
public final class FlowIndex {
    /** The heap of a {@link ReadAhead}, in tracked messages. */
    public static final int READ_AHEAD_COST = 1;

    /** The heap of a {@link Flow} and its key, in tracked messages. */
    public static final int FLOW_COST = 2;

    /** A fairness key with tracked messages. */
    public static final class Key {
        public final String name;
        final @Nullable Flow[] flows = new Flow[Classification.LEVELS];
        int tracked;
        int leased;
        int isolated;

        Key(String name) {
            this.name = name;
        }
    }

    public static final class Level {
        /** The flows that have a deliverable message or a retry and may lease it, least served first. */
        public final NavigableSet<Flow> ready = new TreeSet<>();
        /** The same for the retries that must be delivered alone. */
        public final NavigableSet<Flow> readyToIsolate = new TreeSet<>();
        /** The highest virtual time at which a flow was served. */
        long virtualTime;
        /**
         * The deliveries that the level has earned while higher levels were served. It can be negative, because an
         * isolated retry needs a credit of only 1, but is charged as a whole request.
         */
        double credit;

        int deliverable;
        int retries;
        int flows;

        public long virtualTime() {
            return virtualTime;
        }

        public void setVirtualTime(long virtualTime) {
            this.virtualTime = virtualTime;
        }

        public double credit() {
            return credit;
        }

        public void setCredit(double credit) {
            this.credit = credit;
        }

        public int deliverable() {
            return deliverable;
        }

        /** Returns whether the level has a deliverable message or a retry. */
        public boolean hasMessages() {
            return deliverable + retries > 0 || !readyToIsolate.isEmpty();
        }

        public int flows() {
            return flows;
        }
    }

    public static final class Flow implements Comparable<Flow> {
        public final Key key;
        public final int level;
        final long id;
        public final Map<PartitionKey, ReadAhead> partitions = new TreeMap<>();
        /** The partitions with deliverable messages, by the sequence of the oldest. */
        public final NavigableMap<Long, DeliveryQueue> oldestFirst = new TreeMap<>();

        /** The partitions with retries, starting with the one whose retry has waited longest. */
        public final NavigableMap<Long, DeliveryQueue> retries = new TreeMap<>();
        /** The retries that must be delivered alone. They do not count as deliverable. */
        public final Map<PartitionKey, NavigableSet<MessageRange>> isolated = new TreeMap<>();
        /** Rises by one with each delivery. It must not change while the flow is in a set of its level. */
        long virtualTime;

        int tracked;
        int deliverable;
        int leased;
        boolean isReady;
        boolean isReadyToIsolate;

        Flow(Key key, int level, long id, long virtualTime) {
            this.key = key;
            this.level = level;
            this.id = id;
            this.virtualTime = virtualTime;
        }

        public long virtualTime() {
            return virtualTime;
        }

        public int deliverable() {
            return deliverable;
        }

        private boolean hasMessages() {
            return deliverable > 0 || !retries.isEmpty();
        }

        public boolean isReady() {
            return isReady;
        }

        /**
         * Returns how many messages wait for a retry, for their record key, or to become dead letters.
         */
        public int waiting() {
            return tracked - deliverable - leased;
        }

        @Override
        public int compareTo(Flow other) {
            return virtualTime == other.virtualTime
                    ? Long.compare(id, other.id)
                    : Long.compare(virtualTime, other.virtualTime);
        }
    }

    /**
     * All tracked messages of one flow in one partition, whatever their status is. The deliverable ones are this
     * partition's part of the flow's read-ahead.
     */
    public static final class ReadAhead {
        public final Flow flow;
        public final PartitionKey partition;
        private final DeliveryQueue deliverable;

        /** Null until the first retry, because a group can have many flows. */
        private @Nullable DeliveryQueue retries;
        /** The number of deliverable messages in each level of the partition. All its flows share this array. */
        private final int[] deliverableByLevel;

        int tracked;
        int deliverableCount;
        /** The virtual time of the flow up to which this partition has had its part of the flow's share. */
        long virtualTime;

        ReadAhead(Flow flow, PartitionKey partition, int[] deliverableByLevel) {
            this.virtualTime = flow.virtualTime;
            this.flow = flow;
            this.partition = partition;
            this.deliverableByLevel = deliverableByLevel;
            this.deliverable = new DeliveryQueue(this, flow.oldestFirst);
        }

        private DeliveryQueue queueOf(MessageRange range) {
            if (!range.isRetry()) {
                return deliverable;
            }
            retries = retries == null ? new DeliveryQueue(this, flow.retries) : retries;
            return retries;
        }

        public int deliverableCount() {
            return deliverableCount;
        }

        public long virtualTime() {
            return virtualTime;
        }

        public void setVirtualTime(long virtualTime) {
            this.virtualTime = virtualTime;
        }
    }

    public final List<Level> levels =
            Stream.generate(Level::new).limit(Classification.LEVELS).toList();

    /** Whether the latest delivery was an isolated retry. */
    boolean hasJustIsolated;

    private final Map<String, Key> keys = new HashMap<>();
    private final Map<PartitionKey, int[]> deliverableByLevel = new HashMap<>();
    private final boolean classifies;
    private final int leasesMax;
    private int deliverableCount;
    private int retryCount;
    private int isolatedCount;
    private int readAheadCount;
    private int flowCount;
    private int levelCount;
    private long lastFlowId;

    FlowIndex(ShareSettings settings) {
        this.classifies = settings.classifies();
        this.leasesMax = settings.keyLeasesMax() == 0 ? Integer.MAX_VALUE : settings.keyLeasesMax();
    }

    public boolean hasJustIsolated() {
        return hasJustIsolated;
    }

    public void setHasJustIsolated(boolean hasJustIsolated) {
        this.hasJustIsolated = hasJustIsolated;
    }

    void add(MessageRange range) {
        Key key = keys.computeIfAbsent(classifies ? range.stored.getFairnessKey() : "", Key::new);
        int level = classifies ? range.stored.getLevel() : 0;
        Flow flow = key.flows[level];
        if (flow == null) {
            // A new flow starts one step after the level's virtual time. If it started at that time, a stream of new
            // keys would always be the least served, and the existing keys would starve.
            flow = new Flow(key, level, ++lastFlowId, levels.get(level).virtualTime + 1);
            key.flows[level] = flow;
            flowCount++;
            levelCount += levels.get(level).flows++ == 0 ? 1 : 0;
        }
        PartitionKey partition = range.partition();
        ReadAhead readAhead = flow.partitions.get(partition);
        if (readAhead == null) {
            readAhead = new ReadAhead(
                    flow,
                    partition,
                    deliverableByLevel.computeIfAbsent(partition, absent -> new int[Classification.LEVELS]));
            flow.partitions.put(partition, readAhead);
            readAheadCount++;
        }
        range.readAhead = readAhead;
        countTracked(readAhead, range.size());
    }

    /** Removes a range that is neither deliverable nor leased. */
    void remove(MessageRange range) {
        ReadAhead readAhead = readAheadOf(range);
        Flow flow = readAhead.flow;
        countTracked(readAhead, -range.size());
        if (readAhead.tracked == 0) {
            flow.partitions.remove(readAhead.partition);
            readAheadCount--;
        }
        if (flow.tracked == 0) {
            flow.key.flows[flow.level] = null;
            flowCount--;
            levelCount -= --levels.get(flow.level).flows == 0 ? 1 : 0;
        }
        if (flow.key.tracked == 0) {
            keys.remove(flow.key.name);
        }
    }

    private static void countTracked(ReadAhead readAhead, int change) {
        readAhead.tracked += change;
        readAhead.flow.tracked += change;
        readAhead.flow.key.tracked += change;
    }

    /** Adds a range to its {@link DeliveryQueue}, or removes it. Idempotent, like {@link #setIsolated}. */
    public void setQueued(MessageRange range, boolean isQueued) {
        ReadAhead readAhead = readAheadOf(range);
        if (!readAhead.queueOf(range).set(range, isQueued)) {
            return;
        }
        Flow flow = readAhead.flow;
        int change = isQueued ? range.size() : -range.size();
        if (range.isRetry()) {
            levels.get(flow.level).retries += change;
            retryCount += change;
        } else {
            readAhead.deliverableCount += change;
            readAhead.deliverableByLevel[flow.level] += change;
            flow.deliverable += change;
            levels.get(flow.level).deliverable += change;
            deliverableCount += change;
        }
        refresh(flow);
    }

    void setIsolated(MessageRange range, boolean isWaiting) {
        Flow flow = readAheadOf(range).flow;
        NavigableSet<MessageRange> ranges =
                flow.isolated.computeIfAbsent(range.partition(), absent -> new TreeSet<>(MessageRange.BY_PLACE));
        if (isWaiting ? ranges.add(range) : ranges.remove(range)) {
            int change = isWaiting ? range.size() : -range.size();
            flow.key.isolated += change;
            isolatedCount += change;
        }
        if (ranges.isEmpty()) {
            flow.isolated.remove(range.partition());
        }
        refresh(flow.key);
    }

    /** @param sign 1 for a new lease, and -1 for its end */
    public void countLease(MessageRange range, int sign) {
        Flow flow = readAheadOf(range).flow;
        flow.leased += sign * range.size();
        flow.key.leased += sign * range.size();
        if (leasesMax != Integer.MAX_VALUE) {
            refresh(flow.key);
        }
    }

    /**
     * Returns how many more deliverable messages a flow may lease under {@code fairness.max.leases}.
     *
     * <p>While the flow's key has isolated retries, one lease is reserved for them. Otherwise, the key's backlog could
     * always hold all leases, and the retries would wait for its end. With a limit of 1, nothing is reserved: an
     * isolated retry needs an idle consumer, and while there is none, the key would get no delivery at all.
     */
    public int freeLeases(Flow flow) {
        return leasesMax - flow.key.leased - (flow.key.isolated > 0 && leasesMax > 1 ? 1 : 0);
    }

    /**
     * Advances the virtual time of a flow that had nothing to deliver while its messages waited for their retries.
     * Otherwise, the flow would look underserved, and its retries would go before all other flows.
     */
    void onRetryDue(MessageRange range) {
        Flow flow = readAheadOf(range).flow;
        if (!flow.hasMessages() && flow.isolated.isEmpty()) {
            setVirtualTime(flow, Math.max(flow.virtualTime, levels.get(flow.level).virtualTime));
        }
    }

    public void setVirtualTime(Flow flow, long virtualTime) {
        setReady(flow, false, false);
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

    private void refresh(Flow flow) {
        setReady(
                flow,
                flow.hasMessages() && freeLeases(flow) > 0,
                !flow.isolated.isEmpty() && flow.key.leased < leasesMax);
    }

    private void setReady(Flow flow, boolean isReady, boolean isReadyToIsolate) {
        Level level = levels.get(flow.level);
        update(level.ready, flow, flow.isReady, isReady);
        update(level.readyToIsolate, flow, flow.isReadyToIsolate, isReadyToIsolate);
        flow.isReady = isReady;
        flow.isReadyToIsolate = isReadyToIsolate;
    }

    private static void update(Set<Flow> flows, Flow flow, boolean wasMember, boolean isMember) {
        if (isMember && !wasMember) {
            flows.add(flow);
        } else if (wasMember && !isMember) {
            flows.remove(flow);
        }
    }

    public static ReadAhead readAheadOf(MessageRange range) {
        return Objects.requireNonNull(range.readAhead);
    }

    public @Nullable Flow flow(int level, String fairnessKey) {
        Key key = keys.get(fairnessKey);
        return key == null ? null : key.flows[level];
    }

    public Stream<Flow> all() {
        return keys.values().stream().flatMap(key -> Arrays.stream(key.flows)).filter(Objects::nonNull);
    }

    public int deliverableCount() {
        return deliverableCount;
    }

    public int deliverableCount(PartitionKey partition) {
        int[] counts = deliverableByLevel.get(partition);
        int total = 0;
        for (int level = 0; counts != null && level < counts.length; level++) {
            total += counts[level];
        }
        return total;
    }

    public int deliverableCount(PartitionKey partition, int level) {
        int[] counts = deliverableByLevel.get(partition);
        return counts == null ? 0 : counts[level];
    }

    /** Returns the number of retries, without the isolated ones. */
    public int retryCount() {
        return retryCount;
    }

    /** Returns the number of deliverable messages and retries, without the isolated ones. */
    public int queuedCount() {
        return deliverableCount + retryCount;
    }

    public int flowCount() {
        return flowCount;
    }

    public int isolatedCount() {
        return isolatedCount;
    }

    /** Returns the number of levels with tracked messages. */
    public int levelCount() {
        return levelCount;
    }

    /**
     * Returns the heap of the flows. The unit is the heap of one tracked message. A group without priorities or
     * fairness keys has a single flow, which costs nothing here, because the limit on partitions bounds its size.
     */
    int cost() {
        return classifies ? READ_AHEAD_COST * readAheadCount + FLOW_COST * flowCount : 0;
    }
}
