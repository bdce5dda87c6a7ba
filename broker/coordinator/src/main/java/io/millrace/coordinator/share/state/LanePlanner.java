package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.Lane.Chunk;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The rescans of one group, which read the first messages of the lanes whose read-ahead is low. A partition has at most
 * one in flight, for any number of lanes. A rescan names its offsets, so no expression can make it skip or repeat a
 * message.
 */
final class LanePlanner {
    /** Each lane may need its own read, so a rescan rather takes this many messages from fewer lanes. */
    private static final int PORTION_MIN = 32;

    private static final long PAUSE_MILLIS = 1_000;

    /** How long strict priority waits for a rescan. An unavailable partition must not stop the others. */
    private static final long STRICT_WAIT_MILLIS = 2_000;

    private record Entry(long offset, Chunk chunk) {}

    private record Rescan(List<Entry> entries, long startMillis) {}

    private final ShareGroupState state;
    private final ShareContext context;
    private final Map<PartitionKey, Rescan> inFlight = new TreeMap<>();

    LanePlanner(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /** Returns the rescan that a partition needs now, which the caller must start. */
    Optional<ShareEffect.Scan> plan(PartitionKey partition, MemoryBudget budget, boolean unattended) {
        Collection<Lane> all = state.lanes.of(partition);
        if (inFlight.containsKey(partition) || all.stream().noneMatch(lane -> isBelow(1, lane, budget))) {
            return Optional.empty();
        }
        // Lanes that will soon be low join, because their messages are often in the same batches.
        List<Lane> lanes = all.stream()
                .filter(lane -> isBelow(1.5, lane, budget))
                .sorted(Comparator.comparingLong(lane -> lane.lastRescan))
                .toList();
        lanes = lanes.get(0).missed ? lanes.subList(0, 1) : lanes;
        int countMax = Math.min(ScanPlanner.RECORDS_MAX, budget.capacity());
        int targets = lanes.stream().mapToInt(lane -> budget.target(lane.id)).sum();
        List<Entry> entries = new ArrayList<>();
        boolean classifies = false;
        for (int i = 0; i < lanes.size() && entries.size() < countMax; i++) {
            Lane lane = lanes.get(i);
            Chunk head = lane.head();
            int portion = Math.max(PORTION_MIN, countMax * budget.target(lane.id) / targets);
            int wanted = 2 * budget.target(lane.id) - budget.trackedAhead(partition, lane.id);
            head.offsets
                    .lowest(Math.min(Math.min(wanted, portion), countMax - entries.size()))
                    .forEach(offset -> entries.add(new Entry(offset, head)));
            classifies |= lane.id.kind() != Kind.FLOW;
        }
        // The entries stay grouped by lane, which gives each flow adjacent sequences.
        List<Long> offsets = entries.stream().map(Entry::offset).sorted().toList();
        inFlight.put(partition, new Rescan(entries, context.nowMillis));
        return Optional.of(new ShareEffect.Scan(
                state.name,
                ++context.lastEffectId,
                partition,
                offsets.get(0),
                /* redrivenTopicId= */ 0,
                /* filter= */ "",
                entries.size(),
                /* waitMillis= */ 0,
                state.consumer(),
                unattended,
                state.settings.readCommitted(),
                /* sinceMillis= */ 0,
                classifies ? state.settings.classification() : Classification.NONE,
                offsets));
    }

    private boolean isBelow(double targets, Lane lane, MemoryBudget budget) {
        return lane.pausedUntilMillis <= context.nowMillis
                && !lane.isDelayed(context.nowMillis)
                && !hasSurplusRetries(lane, budget)
                && budget.trackedAhead(lane.partition, lane.id) < targets * budget.target(lane.id);
    }

    /**
     * Isolated retries leave one by one, so they would fill the memory. With flows, the budget limits each flow
     * instead.
     */
    private boolean hasSurplusRetries(Lane lane, MemoryBudget budget) {
        return !state.settings.classifies()
                && state.index().flows.isolatedCount() >= budget.readAhead
                && state.settings.isIsolated(lane.head().header.getDelivery(), 1);
    }

    void cancel(PartitionKey partition) {
        inFlight.remove(partition);
    }

    void onScanned(ShareEffect.Scan scan, ShareResult.Scanned result) {
        Rescan rescan = inFlight.remove(scan.partition());
        if (rescan == null || scan.readCommitted() != state.settings.readCommitted()) {
            return;
        }
        Map<Long, StoredShareMessage> found = new HashMap<>();
        result.messages().forEach(message -> found.put(message.getOffset(), message));
        MessageIntake intake = new MessageIntake(state, context);
        Map<Chunk, StoredLanes.Trim.Builder> trims = new LinkedHashMap<>();
        Set<Chunk> stopped = new HashSet<>();
        int lost = 0;
        for (Entry entry : rescan.entries()) {
            Chunk chunk = entry.chunk();
            // During the rescan, a reset or retention may have removed the offset.
            if (chunk.offsets.count() == 0 || entry.offset() < chunk.offsets.first() || stopped.contains(chunk)) {
                continue;
            }
            StoredShareMessage message = found.get(entry.offset());
            boolean wasRead = entry.offset() < result.nextOffset();
            if (wasRead && (message == null || intake.add(message, chunk))) {
                lost += message == null ? 1 : 0;
                var trim = trims.computeIfAbsent(chunk, LanePlanner::newTrim).setFirstOffset(entry.offset() + 1);
                if (message != null && message.getTimestampMillis() >= 0) {
                    trim.setTimestampMillis(message.getTimestampMillis());
                }
                chunk.lane.lastRescan = scan.id();
                chunk.lane.missed = false;
            } else {
                stopped.add(chunk);
                chunk.lane.missed = !trims.containsKey(chunk);
                // The next lane is full, or the record is not stable yet. Another rescan would end in the same way.
                if (wasRead ? !intake.isFull() : entry.offset() == scan.offset()) {
                    chunk.lane.pausedUntilMillis = context.nowMillis + PAUSE_MILLIS;
                }
            }
        }
        intake.finish();
        write(scan.partition(), trims.values(), lost);
    }

    /** Removes what retention has overtaken. It trims only from the front of a lane, as the fingerprints require. */
    void dropBelow(PartitionKey partition, long logStartOffset) {
        List<StoredLanes.Trim.Builder> trims = new ArrayList<>();
        long lost = 0;
        for (Lane lane : state.lanes.of(partition)) {
            for (Chunk chunk : lane.chunks.values()) {
                if (chunk.offsets.first() < logStartOffset && trims.size() < ScanPlanner.RECORDS_MAX) {
                    lost += chunk.offsets.between(0, logStartOffset).count();
                    trims.add(newTrim(chunk).setFirstOffset(logStartOffset));
                }
                if (chunk.offsets.end() > logStartOffset) {
                    break;
                }
            }
        }
        write(partition, trims, lost);
    }

    private static StoredLanes.Trim.Builder newTrim(Chunk chunk) {
        return StoredLanes.Trim.newBuilder().setId(chunk.id()).setTimestampMillis(chunk.timestampMillis);
    }

    private void write(PartitionKey partition, Collection<StoredLanes.Trim.Builder> trims, long lost) {
        if (!trims.isEmpty()) {
            StoredLanes.Builder record = StoredLanes.newBuilder();
            trims.forEach(record::addTrims);
            state.write(ShareGroupState.newRecord().setLanes(record));
        }
        if (lost > 0) {
            state.countFinished(partition, ShareEffect.Outcome.LOST, lost);
        }
    }

    /** Returns the highest level whose next messages in these topics are being read, or 0. */
    int awaitedLevel(Set<Long> topicIds) {
        MemoryBudget budget = new MemoryBudget(state, context);
        return inFlight.entrySet().stream()
                .filter(it -> topicIds.contains(it.getKey().topicId())
                        && context.nowMillis < it.getValue().startMillis() + STRICT_WAIT_MILLIS)
                .flatMap(it -> state.lanes.of(it.getKey()).stream())
                .filter(lane -> lane.id.level() > 0 && isBelow(2, lane, budget))
                .mapToInt(lane -> lane.id.level())
                .max()
                .orElse(0);
    }
}
