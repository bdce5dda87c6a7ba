package io.millrace.cluster.workload;

import io.millrace.cluster.chaos.audit.GroupAudit;
import io.millrace.cluster.chaos.audit.GroupAudit.Event;
import io.millrace.cluster.chaos.audit.SentRecords;
import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * The members of one consumer group, each in its own process. From time to time, one is killed or stopped and later
 * replaced.
 */
public final class GroupMembers implements AutoCloseable {
    public static final String GROUP = "chaos";
    private static final long FIRST_MILLIS = 5_000;
    private static final long INTERVAL_MILLIS_MIN = 2_000;
    private static final long INTERVAL_MILLIS_MAX = 9_000;
    private static final long DOWNTIME_MILLIS_MAX = 5_000;

    /** A slot in the group and its current process. */
    private static final class Slot {
        Process process;
        long restartAtMillis = Long.MAX_VALUE;

        Slot(Process process) {
            this.process = process;
        }
    }

    private final Path directory;
    private final List<String> brokers;
    private final Optional<Path> caFile;
    private final Random random;
    private final List<Slot> slots = new ArrayList<>();
    private final List<Path> logs = new ArrayList<>();
    private final List<Process> processes = new ArrayList<>();
    private long nextFaultMillis = FIRST_MILLIS;
    private int faultSpacing = 1;
    private int kills;
    private int stops;
    private int unexpectedExits;

    /**
     * Creates the group without starting it.
     *
     * @param seed determines which members are killed or stopped, and when
     */
    public GroupMembers(Path directory, List<String> brokers, Optional<Path> caFile, long seed) {
        this.directory = directory;
        this.brokers = brokers;
        this.caFile = caFile;
        this.random = new Random(seed);
    }

    public void setFaultSpacing(int factor) {
        faultSpacing = factor;
    }

    /** Starts the members and waits until every partition has an owner, so that faults hit a running group. */
    public void start(int count, int partitions) throws IOException {
        for (int i = 0; i < count; i++) {
            slots.add(new Slot(spawn()));
        }
        Await.until(
                "every partition has an owner",
                () -> events().stream()
                                .flatMap(List::stream)
                                .filter(event -> event.kind() == GroupAudit.Kind.ASSIGNED)
                                .map(Event::partition)
                                .distinct()
                                .count()
                        == partitions);
    }

    private Process spawn() throws IOException {
        Path log = directory.resolve("member-" + logs.size() + ".log");
        Files.createFile(log);
        logs.add(log);
        Process process = JavaProcess.of(
                        GroupMemberMain.class,
                        String.join(",", brokers),
                        Load.topic(),
                        GROUP,
                        log.toString(),
                        caFile.map(Path::toString).orElse(""))
                .redirectErrorStream(true)
                .redirectOutput(log.resolveSibling(log.getFileName() + ".out").toFile())
                .start();
        processes.add(process);
        return process;
    }

    /**
     * Restarts members and injects faults as scheduled.
     *
     * @param faults whether members may be killed or stopped
     * @return descriptions of the actions taken
     */
    public List<String> supervise(long elapsedMillis, boolean faults) throws IOException {
        List<String> actions = new ArrayList<>();
        for (Slot slot : slots) {
            if (slot.restartAtMillis <= elapsedMillis || (!faults && !slot.process.isAlive())) {
                slot.restartAtMillis = Long.MAX_VALUE;
                slot.process = spawn();
            } else if (slot.restartAtMillis == Long.MAX_VALUE && !slot.process.isAlive()) {
                unexpectedExits++;
                actions.add("a consumer exited unexpectedly with exit code " + slot.process.exitValue());
                slot.restartAtMillis = elapsedMillis;
            }
        }
        if (faults && elapsedMillis >= nextFaultMillis) {
            nextFaultMillis = elapsedMillis + faultSpacing * random.nextLong(INTERVAL_MILLIS_MIN, INTERVAL_MILLIS_MAX);
            int number = random.nextInt(slots.size());
            boolean kill = random.nextBoolean();
            long downtimeMillis = random.nextLong(DOWNTIME_MILLIS_MAX);
            Slot slot = slots.get(number);
            if (slot.restartAtMillis == Long.MAX_VALUE) {
                actions.add((kill ? "KILL" : "STOP") + " consumer " + (number + 1) + " for " + downtimeMillis + " ms");
                slot.restartAtMillis = elapsedMillis + downtimeMillis;
                if (kill) {
                    kills++;
                    slot.process.destroyForcibly();
                } else {
                    stops++;
                    // it leaves gracefully, and its replacement may join before it has finished
                    slot.process.destroy();
                }
            }
        }
        return actions;
    }

    /**
     * Waits until all acknowledged records are handled. A timeout is not an error here, because the report lists what
     * is missing.
     */
    public void awaitAll(List<SentRecords> sent) {
        try {
            Await.until("the group has handled everything", () -> GroupAudit.missing(sent, events()) == 0);
        } catch (AssertionError timeout) {
            System.out.println(timeout.getMessage());
        }
    }

    private List<List<Event>> events() {
        return logs.stream().map(GroupMembers::eventsIn).toList();
    }

    /** Parses only complete lines, because a killed process may have left a partial one. */
    private static List<Event> eventsIn(Path log) {
        try {
            String text = Files.readString(log, StandardCharsets.UTF_8);
            return text.substring(0, text.lastIndexOf('\n') + 1)
                    .lines()
                    .map(Event::parse)
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Prints the audit results and returns whether the audit passed. */
    public boolean report(List<SentRecords> sent) {
        GroupAudit.Findings found = GroupAudit.of(sent, events());
        System.out.printf("consumers: killed, stopped         %6d %6d%n", kills, stops);
        System.out.printf("consumers: unexpected exits        %6d%n", unexpectedExits);
        System.out.printf("partitions released cleanly        %6d%n", found.released());
        System.out.printf("partitions lost                    %6d%n", found.lost());
        System.out.printf("successful commits             %10d%n", found.commits());
        System.out.printf("handled                        %10d%n", found.handled());
        System.out.printf("redelivered                    %10d%n", found.redelivered());
        System.out.printf("redelivered after commit       %10d%n", found.redeliveredAfterCommit());
        System.out.printf("acknowledged but not handled   %10d%n", found.missed());
        System.out.printf("changed, out of order          %6d %6d%n", found.changed(), found.outOfOrder());
        found.problems().forEach(problem -> System.out.println("  " + problem));
        return found.isOk();
    }

    /** Kills all member processes. */
    @Override
    public void close() {
        processes.forEach(Process::destroyForcibly);
    }
}
