package io.millrace.raft.core;

import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Role;
import java.util.Optional;

/**
 * A way in which a well-formed message contradicts what its receiver knows. The core treats each of them as a broken
 * invariant, so a caller that does not trust the sender checks first ({@link RaftCore#findContradiction}).
 */
public enum Contradiction {
    SECOND_LEADER("it claims to come from the leader of a term in which this replica is the leader"),
    UNKNOWN_INDEX("it acknowledges an index beyond the end of this leader's log"),
    VERIFIED_ENTRY("it conflicts with an entry that the same leader has sent before"),
    /**
     * The only one that correct members can cause: a majority may lose committed entries
     * (docs/dev/storage.md#flush-policies).
     */
    COMMITTED_ENTRY("it conflicts with a committed entry");

    private final String description;

    Contradiction(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }

    static Optional<Contradiction> find(RaftState state, Message message) {
        if (message.term() < state.term()) {
            return Optional.empty(); // The core does not use the contents of a stale message.
        }
        boolean isOwnTerm = state.role() == Role.LEADER && message.term() == state.term();
        return switch (message) {
            case Message.AppendAccepted accepted ->
                when(isOwnTerm && accepted.matchIndex() > state.log().lastIndex(), UNKNOWN_INDEX);
            case Message.LeadershipProbe _ -> when(isOwnTerm, SECOND_LEADER);
            case Message.InstallSnapshot install ->
                isOwnTerm
                        ? Optional.of(SECOND_LEADER)
                        : when(
                                conflictsWithCommitted(
                                        state.log(), install.snapshot().position()),
                                COMMITTED_ENTRY);
            case Message.Quiesce quiesce -> find(state, quiesce.asHeartbeat());
            case Message.AppendRequest append -> isOwnTerm ? Optional.of(SECOND_LEADER) : findInEntries(state, append);
            default -> Optional.empty();
        };
    }

    private static Optional<Contradiction> findInEntries(RaftState state, Message.AppendRequest append) {
        RaftLog log = state.log();
        if (conflictsWithCommitted(log, append.previous())) {
            return Optional.of(COMMITTED_ENTRY);
        }
        if (!log.matchesAt(append.previous())) {
            return Optional.empty(); // The core rejects the request without looking at its entries.
        }
        boolean isSameLeader = append.term() == state.term() && state.hasLeader(append.from());
        for (Entry entry : append.entries()) {
            if (entry.index() > log.lastIndex()) {
                break;
            } else if (conflictsWithCommitted(log, entry.position())) {
                return Optional.of(COMMITTED_ENTRY);
            } else if (entry.index() > log.commitIndex() && !log.terms().contains(entry.position())) {
                return when(isSameLeader && entry.index() <= log.verifiedIndex(), VERIFIED_ENTRY);
            }
        }
        return Optional.empty();
    }

    private static boolean conflictsWithCommitted(RaftLog log, LogPosition position) {
        return position.index() >= log.start().index()
                && position.index() <= log.commitIndex()
                && !log.terms().contains(position);
    }

    private static Optional<Contradiction> when(boolean condition, Contradiction contradiction) {
        return condition ? Optional.of(contradiction) : Optional.empty();
    }
}
