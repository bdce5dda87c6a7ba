package io.millrace.partition.sim;

import io.millrace.partition.raft.Input;
import io.millrace.partition.raft.NodeId;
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
    private static final long LOOKS_EVERY_MICROS_MAX = 1_500_000;
    private static final long CLOSES_WITHIN_MICROS = 50_000;

    private final World world;
    private final SplittableRandom random;
    private long sleeps;

    FailureDetector(World world, SplittableRandom random) {
        this.world = world;
        this.random = random;
    }

    /**
     * Watches the nodes until the member's watched set changes. A sole voter watches no node, but may still await a
     * learner.
     */
    void watch(Shell sleeper, Set<NodeId> nodes) {
        if (!nodes.isEmpty() || !sleeper.core().awaitedPeers().isEmpty()) {
            sleeps++;
            Map<NodeId, Integer> lives = new TreeMap<>();
            nodes.forEach(node -> lives.put(node, member(node).lives()));
            lookLater(sleeper, nodes, lives, false);
        }
    }

    /**
     * Reports that a process has ended and its connections were closed. Not used for power failures, which close no
     * connections.
     */
    void processEnded(NodeId ended) {
        for (Shell other : world.shells()) {
            boolean hears = world.conduct.detectsFailures()
                    && !world.network.isCut(ended, other.id())
                    && random.nextInt(10) > 0;
            if (hears) {
                NodeId said =
                        // a false positive, as if the connection to the leader had failed
                        random.nextInt(30) > 0 ? ended : other.leader().orElse(ended);
                world.timeline.after(
                        1 + random.nextLong(CLOSES_WITHIN_MICROS),
                        () -> other.deliver(new Input.PeerUnreachable(said)));
            }
        }
    }

    /** Returns how many times a member has quiesced. */
    long sleeps() {
        return sleeps;
    }

    private void lookLater(Shell sleeper, Set<NodeId> nodes, Map<NodeId, Integer> lives, boolean suspicious) {
        world.timeline.after(1 + random.nextLong(LOOKS_EVERY_MICROS_MAX), () -> {
            if (sleeper.hasStopped() || sleeper.watched() != nodes) {
                return;
            }
            boolean falseAlarm = !world.faults.equals(Faults.NONE) && random.nextInt(30) == 0;
            boolean suspectsSomebody = false;
            for (Map.Entry<NodeId, Integer> node : lives.entrySet()) {
                boolean lost = world.conduct.detectsFailures() && isLost(sleeper.id(), node.getKey(), node.getValue());
                suspectsSomebody |= lost;
                if (falseAlarm || (lost && suspicious)) {
                    sleeper.deliver(new Input.PeerUnreachable(node.getKey()));
                    return;
                }
            }
            for (NodeId absent : sleeper.core().awaitedPeers()) {
                if (!isLost(sleeper.id(), absent, member(absent).lives())) {
                    sleeper.deliver(new Input.PeerReachable(absent));
                    return;
                }
            }
            lookLater(sleeper, nodes, lives, suspectsSomebody);
        });
    }

    /** Returns an active leader's view of whether a node is reachable. The result is occasionally wrong. */
    boolean believesReachable(NodeId from, NodeId node) {
        boolean wrong = !world.faults.equals(Faults.NONE) && random.nextInt(50) == 0;
        return wrong
                == (world.conduct.detectsFailures()
                        && isLost(from, node, member(node).lives()));
    }

    private boolean isLost(NodeId from, NodeId node, int life) {
        Shell shell = member(node).shell();
        return shell == null
                || !shell.isRunning()
                || member(node).lives() != life
                || world.network.isCut(from, node)
                || world.network.isCut(node, from);
    }

    private Member member(NodeId node) {
        return Objects.requireNonNull(world.members.get(node));
    }
}
