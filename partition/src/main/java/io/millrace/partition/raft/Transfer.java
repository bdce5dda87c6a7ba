package io.millrace.partition.raft;

/**
 * A leadership transfer in progress (§3.10). The leader stops accepting proposals, brings the target up to date, and
 * then sends it {@link Message.TimeoutNow}. The target starts an election without a pre-vote, and voters respond even
 * though they have a live leader. If the transfer has not completed after an election timeout, the leader aborts it and
 * continues. Aborting is always safe, because a late target is an ordinary candidate.
 *
 * <p>Sending {@code TimeoutNow} disables the read lease for the rest of the term, because voters may then elect a new
 * leader at any time.
 */
record Transfer(NodeId target, long untilMillis) {

    static Transfer begun(NodeId target, long nowMillis, RaftSettings settings) {
        return new Transfer(target, nowMillis + settings.electionTimeoutMillisMax());
    }

    boolean isOver(long nowMillis) {
        return nowMillis >= untilMillis;
    }
}
