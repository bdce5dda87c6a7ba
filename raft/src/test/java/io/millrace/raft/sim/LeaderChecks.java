package io.millrace.raft.sim;

import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.Input;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.sim.model.Batches;
import io.millrace.raft.sim.model.Property;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Checks on leaders beyond safety: no needless elections, no leadership without a quorum, and bounded in-flight data.
 */
final class LeaderChecks {
    /** The time after an election during which further elections are tolerated. */
    private static final long SETTLE_MICROS = 10_000_000;

    private record Contact(NodeId leader, NodeId from) {}

    private final World world;
    private final RaftSettings settings;
    private final boolean onlyDisksAreSlow;
    /**
     * The last contact in milliseconds on the leader's clock. It is reset when the leader is elected or wakes from
     * quiescence.
     */
    private final Map<Contact, Long> contactMillis = new HashMap<>();

    private final Map<NodeId, Membership> memberships = new HashMap<>();
    private final Set<NodeId> quiesced = new TreeSet<>();
    private @Nullable NodeId elected;
    private long electedMicros = Long.MAX_VALUE;
    /** The time of the last leadership transfer. The resulting leader change does not count as a needless election. */
    private long transferMicros = Long.MIN_VALUE / 2;

    LeaderChecks(World world) {
        this.world = world;
        this.settings = world.scenario.settings();
        this.onlyDisksAreSlow =
                world.scenario.faults().hasOnlySlowDisks() && settings.quiesceAfterMillis() == RaftSettings.NEVER;
    }

    void roleChanged(NodeId node, RaftEvent.RoleChanged change) {
        boolean onlySlowDisks = onlyDisksAreSlow && world.faults.equals(world.scenario.faults());
        boolean settled = electedMicros != Long.MAX_VALUE
                && world.timeline.nowMicros() > Math.max(electedMicros, transferMicros) + SETTLE_MICROS;
        world.checks.check(
                !onlySlowDisks || !settled || (change.role() == Role.FOLLOWER && !node.equals(elected)),
                Property.STABLE_LEADER_WITH_SLOW_DISKS,
                "%s becomes %s in term %s",
                node,
                change.role(),
                change.term());
        if (change.role() == Role.LEADER) {
            elected = node;
            electedMicros = world.timeline.nowMicros();
            world.members.keySet().forEach(member -> recordContact(node, member));
        }
    }

    void onTransfer() {
        transferMicros = world.timeline.nowMicros();
    }

    private void recordContact(NodeId by, NodeId from) {
        SimulatedMember member = world.members.get(by);
        if (member != null) {
            contactMillis.put(new Contact(by, from), member.clock.nowMillis());
        }
    }

    void stepped(RunningReplica replica, Input input) {
        if (!replica.considersItselfLeader()) {
            quiesced.remove(replica.id());
            return;
        }
        if (replica.core().isQuiesced()) {
            quiesced.add(replica.id());
        } else if (quiesced.remove(replica.id())) {
            world.members.keySet().forEach(member -> recordContact(replica.id(), member));
        } else if (input instanceof Input.Received received
                && received.message().term() == replica.core().term()) {
            recordContact(replica.id(), received.message().from());
        } else if (input instanceof Input.TimePassed) {
            checkQuorum(replica);
        } else if (input instanceof Input.Sent) {
            checkInflightLimit(replica);
        }
    }

    private void checkQuorum(RunningReplica leader) {
        Membership membership = leader.core().membership();
        if (!membership.equals(memberships.put(leader.id(), membership))) {
            membership.voters().forEach(voter -> recordContact(leader.id(), voter)); // some voters may be new
        }
        long now = leader.member.clock.nowMillis();
        long timeoutMillis = settings.silenceMillisMax() + settings.electionTimeoutMillisMin();
        long active = membership.voters().stream()
                .filter(voter -> voter.equals(leader.id())
                        || now - contactMillis.getOrDefault(new Contact(leader.id(), voter), 0L) <= timeoutMillis)
                .count();
        world.checks.check(
                active >= membership.quorum(),
                Property.CHECK_QUORUM,
                "%s leads term %s, but only %s voters have responded within %s ms",
                leader.id(),
                leader.core().term(),
                active,
                timeoutMillis);
    }

    private void checkInflightLimit(RunningReplica leader) {
        for (Map.Entry<NodeId, RaftStatus.Peer> peer :
                leader.core().status().peers().entrySet()) {
            long limit =
                    settings.inflightBytesMax() + (long) Math.max(settings.appendBytesMax(), Batches.ENTRY_BYTES_MAX);
            world.checks.check(
                    peer.getValue().inflightBytes() <= limit,
                    Property.BOUNDED,
                    "%s bytes are in flight from %s to %s",
                    peer.getValue().inflightBytes(),
                    leader.id(),
                    peer.getKey());
        }
    }
}
