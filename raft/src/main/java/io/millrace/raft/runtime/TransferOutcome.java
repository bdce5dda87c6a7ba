package io.millrace.raft.runtime;

import io.millrace.raft.message.TransferRejection;

/** The result of a {@link RaftCommand.TransferLeadership}. */
public sealed interface TransferOutcome {
    /** This member is no longer the leader. The target is most likely the new leader, or about to be. */
    record Transferred() implements TransferOutcome {}

    /** The target did not take over within an election timeout. This member remains the leader. */
    record TimedOut() implements TransferOutcome {}

    record Rejected(TransferRejection reason) implements TransferOutcome {}
}
