package io.millrace.coordinator.classic;

import io.millrace.protocol.Bytes;
import java.util.List;
import java.util.Map;

/**
 * An immutable snapshot of a classic group. The coordinator's log stores it in one record.
 *
 * @param protocolType such as {@code consumer} or {@code connect}
 * @param protocol the protocol that was selected for the generation, or empty if there is none
 * @param leader the id of the generation's leader, or empty if there is none
 * @param members in the order in which they joined
 * @param assignments the assignments by member id; a member without an entry has an empty assignment
 */
public record ClassicGroupMetadata(
        int generation,
        Phase phase,
        String protocolType,
        String protocol,
        String leader,
        List<ClassicMember> members,
        Map<String, Bytes> assignments) {

    /** Kafka's states of a classic group. */
    public enum Phase {
        EMPTY,
        /** The coordinator waits for the members to join. */
        PREPARING_REBALANCE,
        /** The coordinator waits for the leader's assignment. */
        COMPLETING_REBALANCE,
        STABLE
    }

    public ClassicGroupMetadata {
        members = List.copyOf(members);
        assignments = Map.copyOf(assignments);
    }

    public static ClassicGroupMetadata empty(int generation) {
        return new ClassicGroupMetadata(generation, Phase.EMPTY, "", "", "", List.of(), Map.of());
    }

    public Bytes assignment(String memberId) {
        return assignments.getOrDefault(memberId, Bytes.EMPTY);
    }
}
