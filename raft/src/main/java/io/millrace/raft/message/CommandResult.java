package io.millrace.raft.message;

import io.millrace.raft.core.RaftCore;
import io.millrace.raft.membership.ChangeRejection;

/** The result of an {@link Input} that requests a membership change or a leadership transfer. */
public sealed interface CommandResult {
    /**
     * The change is in effect. It becomes permanent when this entry is committed; until then, a new leader may revert
     * it.
     */
    record ChangeStarted(long index) implements CommandResult {}

    record ChangeRejected(ChangeRejection reason) implements CommandResult {}

    /**
     * The transfer has started. It ends when this member steps down or {@link RaftCore#isTransferring} returns false.
     */
    record TransferStarted() implements CommandResult {}

    record TransferRejected(TransferRejection reason) implements CommandResult {}
}
