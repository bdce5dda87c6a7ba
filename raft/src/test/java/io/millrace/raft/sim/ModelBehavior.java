package io.millrace.raft.sim;

import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.sim.model.Compaction;
import java.util.List;
import java.util.Optional;

/**
 * The behavior of the models around the production code: the partition, the journal, the network and the clock. The
 * defaults are correct. A planted bug overrides a method to show that the simulator detects it.
 */
public class ModelBehavior {
    public static final ModelBehavior CORRECT = new ModelBehavior();

    /** Returns the hard state that a member recovers after a restart. */
    HardState recovered(HardState durable) {
        return durable;
    }

    /** Returns the initial hard state of a member that has lost its disk. */
    HardState rebuilt(HardState recovering) {
        return recovering;
    }

    /** Returns whether quiesced members are notified of unreachable nodes. */
    boolean detectsFailures() {
        return true;
    }

    Message outgoing(RunningReplica replica, Message message) {
        return message;
    }

    boolean sends(Message message) {
        return true;
    }

    Message incoming(RunningReplica replica, Message message) {
        return message;
    }

    /** Returns the index up to which the state machine applies entries. */
    long applyUpTo(long commitIndex, long lastIndex) {
        return commitIndex;
    }

    /** Returns the entries to apply, which are normally the committed entries unchanged and in order. */
    List<Entry> applied(List<Entry> entries) {
        return entries;
    }

    /** Returns whether clients are acknowledged on append instead of on commit. */
    boolean acknowledgesWhenAppended() {
        return false;
    }

    /** Returns whether a deposed leader abandons its proposals, whose outcome it can no longer know. */
    boolean abandonsWhenDeposed() {
        return true;
    }

    /**
     * Returns whether a new leader serves only after its first entry is committed. Until then, it does not know what
     * its predecessors acknowledged.
     */
    boolean servesOnlyAfterOwnEntry() {
        return true;
    }

    /** Returns the code that compacts the log, if any. The records then have keys, and each member runs a cleaner. */
    protected Optional<Compaction> compaction() {
        return Optional.empty();
    }

    final boolean compacts() {
        return compaction().isPresent();
    }

    /** Returns the index up to which the cleaner reads entries. */
    protected long cleanUpTo(long stableIndex, long lastIndex) {
        return stableIndex;
    }

    /** Returns whether the prefix is truncated without waiting for the compacted log that replaces it. */
    protected boolean truncatesBeforeCleaning() {
        return false;
    }

    /** Returns the offset of the first record that a new leader appends. */
    long firstOffset(long logEndOffset, long highWatermark) {
        return logEndOffset;
    }
}
