package io.millrace.raft.sim.run;

import io.millrace.raft.sim.SimulatedCluster;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.model.SimulationFailure;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code bin/millrace simulate} command. */
@Command(
        name = "simulate",
        mixinStandardHelpOptions = true,
        description = {
            "Simulate Raft groups with injected faults, using the real Raft member, log and redo log on simulated"
                    + " disks, network and clocks. After every event, check that no acknowledged record is lost,"
                    + " changed or reordered.",
            "The same seed and number of steps give the same history, so a failure can be replayed."
        },
        footer = {
            "",
            "docs/dev/simulation.md explains what is simulated and checked.",
            "",
            "Exit status: 0 if all seeds passed, 1 if a seed failed, 2 for a usage error."
        })
public final class SimulateCommand implements Callable<Integer> {
    private static final int SEEDS = 100;
    private static final long PROGRESS_MILLIS = 1_000;

    /** The mutually exclusive options that determine how many seeds to run. */
    static final class Extent {
        @Option(names = "--seed", paramLabel = "N", description = "Run only this seed.")
        @Nullable Long seed;

        @Option(names = "--seeds", paramLabel = "M", description = "Number of seeds to run (default: " + SEEDS + ").")
        @Nullable Long seeds;

        @Option(names = "--minutes", paramLabel = "K", description = "Run seeds for this many minutes.")
        @Nullable Double minutes;
    }

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    @ArgGroup
    private @Nullable Extent extent;

    @Option(names = "--from", paramLabel = "N", description = "The first seed (default: ${DEFAULT-VALUE}).")
    private long from = 1;

    @Option(
            names = "--threads",
            paramLabel = "T",
            description = "Number of seeds to run in parallel (default: one per CPU).")
    private int threads = Runtime.getRuntime().availableProcessors();

    @Option(
            names = "--steps",
            paramLabel = "S",
            description =
                    "Number of events per seed before faults stop and the group must recover (default: ${DEFAULT-VALUE}).")
    private long steps = 10_000;

    /** Runs the command and exits with its status. */
    public static void main(String[] args) {
        System.exit(new CommandLine(new SimulateCommand())
                .setCommandName("millrace simulate")
                .execute(args));
    }

    @Override
    public Integer call() throws InterruptedException {
        Extent requested = extent == null ? new Extent() : extent;
        long first = requested.seed == null ? from : requested.seed;
        long last = Long.MAX_VALUE;
        if (requested.seed != null) {
            last = requested.seed;
        } else if (requested.minutes == null) {
            last = first - 1 + (requested.seeds == null ? SEEDS : requested.seeds);
        }
        if (last < first || steps < 1 || threads < 1 || (requested.minutes != null && requested.minutes <= 0)) {
            throw new ParameterException(
                    spec.commandLine(), "--seeds, --minutes, --steps and --threads must be greater than 0");
        }
        long startNanos = System.nanoTime();
        long endNanos = requested.minutes == null ? Long.MAX_VALUE : startNanos + (long) (requested.minutes * 60e9);
        BooleanSupplier isTimeUp = () -> System.nanoTime() - endNanos >= 0 && endNanos != Long.MAX_VALUE;

        PrintWriter out = spec.commandLine().getOut();
        Simulation simulation = new Simulation(SimulatedCluster::new, LongStream.rangeClosed(first, last), steps);
        Thread progress = showProgress(simulation, startNanos);
        Optional<Simulation.Failure> failure = simulation.run(threads, isTimeUp);
        progress.interrupt();
        progress.join();

        simulation.totals(totals -> {
            report(out, totals, startNanos);
            return totals;
        });
        failure.ifPresent(failed -> printFailure(out, failed));
        out.println(
                failure.isEmpty()
                        ? "All seeds passed."
                        : "FAILED: seed " + failure.get().seed());
        out.flush();
        return failure.isEmpty() ? 0 : 1;
    }

    /** Starts a thread that updates a progress line on standard error, if that is a terminal. */
    private static Thread showProgress(Simulation simulation, long startNanos) {
        Thread thread = new Thread(
                () -> {
                    boolean shown = false;
                    try {
                        while (Boolean.getBoolean("millrace.stderr.terminal")) { // set by the launcher
                            Thread.sleep(PROGRESS_MILLIS);
                            shown = true;
                            System.err.print("\r\u001b[K" + simulation.totals(totals -> summary(totals, startNanos)));
                        }
                    } catch (InterruptedException done) {
                        if (shown) {
                            System.err.print("\r\u001b[K");
                        }
                    }
                },
                "progress");
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    private static String summary(Simulation.Totals totals, long startNanos) {
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        Duration elapsed = Duration.ofSeconds((long) seconds);
        return String.format(
                Locale.ROOT,
                "%,d seeds, %.1f simulated hours, %,d events (%,.0f per second), %s",
                totals.seeds,
                totals.virtualHours(),
                totals.events,
                totals.events / seconds,
                String.format(
                        Locale.ROOT,
                        "%d:%02d:%02d",
                        elapsed.toHours(),
                        elapsed.toMinutesPart(),
                        elapsed.toSecondsPart()));
    }

    private static void report(PrintWriter out, Simulation.Totals totals, long startNanos) {
        out.println(summary(totals, startNanos));
        out.printf(Locale.ROOT, "%,d requests acknowledged, %,d reads%n", totals.acknowledged, totals.reads);
        out.println("Faults and their consequences:");
        for (Map.Entry<Fault, Long> counted : totals.faults.toMap().entrySet()) {
            out.printf(Locale.ROOT, "  %-42s %,14d%n", counted.getKey(), counted.getValue());
        }
    }

    private void printFailure(PrintWriter out, Simulation.Failure failed) {
        out.println();
        out.println(failed.cause().getMessage());
        if (!(failed.cause() instanceof SimulationFailure)) {
            failed.cause().printStackTrace(out);
        }
        out.printf(Locale.ROOT, "Replay it with: bin/millrace simulate --seed %d --steps %d%n", failed.seed(), steps);
    }
}
