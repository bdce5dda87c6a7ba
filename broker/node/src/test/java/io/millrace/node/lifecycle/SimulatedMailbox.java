package io.millrace.node.lifecycle;

import java.util.ArrayDeque;

/** The mailbox of an actor on a {@link SimulatedNode}. Tasks run in order, after random delays, while the node runs. */
final class SimulatedMailbox {
    private static final long PAUSE_POLL_MICROS = 50_000;

    private final SimulatedNode node;
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();

    SimulatedMailbox(SimulatedNode node) {
        this.node = node;
    }

    void add(Runnable task) {
        tasks.add(task);
        if (tasks.size() == 1) {
            node.cluster.brokers.after(node.cluster.delayMicros(300), this::drain);
        }
    }

    void addAfter(long micros, Runnable task) {
        node.cluster.brokers.after(micros, () -> add(task));
    }

    private void drain() {
        while (!tasks.isEmpty() && node.isResponsive()) {
            tasks.element().run();
            tasks.remove();
        }
        if (!tasks.isEmpty() && node.isAlive()) {
            node.cluster.brokers.after(node.cluster.random.nextLong(PAUSE_POLL_MICROS), this::drain);
        }
    }
}
