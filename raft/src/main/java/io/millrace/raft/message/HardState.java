package io.millrace.raft.message;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.ConfigurationHistory;
import io.millrace.raft.model.NodeId;
import java.util.List;
import java.util.Optional;

/**
 * The persistent state of a member, excluding the log (Raft §5.2, "persistent state on all servers").
 *
 * @param term the latest term seen
 * @param vote the candidate that received this member's vote in that term
 * @param incarnation identifies the member's disk; 0 for the original disk of a bootstrap member, and for each later
 *     disk {@link #nextIncarnation}, or a random value if the previous incarnation is unknown
 * @param recovering whether the member has replaced its disk or joined after bootstrap; it may then have lost earlier
 *     votes and acknowledgments, and does not vote until it knows of a committed configuration with this incarnation
 * @param configurations the configurations known to {@link ConfigurationHistory}, in its order
 */
public record HardState(
        long term, Optional<NodeId> vote, long incarnation, boolean recovering, List<Configuration> configurations) {
    public static final HardState INITIAL = new HardState(0, Optional.empty());

    public HardState {
        configurations = List.copyOf(configurations);
    }

    public HardState(long term, Optional<NodeId> vote) {
        this(term, vote, 0, false, List.of());
    }

    /**
     * Returns the initial state of a member that joins a group or has lost all or part of its disk.
     *
     * @param term at least the term of the last entry in its log, if it still has one
     * @param vote the vote in that term, if known
     * @param incarnation a new, non-zero incarnation
     */
    public static HardState recovering(long term, Optional<NodeId> vote, long incarnation) {
        if (incarnation == 0) {
            throw new IllegalArgumentException("incarnation 0 is reserved for the original disk of a bootstrap member");
        }
        return new HardState(term, vote, incarnation, true, List.of());
    }

    /** Returns the incarnation that follows a known one. The result is never 0. */
    public static long nextIncarnation(long incarnation) {
        return incarnation == -1 ? 1 : incarnation + 1;
    }

    /** Returns the incarnation that {@link #nextIncarnation} replaces with this one, or 0 for 0, which is the first. */
    public static long previousIncarnation(long incarnation) {
        return incarnation == 0 ? 0 : incarnation - 1;
    }

    /** Returns whether an incarnation is known to be earlier than another. Random incarnations have no order. */
    public static boolean isEarlierIncarnation(long incarnation, long other) {
        return incarnation != other && (incarnation == 0 || nextIncarnation(incarnation) == other);
    }

    public HardState recovered() {
        return new HardState(term, vote, incarnation, false, configurations);
    }

    public HardState inTerm(long newTerm) {
        return new HardState(newTerm, Optional.empty(), incarnation, recovering, configurations);
    }

    public HardState votingFor(NodeId candidate) {
        return new HardState(term, Optional.of(candidate), incarnation, recovering, configurations);
    }

    public HardState withConfigurations(List<Configuration> newConfigurations) {
        return new HardState(term, vote, incarnation, recovering, newConfigurations);
    }
}
