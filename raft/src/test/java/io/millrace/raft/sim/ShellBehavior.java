package io.millrace.raft.sim;

import io.millrace.raft.core.RaftCore;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.TermHistory;
import io.millrace.raft.sim.model.Compaction;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;

/**
 * The behavior of the code around the core, at each point where it could go wrong. The defaults are correct. A planted
 * bug overrides a method to show that the simulator detects it.
 */
public class ShellBehavior {
    public static final ShellBehavior CORRECT = new ShellBehavior();

    /** Returns whether an output is performed only after its hard state is durable. */
    boolean waitsForHardState() {
        return true;
    }

    /** Returns the hard state that a member recovers after a restart. */
    HardState recovered(HardState durable) {
        return durable;
    }

    /** Creates the core; see {@link RaftCore#RaftCore}. */
    RaftCore core(
            NodeId self,
            Configuration atStart,
            RaftSettings settings,
            HardState hardState,
            TermHistory log,
            Random random,
            long nowMillis) {
        return new RaftCore(self, atStart, settings, hardState, log, random, nowMillis);
    }

    /** Returns the initial hard state of a member that has lost its disk. */
    HardState rebuilt(HardState recovering) {
        return recovering;
    }

    /** Returns whether writes are reported as durable before they are synced. */
    boolean reportsBeforeSync() {
        return false;
    }

    /**
     * Returns the flush delay if records are acknowledged before the fsync (decision 013), or 0 if they are
     * acknowledged after it.
     */
    long flushDelayMicros() {
        return 0;
    }

    /** Returns whether a sync makes all earlier writes durable. */
    boolean syncs() {
        return true;
    }

    /** Returns the truncation that is applied to the disk. */
    OptionalLong truncation(OptionalLong truncateFrom) {
        return truncateFrom;
    }

    /** Returns the durability report that is delivered to the core. */
    Input.Durable reported(Shell shell, Input.Durable durable) {
        return durable;
    }

    /** Returns whether quiesced members are notified of unreachable nodes. */
    boolean detectsFailures() {
        return true;
    }

    /** Returns whether a leader confirms its leadership with a majority before serving a read. */
    boolean confirmsLeadership() {
        return true;
    }

    /** Returns whether the clock keeps running while the process is paused. */
    boolean clockCountsPauses() {
        return true;
    }

    Message outgoing(Shell shell, Message message) {
        return message;
    }

    boolean sends(Message message) {
        return true;
    }

    Message incoming(Shell shell, Message message) {
        return message;
    }

    /**
     * Returns whether entries that were read may be sent. Only the leader of the term in which they were requested may
     * send them.
     */
    boolean maySend(boolean isLeaderInReadTerm) {
        return isLeaderInReadTerm;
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
