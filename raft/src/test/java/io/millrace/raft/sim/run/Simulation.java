package io.millrace.raft.sim.run;

import io.millrace.raft.sim.SimulatedCluster;
import io.millrace.raft.sim.environment.FaultCounts;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.PrimitiveIterator;
import java.util.function.BooleanSupplier;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Runs seeds to completion on several threads, until a limit is reached or a seed fails. */
public final class Simulation {
    /** Statistics over all completed seeds. */
    public static final class Totals {
        long seeds;
        long events;
        long virtualMicros;
        long acknowledged;
        long reads;
        long quiesceCount;
        public final FaultCounts faults = new FaultCounts();

        void add(SimulatedCluster done) {
            seeds++;
            events += done.eventCount();
            virtualMicros += done.virtualMicros();
            acknowledged += done.acknowledgedCount();
            reads += done.readCount();
            quiesceCount += done.quiesceCount();
            faults.add(done.faults());
        }

        double virtualHours() {
            return virtualMicros / 3_600e6;
        }
    }

    public record Failure(long seed, Throwable cause) {}

    private final LongFunction<SimulatedCluster> clusters;
    private final long steps;
    private final PrimitiveIterator.OfLong seeds;
    private final Totals totals = new Totals();
    private @Nullable Failure failure;
    private volatile boolean stopped;

    /**
     * Creates the simulation.
     *
     * @param clusters creates the cluster for a seed
     * @param steps the number of events before the faults end
     */
    public Simulation(LongFunction<SimulatedCluster> clusters, LongStream seeds, long steps) {
        this.clusters = clusters;
        this.seeds = seeds.iterator();
        this.steps = steps;
    }

    /**
     * Runs seeds until all are done, {@code shouldStop} returns true, or a seed fails. Seeds in progress are
     * completed.
     *
     * @return the failure with the lowest seed, if any
     */
    public Optional<Failure> run(int threads, BooleanSupplier shouldStop) throws InterruptedException {
        List<Thread> workers = new ArrayList<>();
        for (int i = 0; i < threads; i++) {
            Thread worker = new Thread(() -> work(shouldStop), "simulation-" + i);
            worker.setDaemon(true);
            worker.start();
            workers.add(worker);
        }
        for (Thread worker : workers) {
            worker.join();
        }
        synchronized (totals) {
            return Optional.ofNullable(failure);
        }
    }

    private void work(BooleanSupplier shouldStop) {
        while (!stopped && !shouldStop.getAsBoolean()) {
            long seed;
            synchronized (seeds) {
                if (!seeds.hasNext()) {
                    return;
                }
                seed = seeds.nextLong();
            }
            try {
                SimulatedCluster cluster = clusters.apply(seed);
                cluster.run(steps);
                cluster.heal();
                synchronized (totals) {
                    totals.add(cluster);
                }
            } catch (Throwable e) {
                stopped = true;
                synchronized (totals) {
                    if (failure == null || seed < failure.seed()) {
                        failure = new Failure(seed, e);
                    }
                }
            }
        }
    }

    /** Reads the totals under their lock. */
    public <T> T totals(java.util.function.Function<Totals, T> reader) {
        synchronized (totals) {
            return reader.apply(totals);
        }
    }
}
