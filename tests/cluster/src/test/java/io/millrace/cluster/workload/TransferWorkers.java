package io.millrace.cluster.workload;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The processes that apply transfers. One at a time is killed or paused. A pause may outlast the worker's session and
 * its transaction timeout, so that it resumes as a zombie.
 */
public final class TransferWorkers implements AutoCloseable {
    private static final int WORKERS = 2;
    private static final long INTERVAL_MILLIS_MIN = 3_000;
    private static final long INTERVAL_MILLIS_MAX = 8_000;
    private static final long DOWNTIME_MILLIS_MAX = TransferWorkerMain.TIMEOUT.toMillis() * 3 / 2;

    private final Path directory;
    private final String bootstrap;
    private final Optional<Path> caFile;
    private final Random random;
    private final Map<Integer, Process> processes = new ConcurrentHashMap<>();
    private long nextChangeMillis = INTERVAL_MILLIS_MIN;
    /** The worker that is killed or paused, or 0. */
    private int affected;

    private int faultSpacing = 1;
    private int kills;
    private int pauses;
    private int exits;

    public TransferWorkers(Path directory, String bootstrap, Optional<Path> caFile, long seed) {
        this.directory = directory;
        this.bootstrap = bootstrap;
        this.caFile = caFile;
        this.random = new Random(seed);
    }

    public void setFaultSpacing(int factor) {
        faultSpacing = factor;
    }

    /**
     * Starts the workers that should be running, and injects faults as scheduled.
     *
     * @param faults whether workers may be killed or paused
     * @return descriptions of the actions taken
     */
    public List<String> supervise(long elapsedMillis, boolean faults) throws IOException, InterruptedException {
        List<String> actions = new ArrayList<>();
        if (affected != 0 && (!faults || elapsedMillis >= nextChangeMillis)) {
            signal(affected, "CONT");
            affected = 0;
            nextChangeMillis = elapsedMillis + faultSpacing * random.nextLong(INTERVAL_MILLIS_MIN, INTERVAL_MILLIS_MAX);
        } else if (faults && elapsedMillis >= nextChangeMillis) {
            affected = 1 + random.nextInt(WORKERS);
            long downtimeMillis = random.nextLong(DOWNTIME_MILLIS_MAX);
            nextChangeMillis = elapsedMillis + downtimeMillis;
            boolean kill = kills == pauses;
            actions.add((kill ? "KILL" : "PAUSE") + " worker " + affected + " for " + downtimeMillis + " ms");
            signal(affected, kill ? "KILL" : "STOP");
            if (kill) {
                kills++;
                processes.remove(affected);
            } else {
                pauses++;
            }
        }
        for (int worker = 1; worker <= WORKERS; worker++) {
            Process process = processes.get(worker);
            if (worker != affected && (process == null || !process.isAlive())) {
                if (process != null) {
                    exits++;
                    actions.add("worker " + worker + " exited unexpectedly with exit code " + process.exitValue());
                }
                processes.put(worker, spawn(worker));
            }
        }
        return actions;
    }

    private Process spawn(int worker) {
        String id = Transfers.NAME + "-worker-" + worker;
        return JavaProcess.logged(
                JavaProcess.of(
                        TransferWorkerMain.class,
                        bootstrap,
                        id,
                        caFile.map(Path::toString).orElse("")),
                directory.resolve(id + ".log"));
    }

    private void signal(int worker, String name) throws IOException, InterruptedException {
        Process process = processes.get(worker);
        if (process != null && process.isAlive()) {
            new ProcessBuilder("kill", "-" + name, "" + process.pid()).start().waitFor();
        }
    }

    public boolean hasFailed() {
        return exits > 0;
    }

    public String summary() {
        return kills + " killed, " + pauses + " paused";
    }

    /** Kills all workers. */
    @Override
    public void close() {
        processes.values().forEach(Process::destroyForcibly);
    }
}
