package io.millrace.partition.raft.model;

import io.millrace.partition.raft.message.Input;

/**
 * How a group behaves in time and how much may be on its way. All members should have the same.
 *
 * @param heartbeatMillis a leader sends at least this often to each member
 * @param electionTimeoutMillisMin a follower hears nothing for a random time from this …
 * @param electionTimeoutMillisMax … to this, then stands for election; a leader that hears from no majority for this
 *     long steps down
 * @param commitNoticeMillis a leader tells followers of a new commit index at the latest after this time, if no entries
 *     carry the news earlier
 * @param appendBytesMax entries in one message, unless a single entry is larger
 * @param inflightBytesMax nothing more is sent to a member that has not answered for this much
 * @param inflightMessagesMax the same, as messages
 * @param readLeaseMillis for so long after a leader has asked a majority whether it leads, it answers reads without
 *     asking again; 0: it always asks. Needs clocks that run at about the same speed and never stand still
 * @param leaderSilenceTimeoutMillis how much longer a follower waits for a leader that it knows, and a leader for its followers,
 *     while the shell does not say that their process has ended ({@link Input.PeerUnreachable}): where a machine is
 *     busy, silence is no proof
 * @param quiesceAfterMillis a group to which nothing happens for this long falls asleep; {@link #NEVER}: it stays awake
 */
public record RaftSettings(
        long heartbeatMillis,
        long electionTimeoutMillisMin,
        long electionTimeoutMillisMax,
        long commitNoticeMillis,
        int appendBytesMax,
        int inflightBytesMax,
        int inflightMessagesMax,
        long quiesceAfterMillis,
        long readLeaseMillis,
        long leaderSilenceTimeoutMillis) {
    public static final long NEVER = Long.MAX_VALUE;

    /**
     * Longer than the failure detector needs, so that a group that was active when its leader died elects a new one
     * through its own timeouts.
     */
    private static final long QUIESCE_AFTER_MILLIS_DEFAULT = 5_000;

    public static final RaftSettings DEFAULT = new RaftSettings(100, 500, 1_000, 10, 1 << 20, 8 << 20, 64);

    public RaftSettings {
        if (heartbeatMillis < 1
                || electionTimeoutMillisMin <= heartbeatMillis
                || electionTimeoutMillisMax < electionTimeoutMillisMin) {
            throw new IllegalArgumentException(
                    "expected heartbeat < minimum election timeout <= maximum election timeout, but they are "
                            + heartbeatMillis + ", " + electionTimeoutMillisMin + " and " + electionTimeoutMillisMax
                            + " ms");
        }
        if (commitNoticeMillis < 0 || appendBytesMax < 1 || inflightBytesMax < 1 || inflightMessagesMax < 1) {
            throw new IllegalArgumentException("limits must be positive");
        }
        if (quiesceAfterMillis < 0 || leaderSilenceTimeoutMillis < 0) {
            throw new IllegalArgumentException(
                    "the quiescence delay and the leader silence timeout must not be negative, but they are "
                            + quiesceAfterMillis + " and " + leaderSilenceTimeoutMillis + " ms");
        }
        if (readLeaseMillis < 0 || readLeaseMillis > electionTimeoutMillisMin - electionTimeoutMillisMin / 10) {
            throw new IllegalArgumentException("the read lease of " + readLeaseMillis
                    + " ms must be between 0 and 90% of the minimum election timeout");
        }
    }

    public RaftSettings(
            long heartbeatMillis,
            long electionTimeoutMillisMin,
            long electionTimeoutMillisMax,
            long commitNoticeMillis,
            int appendBytesMax,
            int inflightBytesMax,
            int inflightMessagesMax) {
        this(
                heartbeatMillis,
                electionTimeoutMillisMin,
                electionTimeoutMillisMax,
                commitNoticeMillis,
                appendBytesMax,
                inflightBytesMax,
                inflightMessagesMax,
                QUIESCE_AFTER_MILLIS_DEFAULT,
                0,
                0);
    }

    /**
     * Returns how long a member may be silent before it is considered failed, without any report that its process has
     * ended.
     */
    public long silenceMillisMax() {
        return electionTimeoutMillisMax + leaderSilenceTimeoutMillis;
    }

    /**
     * Returns how long a partitioned but running leader may still consider itself the leader. The others may have
     * elected a new one immediately.
     */
    public long staleLeaderMillisMax() {
        return silenceMillisMax() + electionTimeoutMillisMin;
    }

    public RaftSettings withQuiesceAfterMillis(long millis) {
        return copy(commitNoticeMillis, millis, readLeaseMillis, leaderSilenceTimeoutMillis);
    }

    public RaftSettings withReadLeaseMillis(long millis) {
        return copy(commitNoticeMillis, quiesceAfterMillis, millis, leaderSilenceTimeoutMillis);
    }

    public RaftSettings withCommitNoticeMillis(long millis) {
        return copy(millis, quiesceAfterMillis, readLeaseMillis, leaderSilenceTimeoutMillis);
    }

    public RaftSettings withLeaderSilenceTimeoutMillis(long millis) {
        return copy(commitNoticeMillis, quiesceAfterMillis, readLeaseMillis, millis);
    }

    private RaftSettings copy(
            long newCommitNoticeMillis,
            long newQuiesceAfterMillis,
            long newReadLeaseMillis,
            long newLeaderSilenceTimeoutMillis) {
        return new RaftSettings(
                heartbeatMillis,
                electionTimeoutMillisMin,
                electionTimeoutMillisMax,
                newCommitNoticeMillis,
                appendBytesMax,
                inflightBytesMax,
                inflightMessagesMax,
                newQuiesceAfterMillis,
                newReadLeaseMillis,
                newLeaderSilenceTimeoutMillis);
    }
}
