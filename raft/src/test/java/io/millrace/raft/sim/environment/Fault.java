package io.millrace.raft.sim.environment;

import java.util.Locale;

/**
 * The faults and their consequences, which are counted and reported. Faults that {@code Chaos} injects have a weight in
 * {@link FaultProfile}.
 */
public enum Fault {
    // Network faults that affect a single message.
    LOST,
    DUPLICATED,
    DELAYED,
    REORDERED,
    /** A message was sent across a network partition. */
    DROPPED_BY_PARTITION,

    // Faults that Chaos injects.
    NETWORK_PARTITION,
    ONE_WAY_PARTITION,
    NETWORK_HEALED,
    PAUSE,
    /** The whole machine is suspended, including its clock. */
    SUSPENSION,
    /** The process crashes, and the page cache survives. */
    KILL,
    /** Each unflushed sector ends up old, new or torn. */
    POWER_FAILURE,
    POWER_FAILURE_OF_ALL,
    /** Power fails between two steps of a disk operation. */
    POWER_FAILURE_IN_DISK_OPERATION,
    /** Power fails after a truncation, before the replacement entries are flushed. */
    POWER_FAILURE_AFTER_TRUNCATION,
    /** The member crashes between two stages of performing an output. */
    CRASH_BETWEEN_STAGES,
    SLOW_DISK,
    FSYNC_ERROR,
    WRITE_ERROR,
    DISK_FULL,
    BIT_FLIP,
    LOST_DISK,
    CLOCK_JUMP,
    CLOCK_RATE,
    /** A leader is asked to add, promote, demote or remove a member. */
    CHANGE_REQUESTED,
    TRANSFER_REQUESTED,
    /** The group gets new target voters, and its leader performs the reassignment. */
    TARGET_SET,
    /** A member is asked to truncate its log prefix. */
    PREFIX_TRUNCATION_REQUESTED,
    CAMPAIGN,

    // Consequences.
    STALLED_READ,
    FAILED_READ,
    DISK_ERROR_STOPPED_A_MEMBER,
    RECOVERY_INTERRUPTED,
    REDO_GROUP_COMMITTED,
    REDO_LOG_REPLAYED,
    /** Acknowledged but unflushed records were lost in a power failure. */
    UNFLUSHED_LOST,
    CORRUPTION_DETECTED,
    /** A running member discarded its corrupt log with the leader's approval. */
    REPAIRED,
    /** A member restarted with a new incarnation because its disk was corrupt or lost. */
    REBUILT,
    PREFIX_TRUNCATED,
    /** The first chunk of a snapshot was sent. The next constant counts later chunks. */
    SNAPSHOT_STARTED,
    SNAPSHOT_CONTINUED,
    SNAPSHOT_INSTALLED,
    COMPACTED_LOG_RECEIVED,
    LOG_CLEANED,
    /** A cleaning round ended early because of a crash, a disk error or a snapshot. */
    CLEANING_ABANDONED,
    MEMBERSHIP_CHANGED,
    LEADERSHIP_TRANSFERRED,
    /**
     * Corruption of data that nothing proves durable, which looks like a torn write. See the documentation of the log
     * package.
     */
    UNDETECTABLE_CORRUPTION;

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
