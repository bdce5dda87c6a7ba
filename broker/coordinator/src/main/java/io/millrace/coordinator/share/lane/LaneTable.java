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
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.agrona.collections.Int2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The lanes of one group, as a part of its replicated state (docs/dev/queues.md#lanes). An offset is in at most one
 * lane, is below its cursor, and is not tracked. With key order, a record key is in at most one lane of each kind.
 */
public final class LaneTable {
    // The unit of ShareLimits is one tracked message. The sizes assume compressed references.
    private static final int UNIT_BYTES = 400;

    /** A {@link Lane}, its array of chunks, and its entries in its partition and among its siblings. */
    private static final int LANE_BYTES = 144;

    /** A {@link Chunk}, its {@link OffsetRuns}, and its entry in the map of all chunks. */
    private static final int CHUNK_BYTES = 192;

    /** {@link Siblings} with their id, their header and their fairness key. */
    private static final int SIBLINGS_BYTES = 864;

    /** A header that a chunk does not share with the siblings of its lane. */
    private static final int HEADER_BYTES = 464;

    /** The bytes of offsets and fingerprints that count as one tracked message. */
    private static final int BYTES_PER_UNIT = 100;
    /** The entries in the hash tables of fingerprints that count as one tracked message. */
    private static final int FINGERPRINTS_PER_UNIT = 8;

    private static final int COMPACTION_SLOTS_MIN = 64;

    private static final Comparator<Lane> BY_PARTITION = Comparator.comparing(lane -> lane.partition);

    private static final class PartitionLanes {
        final PartitionKey key;

        /** In the order of their turns, see {@link #nextOf(PartitionKey)}. */
        final Map<Lane.Id, Lane> lanes = new LinkedHashMap<>();

        /** See {@link Lane.Id#isCommon}. */
        final Set<Lane> commonLanes = new LinkedHashSet<>();

        /**
         * For each kind of lane, the newest chunk with each fingerprint. If two keys have the same fingerprint, the
         * messages of one join the lane of the other. That can delay them, but keeps the order of both keys.
         */
        private final Map<Kind, Int2ObjectHashMap<Chunk>> byFingerprint = new EnumMap<>(Kind.class);

        PartitionLanes(PartitionKey key) {
            this.key = key;
        }

        Int2ObjectHashMap<Chunk> holders(Kind kind) {
            return byFingerprint.computeIfAbsent(kind, absent -> new Int2ObjectHashMap<>());
        }
    }

    /** The lanes that have the same id in different partitions, and the objects that they share. */
    private record Siblings(Lane.Id id, StoredLaneChunk header, List<Lane> lanes) {
        /** Returns the index of the first lane at or after a partition. The lanes are sorted by partition. */
        int indexOf(PartitionKey partition) {
            int found = Collections.binarySearch(lanes, new Lane(partition, id), BY_PARTITION);
            return found < 0 ? -found - 1 : found;
        }
    }

    private final NavigableMap<PartitionKey, PartitionLanes> partitions = new TreeMap<>();
    private final NavigableMap<Long, Chunk> chunks = new TreeMap<>();

    /**
     * A factor for the fingerprints in the hash tables, so that a producer cannot choose keys that collide there. It
     * differs between brokers. The state machine stays deterministic, because multiplying by an odd number maps
     * different fingerprints to different values.
     */
    private final int salt = System.identityHashCode(this) | 1;

    private final Map<Integer, Integer> idsByLevel = new HashMap<>();
    private final Map<Lane.Id, Siblings> siblingsById = new HashMap<>();

    // The marks, which show LanePlanner what may need a rescan. They are not stored, because the first periodic check
    // of a new coordinator marks every lane.
    private Set<Lane.Id> changedIds = new LinkedHashSet<>();
    private final Set<PartitionKey> changedPartitions = new HashSet<>();

    private final Map<Kind, Integer> idsByKind = new EnumMap<>(Kind.class);
    private int ownHeaderCount;
    private int laneCount;
    private int fingerprintCount;
    private int sizeBytes;

    /**
     * The additions to lanes that one scan, or one move of retries, makes. Each addition changes the table at once,
     * because the place of the next message depends on it. The caller must log the record from {@link #finish}.
     */
    public final class Appender {
        private final List<Chunk> created = new ArrayList<>();
        private final Map<Chunk, StoredLanes.Append.Builder> appends = new LinkedHashMap<>();
        private final long nowMillis;

        public Appender(long nowMillis) {
            this.nowMillis = nowMillis;
        }

        public void add(PartitionKey partition, Lane.Id id, StoredShareMessage message, boolean keyOrdered) {
            Lane lane = find(partition, id);
            Chunk tail = lane == null ? null : lane.tail();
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
        StoredLaneChunk header = Chunk.headerOf(stored);
        Siblings siblings = siblingsById.computeIfAbsent(id, absent -> new Siblings(id, header, new ArrayList<>(1)));
        Lane lane = find(partition, id);
        if (lane == null) {
            lane = open(lanesOf(partition), siblings);
        }
        boolean sharesHeader = header.equals(siblings.header());
        ownHeaderCount += sharesHeader ? 0 : 1;
        Chunk chunk = new Chunk(lane, stored, sharesHeader ? siblings.header() : header);
        lane.add(chunk);
        chunks.put(chunk.id, chunk);
        sizeBytes += chunk.sizeBytes();
        stored.getKeyFingerprintsList().forEach(fingerprint -> addFingerprint(chunk, fingerprint));
        return chunk;
    }

    private Lane open(PartitionLanes all, Siblings siblings) {
        Lane lane = new Lane(all.key, siblings.id());
        if (siblings.lanes().isEmpty()) {
            countId(lane.id, 1);
        }
        siblings.lanes().add(siblings.indexOf(lane.partition), lane);
        all.lanes.put(lane.id, lane);
        if (lane.id.isCommon()) {
            all.commonLanes.add(lane);
        }
        laneCount++;
        // The id needs no mark. A lane is opened because enough of its messages are tracked, and their delivery marks
        // it.
        changedPartitions.add(lane.partition);
        return lane;
    }

    private void countId(Lane.Id id, int change) {
        idsByKind.merge(id.kind(), change, Integer::sum);
        idsByLevel.merge(id.level(), id.isCommon() ? 0 : change, Integer::sum);
    }

    private Siblings siblingsOf(Lane.Id id) {
        return Objects.requireNonNull(siblingsById.get(id));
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
        Siblings siblings = siblingsOf(lane.id);
        ownHeaderCount -= chunk.header.equals(siblings.header()) ? 0 : 1;
        lane.remove(chunk);
        if (lane.isEmpty()) {
            laneCount--;
            all.lanes.remove(lane.id);
            all.commonLanes.remove(lane);
            siblings.lanes().remove(siblings.indexOf(lane.partition));
        }
        if (siblings.lanes().isEmpty()) {
            countId(lane.id, -1);
            siblingsById.remove(lane.id);
            changedIds.remove(lane.id);
        }
        if (all.lanes.isEmpty()) {
            partitions.remove(lane.partition);
            changedPartitions.remove(lane.partition);
        }
    }

    public void removePartitions(Predicate<PartitionKey> condition) {
        chunks.values().stream()
                .filter(chunk -> condition.test(chunk.lane.partition))
                .toList()
                .forEach(this::remove);
    }

    private PartitionLanes lanesOf(PartitionKey partition) {
        return partitions.computeIfAbsent(partition, PartitionLanes::new);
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

    /** Returns whether a partition has a lane that does not wait for a backoff, apart from its unsorted lane. */
    public boolean hasReadable(PartitionKey partition, long nowMillis) {
        Collection<Lane> commonLanes = commonLanes(partition); // Only these can wait for a backoff.
        return of(partition).size() > commonLanes.size()
                || commonLanes.stream().anyMatch(lane -> lane.id.kind() == Kind.LEVEL && !lane.isDelayed(nowMillis));
    }

    public Collection<Lane> commonLanes(PartitionKey partition) {
        PartitionLanes all = partitions.get(partition);
        return all == null ? List.of() : all.commonLanes;
    }

    /**
     * Marks the lanes of a tracked message's flow and record key. Call it when the status of the message changes,
     * because those lanes may then need a rescan.
     */
    public void markLanesBehind(StoredShareMessage message) {
        if (laneCount > 0) {
            PartitionKey partition = new PartitionKey(message.getTopicId(), message.getPartition());
            mark(partition, new Lane.Id(Kind.FLOW, message.getLevel(), message.getFairnessKey(), 0, 0));
            mark(partition, new Lane.Id(Kind.FLOW, message.getLevel(), message.getFairnessKey(), 0, Lane.Id.DUE));
            mark(partition, new Lane.Id(Kind.KEY, 0, "", message.getKeyHash(), 0));
        }
    }

    /** Marks a partition and an id as changed, each only if it has lanes. */
    public void mark(PartitionKey partition, Lane.Id id) {
        if (!id.isCommon() && siblingsById.containsKey(id)) {
            changedIds.add(id);
        }
        mark(partition);
    }

    /** Marks a partition as changed, if it has lanes. */
    public void mark(PartitionKey partition) {
        if (partitions.containsKey(partition)) {
            changedPartitions.add(partition);
        }
    }

    public void markAll() {
        partitions.forEach((partition, all) -> all.lanes.keySet().forEach(id -> mark(partition, id)));
    }

    /** Returns the marked ids, and removes their marks. */
    public Set<Lane.Id> takeChangedIds() {
        Set<Lane.Id> taken = changedIds;
        changedIds = new LinkedHashSet<>();
        return taken;
    }

    /** Returns whether a partition was marked, and removes its mark. */
    public boolean takeMark(PartitionKey partition) {
        return changedPartitions.remove(partition);
    }

    /** Returns the lanes with an id in the order of their partitions. It starts at a partition, and wraps around. */
    public Iterator<Lane> withId(Lane.Id id, PartitionKey from) {
        Siblings siblings = siblingsById.get(id);
        if (siblings == null) {
            return Collections.emptyIterator();
        }
        List<Lane> lanes = siblings.lanes();
        int start = siblings.indexOf(from);
        return IntStream.range(start, start + lanes.size())
                .mapToObj(i -> lanes.get(i % lanes.size()))
                .iterator();
    }

    /** Returns the lanes of a partition in turn, one for each call. There must be such a lane. */
    public Lane nextOf(PartitionKey partition) {
        Map<Lane.Id, Lane> lanes = lanesOf(partition).lanes;
        Lane lane = lanes.values().iterator().next();
        lanes.remove(lane.id);
        lanes.put(lane.id, lane);
        return lane;
    }

    /** Returns how many partitions have a lane with this id. */
    public int partitionCount(Lane.Id id) {
        Siblings siblings = siblingsById.get(id);
        return siblings == null ? 0 : siblings.lanes().size();
    }

    /** Returns the number of lanes of one kind. Lanes with the same id count once. */
    public int idCount(Kind kind) {
        return idsByKind.getOrDefault(kind, 0);
    }

    public Stream<Chunk> chunksOf(PartitionKey partition) {
        return of(partition).stream().flatMap(lane -> lane.chunks().stream());
    }

    /** Returns the lowest offset in a partition's lanes, or the position of its cursor if it has none. */
    public long startOffset(PartitionKey partition, long position) {
        return chunksOf(partition).mapToLong(chunk -> chunk.offsets.first()).reduce(position, Math::min);
    }

    /** Returns all chunks in the order of their ids. */
    public Collection<Chunk> chunks() {
        return chunks.values();
    }

    /** Returns a chunk that must exist. */
    public Chunk chunk(long id) {
        return Objects.requireNonNull(chunks.get(id));
    }

    /** Returns the highest id in use, or 0. */
    public long lastId() {
        return chunks.isEmpty() ? 0 : chunks.lastKey();
    }

    /**
     * Returns how many ids of flow lanes a level has. They share the level's read-ahead. The lanes of record keys have
     * no level, and are counted in level 0.
     */
    public int idCount(int level) {
        return idsByLevel.getOrDefault(level, 0);
    }

    public int laneCount() {
        return laneCount;
    }

    /** Returns the heap of all lanes. The unit is the heap of one tracked message. */
    public int cost() {
        long objectBytes = (long) LANE_BYTES * laneCount
                + (long) CHUNK_BYTES * chunks.size()
                + (long) SIBLINGS_BYTES * siblingsById.size()
                + (long) HEADER_BYTES * ownHeaderCount;
        return (int) (objectBytes / UNIT_BYTES) + sizeBytes / BYTES_PER_UNIT + fingerprintCount / FINGERPRINTS_PER_UNIT;
    }
}
