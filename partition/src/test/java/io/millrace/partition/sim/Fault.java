package io.millrace.partition.sim;

import java.util.Locale;

/**
 * The faults and their consequences, which are counted and reported. Faults that {@link Chaos} injects have a weight in
 * {@link Faults}.
 */
enum Fault {
    // Network faults that affect a single message.
    LOST,
    DUPLICATED,
    DELAYED,
    OVERTAKEN,
    /** A message was sent across a network partition. */
    CUT_OFF,

    // Faults that Chaos injects.
    LINKS_CUT,
    LINKS_CUT_ONE_WAY,
    LINKS_HEALED,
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
    POWER_FAILURE_AFTER_CUT,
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
    CHANGE_ASKED,
    TRANSFER_ASKED,
    /** The group gets new target voters, and its leader performs the reassignment. */
    TARGET_SET,
    /** A member is asked to truncate its log prefix. */
    TRIM_ASKED,
    CAMPAIGN,

    // Consequences.
    STALLED_READ,
    FAILED_READ,
    DISK_ERROR_STOPPED_A_MEMBER,
    RECOVERY_INTERRUPTED,
    /** Acknowledged but unflushed records were lost in a power failure. */
    UNFORCED_LOST,
    DAMAGE_DETECTED,
    /** A running member discarded its corrupt log with the leader's approval. */
    REPAIRED,
    /** A member restarted with a new incarnation because its disk was corrupt or lost. */
    REBUILT,
    TRIMMED,
    /** The first chunk of a snapshot was sent. The next constant counts later chunks. */
    SNAPSHOT_BEGUN,
    SNAPSHOT_CONTINUED,
    SNAPSHOT_INSTALLED,
    MEMBERSHIP_CHANGED,
    HANDED_OVER,
    /**
     * Corruption of data that nothing proves durable, which looks like a torn write. See the documentation of the log
     * package.
     */
    DAMAGE_BEYOND_DETECTION;

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
