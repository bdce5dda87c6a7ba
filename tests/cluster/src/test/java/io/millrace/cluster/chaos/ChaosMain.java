package io.millrace.cluster.chaos;

import io.millrace.testing.Checkout;
import io.millrace.testing.LoopDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;

/**
 * The command line of {@code bin/chaos}. The exit code is 0 if all checks passed, 1 if one failed (logs and data are
 * then kept), 2 for a usage error, and 3 if this machine cannot inject disk faults.
 */
public final class ChaosMain {
    private static final String USAGE = """
            Usage: bin/chaos [--minutes N | --seconds N] [--seed N] [--rate N] [--consumers N] [--kafka] [--secure]
                             [--transactions] [--max-gap SECONDS] [--partitions N]
                             [--disks] [--spacing N]
                   bin/chaos --failovers N [--rate N]
                   bin/chaos --combined [--help]
                   bin/chaos --soak [--help]

            Runs three broker processes on loopback, under load. The first form kills, pauses and
            partitions them and cuts single links at random (for 10 minutes by default), and then verifies all records.
            The second form kills a partition's leader N times and measures how long no record is acknowledged.
            The third form runs random combinations of all features, and checks them against a model.
            The fourth form runs one cluster for hours, and checks that its use of resources does not keep growing.

            The first form also reports the time unavailable while a majority was running and connected. A broker is
            running unless the run has killed or paused it. After a kill, it is running once its HTTP port is open.
            A majority is connected if no link between its brokers is cut in either direction. A broker whose
            data disk has a fault is not running. The run fails if a broker exits or restarts by itself, except to rejoin
            after it was downed, or if all brokers report OK during a gap of 15 s.

              --seed N       seed for the fault schedule, printed at the start (default: random)
              --secure       use TLS and a user with ACLs, and rotate all broker certificates under load
              --kafka        like --transactions, and also run Kafka's TransactionalMessageCopier and StreamsEosTest
              --transactions also run transfers between accounts, in workers that are killed and paused
              --disks        put each broker on loop devices (needs root), which hang, fail, fill up and lose power;
                             with libfaketime, also step the clocks; also use idle partitions, old records and admin
                             requests, and with --secure, deleted users
              --spacing N    multiply by N the time between faults of processes, and between bursts of transfers
                             (default: 1; use 3 for all workloads on two cores)
              --max-gap N    fail if such a gap lasts longer than N seconds (default: no limit)
              --keep         keep logs and data even if all checks pass
              --consumers N  also run, kill and restart N consumers of one group (default: none)
              --partitions N partitions of the topic (default: 3, or 12 with consumers)
              --rate N       total number of 1 KiB records per second (default: 1000)
            """;

    private long millis = 600_000;
    private long seed = new Random().nextLong() & 0xFFFF_FFFFL;
    private int recordsPerSecond = 1_000;
    private long gapMillisMax = Long.MAX_VALUE;
    private int spacing = 1;
    private int failovers;
    private int consumers;
    private int partitions;
    private boolean keep;
    private boolean secure;
    private boolean kafka;
    private boolean transactions;
    private boolean disks;

    private ChaosMain() {}

    /** The entry point of {@code bin/chaos}. */
    public static void main(String[] arguments) {
        int exit;
        try {
            exit = new ChaosMain().run(arguments);
        } catch (IllegalArgumentException e) {
            System.err.println("chaos: " + e.getMessage() + "\n\n" + USAGE);
            exit = 2;
        }
        System.exit(exit);
    }

    private void parse(String[] arguments) {
        Iterator<String> remaining = List.of(arguments).iterator();
        while (remaining.hasNext()) {
            String option = remaining.next();
            switch (option) {
                case "--keep" -> keep = true;
                case "--secure" -> secure = true;
                case "--kafka" -> kafka = true;
                case "--transactions" -> transactions = true;

                case "--disks" -> disks = true;
                case "--minutes" -> millis = number(option, remaining) * 60_000;
                case "--seconds" -> millis = number(option, remaining) * 1_000;
                case "--max-gap" -> gapMillisMax = number(option, remaining) * 1_000;
                case "--spacing" -> spacing = Math.max(1, Math.toIntExact(number(option, remaining)));
                case "--seed" -> seed = number(option, remaining);
                case "--rate" -> recordsPerSecond = Math.toIntExact(number(option, remaining));
                case "--consumers" -> consumers = Math.toIntExact(number(option, remaining));
                case "--partitions" -> partitions = Math.toIntExact(number(option, remaining));
                case "--failovers" -> failovers = Math.toIntExact(number(option, remaining));
                default -> throw new IllegalArgumentException("unknown option '" + option + "'");
            }
        }
    }

