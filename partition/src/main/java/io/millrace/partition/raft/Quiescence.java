package io.millrace.partition.raft;

/**
 * Whether a member sleeps. A group in which everybody has everything, and knows it to be committed, falls silent: its leader
 * says so with a last heartbeat ({@link Message.Quiesce}), and from then on nobody sends, and nobody holds a timer. Instead of
 * the silence, which tells nothing any more, the shell's failure detector watches the nodes ({@link Input.PeerUnreachable}).
 *
 * <p>Sleep is never needed for safety: a member asleep keeps every rule of one awake. What could go wrong is that nobody gets
 * up although there is no leader. Therefore:
 *
 * <pre>
 *   the last heartbeat is lost           that member stays awake, asks for votes, and its question wakes the leader, who speaks
 *   a follower restarts                  it starts awake, with a timer: the same
 *   it has no vote: a learner, or one    it asks all the same, and gets none; the leader speaks, and finds what it lacks
 *   that has lost its disk
 *   the leader restarts                  it asks for votes; who sleeps under it grants them at once: it leads no more
 *   the leader dies, or is cut off       its node becomes unreachable: its followers get up and elect
 *   a follower dies, or is cut off       nothing, as long as a majority is left: if it comes back, it lacks nothing, or it asks
 *   too many of them                     their nodes become unreachable: the leader gets up, and looks whether it has a quorum
 *   unreachable only from some           those ask for votes; that wakes the others, who wait for the leader to speak first
 * </pre>
 *
 * <p>A group may fall asleep although a member lacks something whose node cannot be reached; its leader gets up when that node
 * is back. Otherwise the loss of one broker of many would keep all groups awake that it was in. (CockroachDB's quiescence and
 * TiKV's hibernation work alike.)
 */
final class Quiescence {
    private final long afterMillis;
    private boolean asleep;
    private long awakeUntilMillis;

    Quiescence(RaftSettings settings, long nowMillis) {
        this.afterMillis = settings.quiesceAfterMillis();
        stir(nowMillis);
    }

    boolean isAsleep() {
        return asleep;
    }

    /** Whether nothing has happened for so long that the group may sleep. */
    boolean isDue(long nowMillis) {
        return afterMillis != RaftSettings.NEVER && nowMillis >= awakeUntilMillis;
    }

    void fallAsleep() {
        asleep = true;
    }

    /**
     * Something happens, but nothing is written: awake for a short time at least. When a broker dies or starts, thousands of groups elect, or are
     * asked who leads: what they cost is how long they stay awake for it.
     */
    void stir(long nowMillis) {
        asleep = false;
        awakeUntilMillis = Math.max(awakeUntilMillis, nowMillis + afterMillis / 5);
    }

    /** Something is written, so more of it may come. */
    void use(long nowMillis) {
        asleep = false;
        awakeUntilMillis = nowMillis + afterMillis;
    }

    /**
     * Whether a sleeping member must get up for this. Not for answers, which come late or twice and ask for nothing, not for
     * the heartbeat that sends it to sleep, and not for its own disk; and not for who is no member any more, and does not know
     * it. What the failure detector says is not for this class to judge.
     */
    static boolean wakes(Input input, boolean leads, Membership membership) {
        if (input instanceof Input.Received received) {
            Message message = received.message();
            return membership.contains(message.from())
                    && !(message instanceof Message.AppendAccepted
                            || message instanceof Message.SnapshotReceived
                            || message instanceof Message.PreVoteResponse
                            || message instanceof Message.VoteResponse
                            || message instanceof Message.LeadershipConfirmed
                            || message instanceof Message.ReadIndexResponse
                            || message instanceof Message.Quiesce);
        } else if (input instanceof Input.Members
                || input instanceof Input.Target
                || input instanceof Input.ChangeMembership
                || input instanceof Input.TransferLeadership
                || input instanceof Input.StepAside) {
            return leads;
        }
        return !(input instanceof Input.PeerUnreachable
                || input instanceof Input.PeerReachable
                || input instanceof Input.TimePassed
                || input instanceof Input.Resign
                || input instanceof Input.Durable
                || input instanceof Input.Sent
                || input instanceof Input.SnapshotSent
                || input instanceof Input.Trim
                || input instanceof Input.Trimmed);
    }
}
