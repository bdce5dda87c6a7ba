package io.millrace.raft.transport;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * What a broker reports about its own progress, in the heartbeats to the brokers that it is directly connected to.
 *
 * @param metadataIndex the last entry of the metadata log that it has applied
 * @param problem why it makes no progress, for operators; empty if it is {@code HEALTHY} or {@code SLOW}
 */
public record PeerHealth(Status status, long metadataIndex, String problem) {
    /** The health of a broker that reports none, because it is starting. */
    public static final PeerHealth UNKNOWN = new PeerHealth(Status.HEALTHY, 0, "");

    private static final int PROBLEM_LENGTH_MAX = 300;

    /** The ordinals are sent between brokers. */
    public enum Status {
        HEALTHY,
        /** It may be about to stall, so no other broker should rely on it to take over. */
        SLOW,
        /** It makes no progress, but has not withdrawn, because the others could not take over. */
        STALLED,
        /** Its metadata has stopped advancing. It is not alive for any group except the metadata group. */
        STALE,
        /** It is not alive for any group. */
        WITHDRAWN
    }

    public PeerHealth {
        problem = problem.substring(0, Math.min(problem.length(), PROBLEM_LENGTH_MAX));
    }

    /** Returns whether the broker has no routes, neither from nor to others. */
    public boolean isWithdrawn() {
        return status == Status.STALE || status == Status.WITHDRAWN;
    }

    int sizeBound() {
        return 16 + 3 * problem.length();
    }

    void write(ByteBuffer frame) {
        frame.put((byte) List.of(Status.values()).indexOf(status)).putLong(metadataIndex);
        LengthPrefixed.putString(frame, problem);
    }

    /** A status of a later release counts as {@code SLOW}. */
    static PeerHealth read(ByteBuffer frame) {
        int ordinal = Byte.toUnsignedInt(frame.get());
        Status status = ordinal < Status.values().length ? Status.values()[ordinal] : Status.SLOW;
        return new PeerHealth(status, frame.getLong(), LengthPrefixed.getString(frame));
    }
}
