package io.millrace.raft.sim;

import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipChange;
import io.millrace.raft.membership.MembershipChange.AddLearner;
import io.millrace.raft.membership.MembershipChange.Demote;
import io.millrace.raft.membership.MembershipChange.Promote;
import io.millrace.raft.membership.MembershipChange.Remove;
import io.millrace.raft.model.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Generates membership changes and limits disk faults, so that the group can always elect a leader again. A group in
 * which a majority of the voters has lost its disks stays safe but is unavailable forever, and tests nothing further.
 */
final class MembershipChanges {
    private final World world;
    private final SplittableRandom random;

    MembershipChanges(World world, SplittableRandom random) {
        this.world = world;
        this.random = random;
    }

    /** Requests a random plausible change from a member that may be the leader. */
    void requestRandomChange(RunningReplica replica) {
        Membership current = replica.core().membership();
        List<NodeId> all = new ArrayList<>(world.members.keySet());
        NodeId any = all.get(random.nextInt(all.size()));
        MembershipChange change;
        if (!current.contains(any)) {
            change = new AddLearner(any);
        } else if (!current.isVoter(any)) {
            change = random.nextInt(4) > 0 ? new Promote(any) : new Remove(any);
        } else {
            change = random.nextBoolean() ? new Demote(any) : new Remove(any);
        }
        replica.changeMembership(change);
    }

    /**
     * Returns whether a change may start now. A group must not lose a healthy voter while another member is unhealthy,
     * or gain an unhealthy one.
     */
    boolean mayStart(MembershipChange change) {
        SimulatedMember member = world.members.get(change.node());
        if (change instanceof AddLearner) {
            return member != null && !member.isCorrupted();
        } else if (change instanceof Promote) {
            return member != null && member.isHealthy();
        }
        return world.members.values().stream().allMatch(SimulatedMember::isHealthy);
    }

    /**
     * Returns whether a healthy majority of voters remains if this member's disk fails. That must hold in every
     * configuration that may be in effect, even if its unhealthy learners are promoted. A member that lost its disk
     * counts as unhealthy until it is a voter again, because of this scenario:
     *
     * <pre>
     * members 1, 2, 4; returning 3, 5   leader 4 promotes 5, so the voters are 1, 2, 4 and 5
     *                                   2 has that entry; 5 instead has the first entry of 4's next term
     * 4 loses its disk                  2 needs three of four votes; 5 has the better log and refuses,
     *                                   but does not campaign because its own log says it is not a voter
     * </pre>
     *
     * <p>Three lost disks are then too many for five members, although at most one voter had lost its disk at any time.
     */
    boolean mayLoseDataOf(SimulatedMember victim) {
        return world.checks.possibleConfigurations().allMatch(configuration -> {
            long healthy = 0;
            long voters = 0;
            for (NodeId node : configuration.members().keySet()) {
                SimulatedMember member = world.members.get(node);
                boolean isHealthy = member != null
                        && member != victim
                        && member.isHealthy()
                        && configuration.incarnationOf(node) == member.incarnation();
                if (configuration.isVoter(node) || isRejoining(configuration, node) || !isHealthy) {
                    voters++;
                    healthy += isHealthy && configuration.isVoter(node) ? 1 : 0;
                }
            }
            return !configuration.contains(victim.id) || healthy > voters / 2;
        });
    }

    private static boolean isRejoining(Membership configuration, NodeId node) {
        Membership.Member member = configuration.members().get(node);
        return member != null && member.type() == Membership.MemberType.REJOINING;
    }
}
