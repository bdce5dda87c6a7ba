package io.millrace.client.admin;

import java.util.List;
import java.util.Optional;

/**
 * The metadata quorum, which consists of the brokers that vote on the cluster's metadata. Immutable.
 *
 * @param quorumSize the target number of voters ({@code cluster.quorum-size}); the controller promotes brokers until it
 *     is reached
 * @param members the brokers with a role in the quorum, ordered by id. Brokers that are not listed hold a copy of the
 *     metadata and may be promoted
 */
public record QuorumDescription(int quorumSize, List<Member> members) {
    /** A broker's role in the quorum. */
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
     * A broker with a role in the quorum. Immutable.
     *
     * @param brokerId the id of the broker
     * @param role its role
     * @param alive whether the responding broker can reach it
     */
    public record Member(int brokerId, Role role, boolean alive) {}

    /**
     * Creates a description with a copy of the list of members.
     *
     * @param quorumSize the target number of voters ({@code cluster.quorum-size})
     * @param members the brokers with a role in the quorum, ordered by id
     */
    public QuorumDescription {
        members = List.copyOf(members);
    }

    /**
     * Returns a broker's role in the quorum.
     *
     * @param brokerId the id of the broker
     * @return the role, or empty if the broker has none
     */
    public Optional<Role> roleOf(int brokerId) {
        return members.stream()
                .filter(member -> member.brokerId() == brokerId)
                .map(Member::role)
                .findFirst();
    }
}
