package io.millrace.partition.sim;

import io.millrace.partition.raft.NodeId;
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
abstract class Strikes {
    final SplittableRandom random;
    private final Site site;
    private final Faults faults;
    private final List<NodeId> nodes;
    private final int weights;
    private boolean stopped;

    Strikes(Site site, Faults faults, Collection<NodeId> nodes, SplittableRandom random) {
        this.site = site;
        this.faults = faults;
        this.nodes = new ArrayList<>(nodes);
        this.random = random;
        this.weights =
                faults.strikes().values().stream().mapToInt(weight -> weight).sum();
    }

    /** Injects the fault, and returns whether that was possible. */
    abstract boolean strike(Fault fault);

    void start() {
        site.timeline.after(1 + random.nextLong(2 * faults.chaosEveryMicros()), () -> {
            if (!stopped) {
                strike();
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

    private void strike() {
        int choice = random.nextInt(weights);
        for (Map.Entry<Fault, Integer> strike : faults.strikes().entrySet()) {
            choice -= strike.getValue();
            if (choice < 0) {
                if (strike(strike.getKey())) {
                    site.counts.count(strike.getKey());
                }
                return;
            }
        }
    }

    final <T> T anyOf(List<T> some) {
        return some.get(random.nextInt(some.size()));
    }

    final NodeId anyNode() {
        return anyOf(nodes);
    }

    final boolean healLinks() {
        site.network.heal(faults.network());
        site.note("network healed");
        return true;
    }

    final boolean cutLinks() {
        Set<NodeId> side = new HashSet<>();
        if (random.nextBoolean()) {
            side.add(anyNode());
        } else {
            nodes.stream().filter(n -> random.nextBoolean()).forEach(side::add);
        }
        for (NodeId one : nodes) {
            for (NodeId other : nodes) {
                if (side.contains(one) != side.contains(other)) {
                    site.network.cut(one, other);
                }
            }
        }
        site.note("partitioned from the others: " + side);
        return true;
    }

    final boolean cutOneLink() {
        NodeId from = anyNode();
        NodeId to = anyNode();
        site.network.cut(from, to);
        site.note("cut: " + from + "→" + to);
        return true;
    }
}
