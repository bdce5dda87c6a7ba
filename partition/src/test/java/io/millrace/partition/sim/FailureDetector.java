package io.millrace.partition.sim;

import io.millrace.partition.raft.message.Input;
import io.millrace.partition.raft.model.NodeId;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;

/**
 * A simulated failure detector. It notifies a quiesced member when a watched node is unreachable or has restarted, with
 * a delay of seconds and occasional false positives. It also notifies most members when a process's connections close.
 */
final class FailureDetector {
    private static final long CHECK_INTERVAL_MICROS_MAX = 1_500_000;
    private static final long CLOSES_WITHIN_MICROS = 50_000;

    private final World world;
    private final SplittableRandom random;
    private long quiesceCount;

    FailureDetector(World world, SplittableRandom random) {
        this.world = world;
        this.random = random;
    }

    /**
     * Watches the nodes until the member's watched set changes. A sole voter watches no node, but may still await a
     * learner.
     */
    void watch(Shell quiesced, Set<NodeId> nodes) {
        if (!nodes.isEmpty() || !quiesced.core().awaitedPeers().isEmpty()) {
            quiesceCount++;
            Map<NodeId, Integer> startCounts = new TreeMap<>();
            nodes.forEach(node -> startCounts.put(node, member(node).startCount()));
            scheduleCheck(quiesced, nodes, startCounts, false);
        }
    }

    /**
     * Reports that a process has ended and its connections were closed. Not used for power failures, which close no
     * connections.
     */
    void processEnded(NodeId ended) {
        for (Shell other : world.shells()) {
            boolean isNotified = world.behavior.detectsFailures()
                    && !world.network.isCut(ended, other.id())
                    && random.nextInt(10) > 0;
            if (isNotified) {
                NodeId reported =
                        // a false positive, as if the connection to the leader had failed
                        random.nextInt(30) > 0 ? ended : other.leader().orElse(ended);
                world.timeline.after(
                        1 + random.nextLong(CLOSES_WITHIN_MICROS),
                        () -> other.deliver(new Input.PeerUnreachable(reported)));
            }
        }
    }

    /** Returns how many times a member has quiesced. */
    long quiesceCount() {
        return quiesceCount;
    }

    private void scheduleCheck(
            Shell quiesced, Set<NodeId> nodes, Map<NodeId, Integer> startCounts, boolean suspicious) {
        world.timeline.after(1 + random.nextLong(CHECK_INTERVAL_MICROS_MAX), () -> {
            if (quiesced.hasStopped() || quiesced.watched() != nodes) {
                return;
            }
            boolean falseAlarm = !world.faults.equals(FaultProfile.NONE) && random.nextInt(30) == 0;
            boolean suspectsAny = false;
            for (Map.Entry<NodeId, Integer> node : startCounts.entrySet()) {
                boolean lost =
                        world.behavior.detectsFailures() && isLost(quiesced.id(), node.getKey(), node.getValue());
                suspectsAny |= lost;
                if (falseAlarm || (lost && suspicious)) {
                    quiesced.deliver(new Input.PeerUnreachable(node.getKey()));
                    return;
                }
            }
            for (NodeId absent : quiesced.core().awaitedPeers()) {
                if (!isLost(quiesced.id(), absent, member(absent).startCount())) {
                    quiesced.deliver(new Input.PeerReachable(absent));
                    return;
                }
            }
            scheduleCheck(quiesced, nodes, startCounts, suspectsAny);
        });
    }

    /** Returns an active leader's view of whether a node is reachable. The result is occasionally wrong. */
    boolean believesReachable(NodeId from, NodeId node) {
        boolean wrong = !world.faults.equals(FaultProfile.NONE) && random.nextInt(50) == 0;
        return wrong
                == (world.behavior.detectsFailures()
                        && isLost(from, node, member(node).startCount()));
    }

    private boolean isLost(NodeId from, NodeId node, int startCount) {
        Shell shell = member(node).shell();
        return shell == null
                || !shell.isRunning()
                || member(node).startCount() != startCount
                || world.network.isCut(from, node)
                || world.network.isCut(node, from);
    }

    private SimulatedMember member(NodeId node) {
        return Objects.requireNonNull(world.members.get(node));
    }
}
