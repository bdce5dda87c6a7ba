package io.millrace.raft.leader;

import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;

/**
 * A leadership transfer in progress (§3.10). The leader stops accepting proposals, brings the target up to date, and
 * then sends it {@link Message.TimeoutNow}. The target starts an election without a pre-vote, and voters respond even
 * though they have a live leader. If the transfer has not completed after an election timeout, the leader aborts it and
 * continues. Aborting is always safe, because a late target is an ordinary candidate.
 */
record PendingTransfer(NodeId target, long deadlineMillis) {

    static PendingTransfer start(NodeId target, long nowMillis, RaftSettings settings) {
        return new PendingTransfer(target, nowMillis + settings.electionTimeoutMillisMax());
    }

    boolean isExpired(long nowMillis) {
        return nowMillis >= deadlineMillis;
    }
}
