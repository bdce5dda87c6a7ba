package io.millrace.coordinator.share.lane;

import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.lane.Lane.Chunk;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.agrona.collections.Int2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The lanes of one group, as a part of its replicated state (docs/design/queues.md#lanes). An offset is in at most one
 * lane, is below its cursor, and is not tracked. With key order, a record key is in at most one lane of each kind.
 */
public final class LaneTable {
    // The costs in the unit of ShareLimits, which is one tracked message.
    private static final int LANE_COST = 1;
    private static final int CHUNK_COST = 2;
    private static final int BYTES_PER_UNIT = 100;
    private static final int FINGERPRINTS_PER_UNIT = 8;

    private static final int COMPACTION_SLOTS_MIN = 64;

    private static final class PartitionLanes {
        final Map<Lane.Id, Lane> lanes = new LinkedHashMap<>();

        /** The newest chunk with each fingerprint. A collision only makes a message wait in another lane. */
        private final Map<Kind, Int2ObjectHashMap<Chunk>> byFingerprint = new EnumMap<>(Kind.class);

        Int2ObjectHashMap<Chunk> holders(Kind kind) {
            return byFingerprint.computeIfAbsent(kind, absent -> new Int2ObjectHashMap<>());
        }
    }

    private final NavigableMap<PartitionKey, PartitionLanes> partitions = new TreeMap<>();
    private final NavigableMap<Long, Chunk> chunks = new TreeMap<>();

    /** Keeps producers from choosing keys that cluster in a hash table. It is odd, so it changes no result. */
    private final int salt = System.identityHashCode(this) | 1;

    private final Map<Integer, Integer> lanesByLevel = new HashMap<>();
    private int laneCount;
    private int fingerprintCount;
    private int sizeBytes;

    /** The additions of one scan. Each applies at once, because the place of the next message depends on it. */
    public final class Appender {
        private final List<Chunk> created = new ArrayList<>();
        private final Map<Chunk, StoredLanes.Append.Builder> appends = new LinkedHashMap<>();
        private final long nowMillis;

        public Appender(long nowMillis) {
            this.nowMillis = nowMillis;
        }

        public void add(PartitionKey partition, Lane.Id id, StoredShareMessage message, boolean keyOrdered) {
            Lane lane = find(partition, id);
            Chunk tail = lane == null ? null : lane.chunks.lastEntry().getValue();
            if (tail == null || !tail.accepts(message)) {
                boolean isKey = id.kind() == Kind.KEY;
                var header = StoredLaneChunk.newBuilder()
                        .setId(lastId() + 1)
                        .setTopicId(partition.topicId())
                        .setPartition(partition.partition())
                        .setKind(id.kind())
                        .setLevel(isKey ? message.getLevel() : id.level())
                        .setFairnessKey(isKey ? message.getFairnessKey() : id.fairnessKey())
                        .setKeyHash(id.keyHash())
                        .setTimestampMillis(message.getTimestampMillis())
                        .setRetryAtMillis(id.retryAtMillis())
                        .setDelayMillis(Math.max(0, id.retryAtMillis() - nowMillis));
                tail = put((message.hasDelivery() ? header.setDelivery(message.getDelivery()) : header).build());
                tail.isOrdered = true;
                created.add(tail);
            }
            var append = appends.computeIfAbsent(
                    tail, chunk -> StoredLanes.Append.newBuilder().setId(chunk.id()));
            addOffset(tail, message.getOffset());
            append.addOffsets(message.getOffset());
            int fingerprint = fingerprintOf(message.getKeyHash());
            if (keyOrdered && id.kind() != Kind.KEY && message.getKeyHash() != 0 && addFingerprint(tail, fingerprint)) {
                append.addKeyFingerprints(fingerprint);
            }
        }

        /** Returns the record whose replay repeats the additions, if there were any. */
        public Optional<StoredLanes.Builder> finish() {
            if (appends.isEmpty()) {
                return Optional.empty();
            }
            StoredLanes.Builder record = StoredLanes.newBuilder();
            for (Chunk chunk : created) {
                record.addChunks(chunk.toStored());
                appends.remove(chunk);
            }
            appends.values().forEach(record::addAppends);
            return Optional.of(record);
        }
    }

    /** Ignores unknown ids, because a truncated log can start after the record that added a chunk. */
    public void apply(StoredLanes record) {
        record.getChunksList().forEach(this::put);
        for (StoredLanes.Append append : record.getAppendsList()) {
            Chunk chunk = chunks.get(append.getId());
            if (chunk != null) {
                append.getOffsetsList().forEach(offset -> addOffset(chunk, offset));
                append.getKeyFingerprintsList().forEach(fingerprint -> addFingerprint(chunk, fingerprint));
            }
        }
        for (StoredLanes.Trim trim : record.getTrimsList()) {
            Chunk chunk = chunks.get(trim.getId());
            if (chunk != null && trim.getFirstOffset() >= chunk.offsets.end()) {
                remove(chunk);
            } else if (chunk != null) {
                sizeBytes -= chunk.sizeBytes();

                chunk.offsets = chunk.offsets.between(trim.getFirstOffset(), Long.MAX_VALUE);
                if (chunk.isOrdered && chunk.fingerprintCount > chunk.offsets.count()) {
                    removeFingerprints(chunk, chunk.fingerprintCount - (int) chunk.offsets.count());
                }
                chunk.timestampMillis = trim.getTimestampMillis();
                chunk.trimmed = true;
                sizeBytes += chunk.sizeBytes();
            }
        }
    }

    private Chunk put(StoredLaneChunk stored) {
        Optional.ofNullable(chunks.get(stored.getId())).ifPresent(this::remove);
        PartitionKey partition = new PartitionKey(stored.getTopicId(), stored.getPartition());
        Lane.Id id = new Lane.Id(
                stored.getKind(),
                stored.getLevel(),
                stored.getFairnessKey(),
                stored.getKeyHash(),
                stored.getRetryAtMillis());
        Lane lane = lanesOf(partition).lanes.computeIfAbsent(id, absent -> new Lane(partition, id));
        if (lane.chunks.isEmpty()) {
            laneCount++;
            lanesByLevel.merge(id.level(), id.kind() == Kind.LEVEL ? 0 : 1, Integer::sum);
        }
        Chunk chunk = new Chunk(lane, stored);
        lane.chunks.put(chunk.id(), chunk);
        chunks.put(chunk.id(), chunk);
        sizeBytes += chunk.sizeBytes();
        stored.getKeyFingerprintsList().forEach(fingerprint -> addFingerprint(chunk, fingerprint));
        return chunk;
    }

    private void addOffset(Chunk chunk, long offset) {
        if (offset >= chunk.offsets.end()) {
            sizeBytes -= chunk.sizeBytes();
            chunk.offsets.add(offset, offset + 1);
            sizeBytes += chunk.sizeBytes();
        }
    }

    /** Returns false if the chunk is unchanged. */
    private boolean addFingerprint(Chunk chunk, int fingerprint) {
        Int2ObjectHashMap<Chunk> holders = lanesOf(chunk.lane.partition).holders(chunk.lane.id.kind());
        Chunk holder = holders.get(salt * fingerprint);
        if (chunk.equals(holder)) {
            return chunk.isOrdered && chunk.moveToEnd(fingerprint);
        } else if (holder == null || holder.id() < chunk.id()) { // a checkpoint repeats older chunks
            holders.put(salt * fingerprint, chunk);
        }
        fingerprintCount += holder == null ? 1 : 0;
        chunk.addFingerprint(fingerprint);
        sizeBytes += Integer.BYTES;
        return true;
    }

    /** Removes the oldest fingerprints of a chunk. */
    private void removeFingerprints(Chunk chunk, int count) {
        Int2ObjectHashMap<Chunk> holders = lanesOf(chunk.lane.partition).holders(chunk.lane.id.kind());
        for (int i = 0; i < count; i++) {
            if (chunk.equals(holders.get(salt * chunk.fingerprints[i]))) {
                holders.remove(salt * chunk.fingerprints[i]);
                fingerprintCount--;
            }
        }
        if (holders.capacity() > Math.max(COMPACTION_SLOTS_MIN, 8 * holders.size())) {
            holders.compact();
        }
        chunk.fingerprints = Arrays.copyOfRange(chunk.fingerprints, count, chunk.fingerprintCount);
        chunk.fingerprintCount -= count;
    }

    private void remove(Chunk chunk) {
        Lane lane = chunk.lane;
        PartitionLanes all = lanesOf(lane.partition);
        sizeBytes -= chunk.sizeBytes();
        removeFingerprints(chunk, chunk.fingerprintCount);
        chunk.offsets = new OffsetRuns();
        chunks.remove(chunk.id());
        lane.chunks.remove(chunk.id());
        if (lane.chunks.isEmpty()) {
            laneCount--;
            lanesByLevel.merge(lane.id.level(), lane.id.kind() == Kind.LEVEL ? 0 : -1, Integer::sum);
            all.lanes.remove(lane.id);
        }
        if (all.lanes.isEmpty()) {
            partitions.remove(lane.partition);
        }
    }

    public void removePartitions(Predicate<PartitionKey> condition) {
        chunks.values().stream()
                .filter(chunk -> condition.test(chunk.lane.partition))
                .toList()
                .forEach(this::remove);
    }

    private PartitionLanes lanesOf(PartitionKey partition) {
        return partitions.computeIfAbsent(partition, absent -> new PartitionLanes());
    }

    private static int fingerprintOf(long keyHash) {
        return (int) (keyHash >>> Integer.SIZE);
    }

    public @Nullable Lane find(PartitionKey partition, Lane.Id id) {
        PartitionLanes all = partitions.get(partition);
        return all == null ? null : all.lanes.get(id);
    }

    /** Returns the lane of one kind that may hold messages with a record key. */
    public @Nullable Lane holding(PartitionKey partition, Kind kind, long keyHash) {
        PartitionLanes all = partitions.get(partition);
        if (all == null || keyHash == 0) {
            return null;
        } else if (kind == Kind.KEY) {
            return all.lanes.get(new Lane.Id(kind, 0, "", keyHash, 0));
        }
        Chunk holder = all.holders(kind).get(salt * fingerprintOf(keyHash));
        return holder == null ? null : holder.lane;
    }

    /** Returns the partitions that have lanes. */
    public Set<PartitionKey> partitions() {
        return partitions.keySet();
    }

    public Collection<Lane> of(PartitionKey partition) {
        PartitionLanes all = partitions.get(partition);
        return all == null ? List.of() : all.lanes.values();
    }

    /** Returns whether a partition has a lane that does not wait for a backoff. */
    public boolean hasReadable(PartitionKey partition, long nowMillis) {
        return of(partition).stream().anyMatch(lane -> !lane.isDelayed(nowMillis));
    }

    public Stream<Chunk> chunksOf(PartitionKey partition) {
        return of(partition).stream().flatMap(lane -> lane.chunks.values().stream());
    }

    /** Returns the lowest offset in a partition's lanes, or the position of its cursor if it has none. */
    public long startOffset(PartitionKey partition, long position) {
        return chunksOf(partition).mapToLong(chunk -> chunk.offsets.first()).reduce(position, Math::min);
    }

    /** Returns all chunks in the order of their ids. */
    public Collection<Chunk> chunks() {
        return chunks.values();
    }

    /** Returns the highest id in use, or 0. */
    public long lastId() {
        return chunks.isEmpty() ? 0 : chunks.lastKey();
    }

    /** Returns how many lanes share the read-ahead of a level. Those of record keys count for level 0. */
    public int laneCount(int level) {
        return lanesByLevel.getOrDefault(level, 0);
    }

    public int laneCount() {
        return laneCount;
    }

    /** Returns the number of tracked messages that take about as much heap. */
    public int cost() {
        return laneCount * LANE_COST
                + chunks.size() * CHUNK_COST
                + sizeBytes / BYTES_PER_UNIT
                + fingerprintCount / FINGERPRINTS_PER_UNIT;
    }
}
