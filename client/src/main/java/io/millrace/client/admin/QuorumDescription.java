package io.millrace.client.admin;

import java.util.List;
import java.util.Optional;

/**
 * The brokers that vote on the cluster's metadata. Immutable.
 *
 * @param quorumSize the number of voters that the controller promotes brokers up to ({@code cluster.quorum-size})
 * @param members in the order of broker ids. Brokers that are not listed hold a copy of the metadata and may be promoted
 */
public record QuorumDescription(int quorumSize, List<Member> members) {
    /** The part that a broker has in the quorum. */
    public enum Role {
        /** A voter. */
        VOTER,
        /** A voter that lost its log and cannot vote until it has caught up. */
        RECOVERING,
        /** Will be promoted when it has caught up. */
        JOINING,
        /** Will be demoted when the other voters are ready. */
        LEAVING,
        /** Removed with {@link Admin#removeVoter}, and not promoted automatically. */
        EXCLUDED,
        /** A role that this client does not know. */
        UNKNOWN
    }

    /**
     * A broker with a role in the quorum.
     *
     * @param alive whether the responding broker can reach it
     */
    public record Member(int brokerId, Role role, boolean alive) {}

    /** Copies the list. */
    public QuorumDescription {
        members = List.copyOf(members);
    }

    /** The role of a broker; empty if it has none. */
    public Optional<Role> roleOf(int brokerId) {
        return members.stream()
                .filter(member -> member.brokerId() == brokerId)
                .map(Member::role)
                .findFirst();
    }
}
