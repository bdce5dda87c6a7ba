package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.Payloads;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The rebalance scenario. Members join and leave a group while records are produced round-robin to all partitions. Each
 * change waits until the previous rebalance has settled.
 */
final class RebalanceScenario {
    private static final int INITIAL_MEMBERS = 3;
    /** How long the assignment must be balanced to count as stable. */
    private static final long STABLE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(120);
    private static final long CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final LoadClient client;
    private final Task task;
    private final OwnershipTimeline timeline;
    private final Map<Integer, LoadClient.Receiver> members = new TreeMap<>();
    private final AtomicReference<@Nullable Throwable> problem = new AtomicReference<>();
    private volatile boolean stopping;

    private double keptMillis;
    private double movedMillis;
    private double rebalanceSeconds;
    private int moved;

    RebalanceScenario(LoadClient client, Task task) {
        this.client = client;
        this.task = task;
        this.timeline = new OwnershipTimeline(task.partitions());
    }

    TaskResult run() throws Exception {
        try (LoadClient.Sender sender =
                client.sender(task.topic(), task.partitions(), Payloads.random(task.recordBytes()), false)) {
            Thread sending = new Thread(() -> send(sender), "sender");
            sending.start();
            try {
                return measure();
            } finally {
                stopping = true;
                sending.join();
                members.values().forEach(LoadClient.Receiver::close);
            }
        }
    }

    private TaskResult measure() throws Exception {
        for (int member = 1; member <= INITIAL_MEMBERS; member++) {
            join(member);
        }
        awaitStable(System.nanoTime());
        waitFor(TimeUnit.SECONDS.toNanos(task.warmUpSeconds()));
        long from = System.nanoTime();
        waitFor(TimeUnit.SECONDS.toNanos(task.seconds()));
        OwnershipTimeline.Pauses quiet = timeline.between(from, System.nanoTime());

        change(() -> join(4));
        change(() -> join(5));
        change(() -> leave(4));
        change(() -> leave(1));

        Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
        metrics.put(Metric.PAUSE_BASELINE, quiet.keptMillis());
        metrics.put(Metric.PAUSE_RETAINED, keptMillis);
        metrics.put(Metric.PAUSE_MOVED, movedMillis);
        metrics.put(Metric.REBALANCE_TIME, rebalanceSeconds);
        metrics.put(Metric.MOVED, (double) moved);
        return new TaskResult(null, metrics);
    }

    private void join(int member) throws Exception {
        members.put(
                member,
                client.receiveInGroup(
                        task.topic(),
                        task.topic() + "-group",
                        partition -> timeline.handled(partition, member, System.nanoTime())));
    }

    private void leave(int member) {
        members.remove(member).close();
    }

    private interface Change {
        void apply() throws Exception;
    }

    private void change(Change change) throws Exception {
        long from = System.nanoTime();
        change.apply();
        awaitStable(from);
        OwnershipTimeline.Pauses pauses = timeline.between(from, System.nanoTime());
        keptMillis = Math.max(keptMillis, pauses.keptMillis());
        movedMillis = Math.max(movedMillis, pauses.movedMillis());
        moved += pauses.moved();
        rebalanceSeconds = Math.max(rebalanceSeconds, (pauses.lastMoveNanos() - from) / 1e9);
    }

    /** Waits until the partitions are evenly assigned. */
    private void awaitStable(long from) {
        Set<Integer> all = new HashSet<>(members.keySet());
        while (!timeline.isBalancedSince(Math.max(from, System.nanoTime() - STABLE_NANOS), all)
                || System.nanoTime() - from < STABLE_NANOS) {
            if (System.nanoTime() - from > TIMEOUT_NANOS) {
                throw new IllegalStateException("the members " + all + " do not share the partitions evenly after "
                        + TimeUnit.NANOSECONDS.toSeconds(TIMEOUT_NANOS) + " s");
            }
            waitFor(CHECK_INTERVAL_NANOS);
        }
    }

    /** Waits for the given time, and fails early if a record fails. */
    private void waitFor(long nanos) {
        long end = System.nanoTime() + nanos;
        for (long remaining = nanos; remaining > 0; remaining = end - System.nanoTime()) {
            Throwable cause = problem.get();
            if (cause != null) {
                throw new IllegalStateException("a record failed", cause);
            }
            LockSupport.parkNanos(Math.min(remaining, CHECK_INTERVAL_NANOS));
        }
    }

    private void send(LoadClient.Sender sender) {
        long start = System.nanoTime();
        for (long number = 0; !stopping; number++) {
            sender.send(number, failure -> problem.compareAndSet(null, failure));
            long due = start + (number + 1) * TimeUnit.SECONDS.toNanos(1) / Driver.PACED_PER_SECOND;
            for (long remaining = due - System.nanoTime(); remaining > 0; remaining = due - System.nanoTime()) {
                LockSupport.parkNanos(remaining);
            }
        }
    }
}
