package io.millrace.coordinator.share.lane;

import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;
import java.util.Arrays;
import java.util.Comparator;
import java.util.NavigableMap;
import java.util.TreeMap;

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
        public static final long DUE = 1;

        private static final Comparator<Id> ORDER = Comparator.comparing(Id::kind)
                .thenComparingInt(Id::level)
                .thenComparing(Id::fairnessKey)
                .thenComparingLong(Id::keyHash)
                .thenComparingLong(Id::retryAtMillis);

        public Id {
            level = kind == Kind.KEY ? 0 : level;
            fairnessKey = kind == Kind.FLOW ? fairnessKey : "";
            keyHash = kind == Kind.KEY ? keyHash : 0;
        }

        @Override
        public int compareTo(Id other) {
            return ORDER.compare(this, other);
        }
    }

    /** A part of a lane with ascending offsets. It is small, because each trim copies it. */
    public static final class Chunk {
        private static final int BYTES_MAX = 2_048;
        private static final int FINGERPRINTS_MAX = 1_024;

        /** A fingerprint can last as long as its chunk, so even a single run must end. */
        private static final int MESSAGES_MAX = 65_536;

        public final Lane lane;

        /** The constant fields. */
        public final StoredLaneChunk header;

        /** Empty once the chunk is removed. */
        public OffsetRuns offsets;

        public long timestampMillis;
        int[] fingerprints = new int[0];
        int fingerprintCount;
        boolean trimmed;
        /** Whether the fingerprints are ordered by the last message of each key. */
        boolean isOrdered;

        Chunk(Lane lane, StoredLaneChunk stored) {
            this.lane = lane;
            this.header = stored.toBuilder()
                    .clearOffsets()
                    .clearKeyFingerprints()
                    .clearOrderedMessages()
                    .build();
            this.offsets = OffsetRuns.decode(stored.getOffsets());
            this.timestampMillis = stored.getTimestampMillis();
            this.isOrdered = offsets.count() > 0 && stored.getOrderedMessages() == offsets.count();
        }

        public long id() {
            return header.getId();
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

        int sizeBytes() {
            return offsets.sizeBytes() + Integer.BYTES * fingerprintCount;
        }

        public StoredLaneChunk toStored() {
            var stored = header.toBuilder()
                    .setOffsets(offsets.encode())
                    .setTimestampMillis(timestampMillis)
                    .setOrderedMessages(isOrdered ? offsets.count() : 0);
            Arrays.stream(fingerprints, 0, fingerprintCount).forEach(stored::addKeyFingerprints);
            return stored.build();
        }
    }

    public final PartitionKey partition;
    public final Id id;
    public final NavigableMap<Long, Chunk> chunks = new TreeMap<>();

    // The remaining fields belong to LanePlanner, and are not stored.

    /** The effect id of the latest rescan that has reached the lane. */
    public long lastRescan;

    /** Whether a rescan has ended before it reached the lane, because other lanes have used up its bytes. */
    public boolean missed;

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
        return chunks.firstEntry().getValue();
    }
}
