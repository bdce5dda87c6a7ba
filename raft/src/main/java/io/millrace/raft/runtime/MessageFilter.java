package io.millrace.raft.runtime;

import io.millrace.raft.core.Contradiction;
import io.millrace.raft.core.RaftCore;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.MessageValidator;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.transport.InboundFrame;
import java.util.Optional;

/**
 * The checks between the network and a {@link RaftCore}, which trusts its input. A rejected message is counted and
 * logged, and has no effect on the member. Confined to the member's actor.
 */
final class MessageFilter {
    /** A conflict with a committed entry is real if it repeats this often and this long without a new commit. */
    private static final int REAL_CONFLICT_MESSAGES = 10;

    private static final long REAL_CONFLICT_MILLIS = 3_000;

    private final RaftGroup group;
    private final RaftContext context;
    private final RaftCore core;

    private long conflictCommitIndex = -1;
    private long conflictSinceMillis;
    private int conflicts;

    MessageFilter(RaftGroup group, RaftContext context, RaftCore core) {
        this.group = group;
        this.context = context;
        this.core = core;
    }

    /** Returns the message in a frame. If it is invalid, rejects the frame and returns empty. */
    Optional<Message> decode(InboundFrame frame) {
        try {
            Message message = frame.toRaftMessage();
            validate(message);
            return Optional.of(message);
        } catch (IllegalArgumentException e) {
            frame.reject(group.id() + ": " + e.getMessage());
            return Optional.empty();
        }
    }

    /** Returns whether a message that arrived through sharding is valid. */
    boolean isValid(Message message) {
        try {
            validate(message);
            return true;
        } catch (IllegalArgumentException e) {
            report(message, String.valueOf(e.getMessage()));
            return false;
        }
    }

    /**
     * Returns whether the core may process a valid message in its current state.
     *
     * <p>A real leader whose log conflicts with a committed entry keeps sending it, and this member commits nothing
     * more. Such a message is eventually passed on, so that the member stops as docs/dev/storage.md#flush-policies
     * requires.
     */
    boolean isConsistent(Message message) {
        Contradiction found = core.findContradiction(message).orElse(null);
        if (found == null || (found == Contradiction.COMMITTED_ENTRY && recordConflictAndCheckIfReal())) {
            return true;
        }
        report(message, found.description());
        return false;
    }

    private boolean recordConflictAndCheckIfReal() {
        long nowMillis = context.monotonicMillis().getAsLong();
        if (conflictCommitIndex != core.commitIndex()) {
            conflictCommitIndex = core.commitIndex();
            conflictSinceMillis = nowMillis;
            conflicts = 0;
        }
        return ++conflicts >= REAL_CONFLICT_MESSAGES && nowMillis - conflictSinceMillis >= REAL_CONFLICT_MILLIS;
    }

    private void validate(Message message) {
        if (!message.to().equals(core.self())) {
            throw new IllegalArgumentException("the receiver is broker " + message.to() + ", not this broker");
        }
        MessageValidator.validate(
                message, MessageValidator.termMax(context.wallClockMillis().getAsLong()));
        if (message instanceof Message.AppendRequest append) {
            validateOffsets(append);
        } else if (message instanceof Message.InstallSnapshot install
                && install.snapshot().sizeBytes() > Snapshot.BYTES_MAX) {
            // The core ignores such a snapshot, but still needs the message as a sign of its leader.
            report(
                    message,
                    "cannot receive a snapshot of " + install.snapshot().sizeBytes() + " bytes; the limit is "
                            + Snapshot.BYTES_MAX + ". Give this broker as much heap as the others");
        }
    }

    /** Checks that the batch headers are intact and that their offsets are contiguous within the message. */
    private void validateOffsets(Message.AppendRequest append) {
        OffsetReader offsets = group.offsets();
        long next = -1;
        for (Entry entry : append.entries()) {
            if (entry.type() == EntryType.DATA) {
                next = offsets.nextOffset(entry.payload(), next < 0 ? offsets.baseOffset(entry.payload()) : next);
            }
        }
    }

    private void report(Message message, String problem) {
        context.connections().rejections().onInvalidMessage("broker " + message.from(), group.id() + ": " + problem);
    }
}
