package io.millrace.raft.sim;

import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.environment.FaultProfile;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The simulated failure detector of one run of a member. Like {@code PeerMonitor}, it reports every change of every
 * other node, and it reports a restart as unreachable and then reachable. Reports are late by up to three seconds, and
 * some are false while faults are injected. A member with a {@link MemberSupervisor} uses the detector of its broker.
 */
final class FailureDetector {
    private static final long CHECK_INTERVAL_MICROS_MAX = 1_500_000;
    private static final long CONNECTION_DELAY_MICROS_MAX = 50_000;

    private final RunningReplica replica;
    private final World world;
    private final SplittableRandom random;
    /** The start count of each node that is considered reachable. */
    private final Map<NodeId, Integer> reachable = new TreeMap<>();
    /** The nodes that were silent at the last check. */
    private final Set<NodeId> suspected = new TreeSet<>();

    FailureDetector(RunningReplica replica, World world, SplittableRandom random) {
        this.replica = replica;
        this.world = world;
        this.random = random;
    }

    /** Starts the checks. The initial state is not reported, so the member must query {@link #isReachable}. */
    void start() {
        if (replica.member.supervisor != null) {
            return;
        }
        world.members.values().stream()
                .filter(this::isHeard)
                .forEach(other -> reachable.put(other.id, other.startCount()));
        scheduleCheck();
    }

    boolean isReachable(NodeId node) {
        MemberSupervisor supervisor = replica.member.supervisor;
        return node.equals(replica.id())
                || (supervisor == null ? reachable.containsKey(node) : supervisor.isReachable(node.value()));
    }

    /** Usually notices at once that a process has opened or closed its connections. A power failure closes none. */
    void onConnectionsChanged(SimulatedMember other) {
        if (replica.member.supervisor == null
                && !world.network.isCut(other.id, replica.id())
                && random.nextInt(10) > 0) {
            world.timeline.after(1 + random.nextLong(CONNECTION_DELAY_MICROS_MAX), () -> {
                suspected.add(other.id);
                check(other);
            });
        }
    }

    private void scheduleCheck() {
        world.timeline.after(1 + random.nextLong(CHECK_INTERVAL_MICROS_MAX), () -> {
            if (!replica.hasStopped()) {
                world.members.values().forEach(this::check);
                scheduleCheck();
            }
        });
    }

    private void check(SimulatedMember other) {
        if (!replica.isRunning() || other.id.equals(replica.id()) || !world.behavior.detectsFailures()) {
            return;
        }
        if (!isHeard(other)) {
            if (!suspected.add(other.id)) {
                reportUnreachable(other.id);
            }
            return;
        }
        suspected.remove(other.id);
        if (!Objects.equals(reachable.get(other.id), other.startCount())) {
            reportUnreachable(other.id);
            reachable.put(other.id, other.startCount());
            replica.tell(new RaftCommand.ReachabilityChanged(other.id.value(), true));
        } else if (injectsReport()) {
            reportUnreachable(other.id); // a false positive, which the next check corrects
        } else if (injectsReport()) {
            replica.tell(new RaftCommand.ReachabilityChanged(other.id.value(), true)); // a new route
        }
    }

    private boolean injectsReport() {
        return random.nextInt(30) == 0 && !world.faults.equals(FaultProfile.NONE) && !world.faults.hasOnlySlowDisks();
    }

    private void reportUnreachable(NodeId node) {
        if (reachable.remove(node) != null) {
            replica.tell(new RaftCommand.ReachabilityChanged(node.value(), false));
        }
    }

    private boolean isHeard(SimulatedMember other) {
        RunningReplica running = other.replica();
        return !world.behavior.detectsFailures()
                || (running != null
                        && running.isRunning()
                        && !world.network.isCut(replica.id(), other.id)
                        && !world.network.isCut(other.id, replica.id()));
    }
}
