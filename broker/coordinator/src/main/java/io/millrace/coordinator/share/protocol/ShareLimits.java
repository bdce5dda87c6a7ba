package io.millrace.coordinator.share.protocol;

import io.millrace.common.memory.MemoryPool;

/**
 * The limits of one share coordinator. {@code GroupMemory} has the sizes in bytes.
 *
 * @param membersMax per group
 * @param partitionsMax per group
 * @param groupTrackedMax the unfinished messages of a group at which it stops scanning
 * @param trackedMax the same for all groups together
 * @param groupTrackedMin the messages that a group may track even beyond {@code trackedMax}, if the heap allows
 * @param readAhead the deliverable messages that a busy group tries to track
 * @param inFlightMax the leases and unwritten dead letters of a group at which it stops delivering
 * @param poolBytes the size of the pool, which limits the receipts while the log is replayed
 */
public record ShareLimits(
        int membersMax,
        int partitionsMax,
        int groupTrackedMax,
        int trackedMax,
        int groupTrackedMin,
        int readAhead,
        int inFlightMax,
        long poolBytes) {
    public static final ShareLimits DEFAULT = of(200_000, 1L << 30);

    /** The leases of one group. Amazon SQS allows as many messages in flight. */
    public static final int LEASES_MAX = 120_000;

    /** The individually redriven dead letters that a group remembers, or has still to write. */
    public static final int SINGLE_REDRIVES_MAX = 1_000;

    /** The scans that one coordinator may have in flight. */
    public static final int SCANS_MAX = 10_000;

    /** Returns the limits of a coordinator that tracks this many messages. */
    public static ShareLimits of(int messages, long poolBytes) {
        int readAhead = messages / 20;
        return new ShareLimits(
                1_000,
                20_000,
                (int) MemoryPool.fairShare(messages, 0),
                messages,
                Math.min(200, readAhead),
                readAhead,
                LEASES_MAX,
                poolBytes);
    }
}
