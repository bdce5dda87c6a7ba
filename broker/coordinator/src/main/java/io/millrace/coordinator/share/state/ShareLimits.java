package io.millrace.coordinator.share.state;

/**
 * The limits of one share coordinator. A tracked message takes about 200 bytes of heap.
 *
 * @param membersMax per group
 * @param partitionsMax per group
 * @param groupTrackedMax the unfinished messages of a group at which it stops scanning
 * @param trackedMax the same for all groups together
 * @param groupTrackedMin the messages that a group may track even beyond {@code trackedMax}
 * @param readAhead the deliverable messages that a group tries to track
 * @param inFlightMax the leases and unwritten dead letters of a group at which it stops delivering
 */
public record ShareLimits(
        int groupsMax,
        int membersMax,
        int partitionsMax,
        int groupTrackedMax,
        int trackedMax,
        int groupTrackedMin,
        int readAhead,
        int inFlightMax) {
    public static final ShareLimits DEFAULT = withTrackedMax(200_000);

    /** The individually redriven dead letters that a group remembers. */
    public static final int SINGLE_REDRIVES_MAX = 1_000;

    /** Returns the limits of a coordinator that tracks this many messages. */
    public static ShareLimits withTrackedMax(int messages) {
        int readAhead = messages / 20;
        return new ShareLimits(
                250, 1_000, 20_000, messages / 4 * 3, messages, Math.min(200, readAhead), readAhead, 20_000);
    }
}
