package io.millrace.coordinator.share.lane;

import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * A queue of unfinished messages of one partition, of which the group keeps only the offsets. {@link LaneTable} changes
 * its chunks, and removes it together with the last one.
 */
public final class Lane {
    /**
     * What the messages of a lane have in common. The fields that its kind does not use are 0 or empty.
     *
     * @param retryAtMillis when the backoff of its retries ends, {@link #DUE} if it has ended, and 0 for new messages
     */
    public record Id(Kind kind, int level, String fairnessKey, long keyHash, long retryAtMillis)
            implements Comparable<Id> {
        /**
         * The {@code retryAtMillis} of a flow's lane for retries whose backoff has ended. It is a time in the distant
         * past, so the lane can be read at once, and its id differs from that of the flow's lane for new messages.
         */
        public static final long DUE = 1;

        private static final Comparator<Id> ORDER = Comparator.comparing(Id::kind)
                .thenComparingInt(Id::level)
                .thenComparing(Id::fairnessKey)
                .thenComparingLong(Id::keyHash)
                .thenComparingLong(Id::retryAtMillis);

        public static final Id UNSORTED = new Id(Kind.UNSORTED, 0, "", 0, 0);

        public Id {
            level = kind == Kind.KEY ? 0 : level;
            fairnessKey = kind == Kind.FLOW ? fairnessKey : "";
            keyHash = kind == Kind.KEY ? keyHash : 0;
        }

        /** Returns whether the lane is for many flows and record keys. A partition has few such lanes. */
        public boolean isCommon() {
            return kind == Kind.LEVEL || kind == Kind.UNSORTED;
        }

        @Override
        public int compareTo(Id other) {
            return ORDER.compare(this, other);
        }
    }

    /**
     * A part of a lane, with ascending offsets. A <i>trim</i> removes offsets from the front of a chunk, and copies the
     * remaining ones, so the size of a chunk is limited.
     *
     * <p>With key order, a chunk also has a <i>fingerprint</i> of each of its record keys, which is the upper half of
     * the key's hash. {@link LaneTable#holding} uses them to find the lane that holds a key.
     */
    public static final class Chunk {
        static final int BYTES_MAX = 2_048;
        private static final int[] NO_FINGERPRINTS = new int[0];
        private static final int FINGERPRINTS_MAX = 1_024;

        /**
         * A run of consecutive offsets takes almost no bytes, so the other limits might never close its chunk. A
         * fingerprint can stay until its chunk is removed, and new messages of that key must join the lane for as long.
         * The number of messages is therefore limited too.
         */
        private static final int MESSAGES_MAX = 65_536;

        public final Lane lane;

        /** The constant fields, without the id and the partition. Chunks in different partitions can share it. */
        public final StoredLaneChunk header;

        /** Boxed, because it is also the key in the map of all chunks. */
        final Long id;

        /** Empty once the chunk is removed. */
        public OffsetRuns offsets;

        /** The timestamp of the first message, or after a trim, of the last removed one. It gives the backlog's age. */
        public long timestampMillis;

        int[] fingerprints = NO_FINGERPRINTS;
        int fingerprintCount;
        /** Whether offsets were removed from the front. Such a chunk accepts no more messages. */
        boolean trimmed;
        /**
         * Whether the fingerprints are sorted by the position of each key's last message. If a trim leaves n messages,
         * their keys are then among the last n fingerprints, and the others can be dropped.
         */
        boolean isOrdered;

        Chunk(Lane lane, StoredLaneChunk stored, StoredLaneChunk header) {
            this.lane = lane;
            this.header = header;
            this.id = stored.getId();
            this.offsets = OffsetRuns.decode(stored.getOffsets());
            this.timestampMillis = stored.getTimestampMillis();
            this.isOrdered = offsets.count() > 0 && stored.getOrderedMessages() == offsets.count();
        }

        static StoredLaneChunk headerOf(StoredLaneChunk stored) {
            return stored.toBuilder()
                    .clearId()
                    .clearTopicId()
                    .clearPartition()
                    .clearTimestampMillis()
                    .clearOffsets()
                    .clearKeyFingerprints()
                    .clearOrderedMessages()
                    .build();
        }

        public long id() {
            return id;
        }