    private static long number(String option, Iterator<String> remaining) {
        if (!remaining.hasNext()) {
            throw new IllegalArgumentException(option + " needs a value");
        }
        return Long.parseLong(remaining.next());
    }

    private int run(String[] arguments) {
        if (List.of(arguments).contains("--help")) {
            System.out.println(USAGE);
            return 0;
        }
        parse(arguments);
        if ((secure || kafka || transactions || disks || gapMillisMax != Long.MAX_VALUE) && failovers > 0) {
            throw new IllegalArgumentException(
                    "--failovers excludes --secure, --kafka, --transactions, --disks and --max-gap");
        }
        Path directory = null;
        boolean passed = false;
        try {
            Path home = Checkout.ROOT;
            directory = Files.createTempDirectory(
                    Files.createDirectories(home.resolve("tests/cluster/target/chaos")), "run-");
            Optional<String> obstacle = disks ? LoopDisk.whyUnavailable(directory) : Optional.empty();
            if (obstacle.isPresent()) {
                System.err.println("chaos: " + obstacle.get());
                delete(directory);
                return 3;
            }
            passed = failovers > 0 ? failovers(directory) : chaos(directory);
        } catch (Exception | AssertionError e) {
            System.out.println("VERDICT: BROKEN, " + e);
            e.printStackTrace();
        }
        if (directory != null && passed && !keep) {
            delete(directory);
        } else if (directory != null) {
            System.out.println("logs and data are kept in " + directory);
        }
        return passed ? 0 : 1;
    }

    private boolean failovers(Path directory) throws Exception {
        try (Failovers run = new Failovers(directory)) {
            closeOnExit(run);
            return run.run(failovers, recordsPerSecond);
        }
    }

    private boolean chaos(Path directory) throws Exception {
        if (partitions == 0) {
            partitions = consumers > 0 ? 12 : 3;
        }
        System.out.println("seed " + seed + ", " + millis / 1_000 + " s; to repeat this run: bin/chaos --seconds "
                + millis / 1_000 + " --seed " + seed + " --rate " + recordsPerSecond + " --partitions " + partitions
                + (consumers > 0 ? " --consumers " + consumers : "")
                + (spacing > 1 ? " --spacing " + spacing : "") + (kafka ? " --kafka" : "") + (secure ? " --secure" : "")
                + (transactions ? " --transactions" : "")
                + (disks ? " --disks" : ""));
        List<Fault> plan = new ArrayList<>(FaultPlan.of(seed, 3, millis, spacing));

        if (disks) {

            System.out.println("faults of disks and clocks: " + Machines.availableFaults());
            plan = FaultPlan.withMachineFaults(plan, Machines.availableFaults(), seed, millis);
        }
        try (Chaos run = new Chaos(directory, plan, partitions, consumers, seed, secure)) {
            closeOnExit(run);
            run.setSpacing(spacing);
            if (disks) {
                run.useMachines();
            }
            return run.run(recordsPerSecond, millis, gapMillisMax, kafka, transactions || kafka);
        }
    }

    /** Registers a shutdown hook, so that no broker is left running after Ctrl-C. */
    public static Thread closeOnExit(AutoCloseable run) {
        Thread hook = new Thread(() -> {
            try {
                run.close();
            } catch (Exception e) {
                System.out.println("cannot stop the child processes: " + e);
            }
        });
        Runtime.getRuntime().addShutdownHook(hook);
        return hook;
    }

    public static void delete(Path directory) {
        try (Stream<Path> all = Files.walk(directory)) {
            for (Path file : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        } catch (IOException e) {
            System.out.println("cannot delete " + directory + ": " + e);
        }
    }
}
