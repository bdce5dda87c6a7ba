package io.millrace.partition.replica;

import io.millrace.partition.raft.TransferRefusal;

/** The result of a {@link RaftCommand.TransferLeadership}. */
public sealed interface TransferOutcome {
    /** This member is no longer the leader. The target is most likely the new leader, or about to be. */
    record HandedOver() implements TransferOutcome {}

    /** The target did not take over within an election timeout. This member remains the leader. */
    record TimedOut() implements TransferOutcome {}

    record Refused(TransferRefusal reason) implements TransferOutcome {}
}
