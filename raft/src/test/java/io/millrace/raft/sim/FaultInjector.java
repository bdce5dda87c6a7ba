package io.millrace.raft.sim;

import io.millrace.raft.model.NodeId;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;

/**
 * The base class of fault injectors. It periodically injects a fault from a profile and counts it, and implements the
 * network faults.
 */
abstract class FaultInjector {
    final SplittableRandom random;
    private final Environment environment;
    private final FaultProfile faults;
    private final List<NodeId> nodes;
    private final int totalWeight;
    private boolean stopped;

    FaultInjector(Environment environment, FaultProfile faults, Collection<NodeId> nodes, SplittableRandom random) {
        this.environment = environment;
        this.faults = faults;
        this.nodes = new ArrayList<>(nodes);
        this.random = random;
        this.totalWeight = faults.faultWeights().values().stream()
                .mapToInt(weight -> weight)
                .sum();
    }

    /** Injects the fault, and returns whether that was possible. */
    abstract boolean inject(Fault fault);

    void start() {
        environment.timeline.after(1 + random.nextLong(2 * faults.chaosEveryMicros()), () -> {
            if (!stopped) {
                inject();
                start();
            }
        });
    }

    void stop() {
        stopped = true;
    }

    boolean hasStopped() {
        return stopped;
    }

    private void inject() {
        int choice = random.nextInt(totalWeight);
        for (Map.Entry<Fault, Integer> entry : faults.faultWeights().entrySet()) {
            choice -= entry.getValue();
            if (choice < 0) {
                if (inject(entry.getKey())) {
                    environment.counts.count(entry.getKey());
                }
                return;
            }
        }
    }

    final <T> T anyOf(List<T> candidates) {
        return candidates.get(random.nextInt(candidates.size()));
    }

    final NodeId anyNode() {
        return anyOf(nodes);
    }

    final boolean healNetwork() {
        environment.network.heal(faults.network());
        environment.note("network healed");
        return true;
    }

    final boolean partitionNetwork() {
        Set<NodeId> side = new HashSet<>();
        if (random.nextBoolean()) {
            side.add(anyNode());
        } else {
            nodes.stream().filter(n -> random.nextBoolean()).forEach(side::add);
        }
        for (NodeId one : nodes) {
            for (NodeId other : nodes) {
                if (side.contains(one) != side.contains(other)) {
                    environment.network.cut(one, other);
                }
            }
        }
        environment.note("partitioned from the others: " + side);
        return true;
    }

    final boolean partitionOneWay() {
        NodeId from = anyNode();
        NodeId to = anyNode();
        environment.network.cut(from, to);
        environment.note("cut: " + from + "→" + to);
        return true;
    }
}
