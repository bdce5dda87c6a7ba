package io.millrace.partition.replica;

import io.millrace.partition.serialization.SerialName;
import io.millrace.partition.raft.Configuration;
import io.millrace.partition.raft.HardState;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Membership;
import io.millrace.partition.raft.Membership.Standing;
import io.millrace.partition.raft.NodeId;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The journaled form of {@link HardState}. It serves as both the event and the state, because each event replaces the
 * whole state.
 *
 * @param vote a broker id, or null if no vote was cast
 * @param incarnation 0 in journals written before this field existed
 * @param configurations null in journals written before this field existed
 */
@SerialName("raft.hard-state")
record TermAndVote(
        long term, @Nullable Integer vote, long incarnation, boolean recovering, @Nullable List<Noted> configurations)
        implements ControlMessage {

    /** A configuration and the position of its log entry. */
    record Noted(long index, long term, List<NotedMember> members) {}

    /** @param standing the name of a {@link Standing} constant */
    record NotedMember(int broker, String standing, long incarnation) {}

    static TermAndVote of(HardState state) {
        return new TermAndVote(
                state.term(),
                state.vote().map(NodeId::value).orElse(null),
                state.incarnation(),
                state.recovering(),
                state.configurations().stream().map(TermAndVote::note).toList());
    }

    private static Noted note(Configuration configuration) {
        List<NotedMember> members = configuration.membership().members().entrySet().stream()
                .map(member -> new NotedMember(
                        member.getKey().value(),
                        member.getValue().standing().name(),
                        member.getValue().incarnation()))
                .toList();
        return new Noted(
                configuration.position().index(), configuration.position().term(), members);
    }

    HardState toHardState() {
        return new HardState(
                term,
                Optional.ofNullable(vote).map(NodeId::new),
                incarnation,
                recovering,
                configurations == null
                        ? List.of()
                        : configurations.stream()
                                .map(TermAndVote::toConfiguration)
                                .toList());
    }

    private static Configuration toConfiguration(Noted noted) {
        TreeMap<NodeId, Membership.Member> members = new TreeMap<>();
        for (NotedMember member : noted.members()) {
            members.put(
                    new NodeId(member.broker()),
                    new Membership.Member(Standing.valueOf(member.standing()), member.incarnation()));
        }
        return new Configuration(new LogPosition(noted.index(), noted.term()), new Membership(members));
    }
}
