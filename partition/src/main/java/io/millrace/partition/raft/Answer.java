package io.millrace.partition.raft;

/** The result of an {@link Input} that requests a membership change or a leadership transfer. */
public sealed interface Answer {
    /**
     * The change is in effect. It becomes permanent when this entry is committed; until then, a new leader may revert
     * it.
     */
    record ChangeBegun(long index) implements Answer {}

    record ChangeRefused(ChangeRefusal reason) implements Answer {}

    /**
     * The transfer has started. It ends when this member steps down or {@link RaftCore#isTransferring} returns false.
     */
    record TransferBegun() implements Answer {}

    record TransferRefused(TransferRefusal reason) implements Answer {}
}