        boolean accepts(StoredShareMessage message) {
            return !trimmed
                    && header.getDelivery().equals(message.getDelivery())
                    && message.getOffset() >= offsets.end()
                    && offsets.sizeBytes() < BYTES_MAX
                    && offsets.count() < MESSAGES_MAX
                    && fingerprintCount < FINGERPRINTS_MAX;
        }

        void addFingerprint(int fingerprint) {
            if (fingerprintCount == fingerprints.length) {
                fingerprints = Arrays.copyOf(fingerprints, Math.max(2, 2 * fingerprintCount));
            }
            fingerprints[fingerprintCount++] = fingerprint;
        }

        /** Moves a fingerprint that the chunk has to the end. Returns false if it was there already. */
        boolean moveToEnd(int fingerprint) {
            int last = fingerprintCount - 1;
            int at = last;
            while (fingerprints[at] != fingerprint) {
                at--;
            }
            System.arraycopy(fingerprints, at + 1, fingerprints, at, last - at);
            fingerprints[last] = fingerprint;
            return at < last;
        }

        /** Returns the size without the first bytes of the offsets, which the fixed cost of a chunk includes. */
        int sizeBytes() {
            return Math.max(0, offsets.sizeBytes() - OffsetRuns.INITIAL_BYTES) + Integer.BYTES * fingerprintCount;
        }

        public StoredLaneChunk toStored() {
            var stored = header.toBuilder()
                    .setId(id)
                    .setTopicId(lane.partition.topicId())
                    .setPartition(lane.partition.partition())
                    .setOffsets(offsets.encode())
                    .setTimestampMillis(timestampMillis)
                    .setOrderedMessages(isOrdered ? offsets.count() : 0);
            Arrays.stream(fingerprints, 0, fingerprintCount).forEach(stored::addKeyFingerprints);
            return stored.build();
        }
    }

    private static final Comparator<Chunk> BY_ID = Comparator.comparingLong(Chunk::id);

    public final PartitionKey partition;
    public final Id id;
    /** Ordered by id. It is an array, because a group can have 100,000 lanes with one chunk each. */
    private Chunk[] chunks = new Chunk[0];

    // The remaining fields belong to LanePlanner, and are not stored.

    /** The effect id of the latest rescan that took messages from the lane. The lowest one is read first. */
    public long lastRescan;

    /**
     * Whether the latest rescan took nothing from the lane, usually because it reached its byte limit at the lower
     * offsets of other lanes. That could happen every time, so the lane then gets a rescan of its own.
     */
    public boolean missed;

    /** The lane is not read before this time, because its first message could not leave it at the latest rescan. */
    public long pausedUntilMillis;

    private long dueMillis;

    Lane(PartitionKey partition, Id id) {
        this.partition = partition;
        this.id = id;
        this.dueMillis = id.retryAtMillis();
    }

    /** Returns whether the lane holds retries whose backoff has not ended. */
    public boolean isDelayed(long nowMillis) {
        if (dueMillis > nowMillis) {
            // The stored time is too late if the clock has been set back since.
            dueMillis = Math.min(dueMillis, nowMillis + head().header.getDelayMillis());
        }
        return dueMillis > nowMillis;
    }

    public Chunk head() {
        return chunks[0];
    }

    Chunk tail() {
        return chunks[chunks.length - 1];
    }

    public List<Chunk> chunks() {
        return Arrays.asList(chunks);
    }

    /** Returns whether the lane has ended. It is then no longer in its table. */
    public boolean isEmpty() {
        return chunks.length == 0;
    }

    /** Inserts a chunk by its id. That is usually at the end, but the replay of a checkpoint also adds older chunks. */
    void add(Chunk chunk) {
        int at = -Arrays.binarySearch(chunks, chunk, BY_ID) - 1;
        chunks = Arrays.copyOf(chunks, chunks.length + 1);
        System.arraycopy(chunks, at, chunks, at + 1, chunks.length - at - 1);
        chunks[at] = chunk;
    }

    void remove(Chunk chunk) {
        int at = Arrays.binarySearch(chunks, chunk, BY_ID);
        Chunk[] rest = Arrays.copyOf(chunks, chunks.length - 1);
        System.arraycopy(chunks, at + 1, rest, at, rest.length - at);
        chunks = rest;
    }
}
