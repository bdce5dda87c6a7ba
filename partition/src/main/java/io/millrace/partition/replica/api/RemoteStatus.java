package io.millrace.partition.replica.api;

import org.jspecify.annotations.Nullable;

/**
 * The state of a tiered replica.
 *
 * @param localStartOffset the first offset that this replica reads from its own disk
 * @param uploadedEndOffset the first offset that has not been uploaded; at least the log start offset
 * @param remoteBytes the size of the partition's data objects
 * @param pendingBytes an estimate of the stable records that have not been uploaded
 * @param lagMillis how long this leader has known the oldest of those records; 0 on a follower
 * @param uncopiedOffsets at least the number of restored offsets that are not yet copied; 0 on a follower
 * @param problem why the leader's last round failed, or null
 */
public record RemoteStatus(
        long localStartOffset,
        long uploadedEndOffset,
        long remoteBytes,
        long pendingBytes,
        long lagMillis,
        long uncopiedOffsets,
        @Nullable String problem) {}
