package io.millrace.raft.message;

import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.snapshot.SnapshotId;

/** The checks for messages that no correct member can send, whatever the state of the receiver. */
public final class MessageValidator {
    /** Far above any real index, and low enough that arithmetic on indexes cannot overflow. */
    private static final long INDEX_MAX = 1L << 62;

    /** The term limit on a broker whose clock shows 1970. No group has this many elections. */
    private static final long TERM_MAX_BASE = 1L << 32;

    private MessageValidator() {}

    /**
     * Returns the highest term that a member accepts at a given time.
     *
     * <p>The limit grows by one each millisecond, which is faster than a group can hold elections. A forged message can
     * raise a term to the limit, but the next term is then acceptable a millisecond later, plus the clock skew between
     * the brokers. With a fixed limit, no election could follow. With a limit per message, repeated messages could
     * move one member out of reach of the others. Rejecting a message is equivalent to losing it, so safety does not
     * depend on the clock.
     */
    public static long termMax(long epochMillis) {
        return TERM_MAX_BASE + Math.max(0, epochMillis);
    }

    /**
     * Checks a message.
     *
     * @param termMax the result of {@link #termMax}
     * @throws IllegalArgumentException if the message is invalid
     */
    public static void validate(Message message, long termMax) {
        checkRange("term", message.term(), 0, termMax);
        if (message.from().equals(message.to())) {
            throw new IllegalArgumentException("sender and receiver are both broker " + message.to());
        }
        switch (message) {
            case Message.AppendRequest append -> validateAppend(append);
            case Message.Quiesce quiesce -> {
                validateAppend(quiesce.asHeartbeat());
                // A leader's log ends with an entry of its own term.
                checkRange("term of the last entry", quiesce.last().term(), quiesce.term(), quiesce.term());
            }
            case Message.InstallSnapshot install -> {
                checkSnapshot(install.snapshot(), install.term());
                checkRange(
                        "snapshot offset",
                        install.offset(),
                        0,
                        install.snapshot().transferBytes());
            }
            case Message.SnapshotReceived received -> {
                checkSnapshot(received.snapshot(), received.term());
                checkRange(
                        "received bytes",
                        received.bytes(),
                        0,
                        received.snapshot().transferBytes());
            }
            case Message.AppendAccepted accepted -> checkIndex("match index", accepted.matchIndex());
            case Message.AppendRejected rejected -> {
                checkIndex("previous index", rejected.previousIndex());
                checkPosition(rejected.hint(), rejected.term());
            }
            case Message.VoteRequest request -> checkPosition(request.lastPosition(), request.term());
            case Message.PreVoteRequest request -> checkPosition(request.lastPosition(), request.term());
            case Message.ReadIndexResponse response -> {
                if (response.outcome() instanceof ReadOutcome.Ready ready) {
                    checkIndex("read index", ready.index());
                }
            }
            case Message.VoteResponse _,
                    Message.PreVoteResponse _,
                    Message.TimeoutNow _,
                    Message.Resigned _,
                    Message.LeadershipProbe _,
                    Message.LeadershipConfirmed _,
                    Message.ReadIndexRequest _,
                    Message.RebuildRequest _,
                    Message.Superseded _ -> {}
        }
    }

    private static void validateAppend(Message.AppendRequest append) {
        checkRange("leader term", append.term(), 1, Long.MAX_VALUE);
        checkPosition(append.previous(), append.term());
        checkIndex("commit index", append.commitIndex());
        long index = append.previous().index();
        long term = append.previous().term();
        for (Entry entry : append.entries()) {
            index++;
            checkRange("entry index", entry.index(), index, index);
            checkRange("entry term", entry.term(), term, append.term());
            term = entry.term();
            if (entry.type() == EntryType.CONFIGURATION) {
                var _ = MembershipCodec.decode(entry.payload());
            }
        }
    }

    private static void checkSnapshot(SnapshotId snapshot, long term) {
        checkRange("snapshot index", snapshot.position().index(), 1, INDEX_MAX);
        checkPosition(snapshot.position(), term);
        checkRange("snapshot size", snapshot.sizeBytes(), 1, Integer.MAX_VALUE);
        checkRange("compacted log size", snapshot.compactedLog().sizeBytes(), 0, INDEX_MAX);
    }

    private static void checkPosition(LogPosition position, long senderTerm) {
        checkIndex("log index", position.index());
        boolean isStart = position.index() == 0;
        checkRange("log term", position.term(), isStart ? 0 : 1, isStart ? 0 : senderTerm);
    }

    private static void checkIndex(String name, long index) {
        checkRange(name, index, 0, INDEX_MAX);
    }

    private static void checkRange(String name, long value, long min, long max) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(name + " is " + value + "; it must be between " + min + " and " + max);
        }
    }
}
