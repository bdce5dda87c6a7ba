package io.millrace.raft.runtime;

import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.message.HardState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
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
public record PersistedHardState(
        long term,
        @Nullable Integer vote,
        long incarnation,
        boolean recovering,
        @Nullable List<StoredConfiguration> configurations)
        implements JacksonSerializable {

    /** A configuration and the position of its log entry. */
    record StoredConfiguration(long index, long term, List<StoredMember> members) {}

    /** @param type the name of a {@link MemberType} constant */
    record StoredMember(int broker, String type, long incarnation) {}

    static PersistedHardState of(HardState state) {
        return new PersistedHardState(
                state.term(),
                state.vote().map(NodeId::value).orElse(null),
                state.incarnation(),
                state.recovering(),
                state.configurations().stream()
                        .map(PersistedHardState::toStored)
                        .toList());
    }

    private static StoredConfiguration toStored(Configuration configuration) {
        List<StoredMember> members = configuration.membership().members().entrySet().stream()
                .map(member -> new StoredMember(
                        member.getKey().value(),
                        member.getValue().type().name(),
                        member.getValue().incarnation()))
                .toList();
        return new StoredConfiguration(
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
                                .map(PersistedHardState::toConfiguration)
                                .toList());
    }

    private static Configuration toConfiguration(StoredConfiguration stored) {
        TreeMap<NodeId, Membership.Member> members = new TreeMap<>();
        for (StoredMember member : stored.members()) {
            members.put(
                    new NodeId(member.broker()),
                    new Membership.Member(MemberType.valueOf(member.type()), member.incarnation()));
        }
        return new Configuration(new LogPosition(stored.index(), stored.term()), new Membership(members));
    }
}
