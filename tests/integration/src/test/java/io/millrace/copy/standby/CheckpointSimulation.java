package io.millrace.copy.standby;

import io.millrace.copy.CopyException;
import io.millrace.copy.replay.ExportSink;
import io.millrace.copy.standby.ModelPrimary.Application;
import io.millrace.copy.standby.ModelPrimary.Entry;
import io.millrace.copy.standby.ModelPrimary.Transaction;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;

/**
 * A seeded run of the real {@link StandbySession} and {@link Rollback} against a model of the two clusters. Applications
 * run transactions and trim their input, copies fail, and the copier and the failover are killed. The run ends with a
 * failover, and checks that transactions are whole, and that work is neither skipped nor done twice by transactions.
 */
public final class CheckpointSimulation {
    static final int TOPICS = 6;

    private static final ClusterRole ROLE = new ClusterRole(
            ClusterRole.Kind.STANDBY, 0, 1, new ClusterRole.Peer(ModelPrimary.CLUSTER_ID, "east"), 0, "copier");

    private static final class Killed extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    final ModelPrimary primary;
    final ModelStandby standby;
    final List<String> warnings = new ArrayList<>();

    private final Random random;
    private final Set<Integer> trimmed = new TreeSet<>();
    private StandbySession session;

    CheckpointSimulation(long seed) {
        random = new Random(new SplittableRandom(seed).nextLong());
        primary = new ModelPrimary(TOPICS, random);
        standby = new ModelStandby(primary);
        primary.linksSince = () -> standby.entries().getOrDefault(PartialCheckpoint.COMPLETE_VERSION, "");
        session = newSession();
    }

    /** Returns the first violation in a range of seeds, or the empty string. */
    public static String findViolation(long firstSeed, long count) {
        for (long seed = firstSeed; seed < firstSeed + count; seed++) {
            try {
                new CheckpointSimulation(seed).run();
            } catch (AssertionError | CopyException e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }

    private StandbySession newSession() {
        primary.close();
        standby.missed = new MissedRecords();
        return new StandbySession(
                ROLE, new CopyProgress(true), primary, standby, standby.missed, () -> 0, Duration.ZERO);
    }

    private void run() {
        primary.add(Application.NO_INPUT, List.of(0), false);
        primary.add(Application.NO_INPUT, outputsAfter(0), true);
        for (int i = 0; i < 4; i++) {
            int input = random.nextInt(TOPICS - 2);
            primary.add(input, outputsAfter(input), random.nextInt(3) > 0);
            if (random.nextInt(3) == 0) {
                trimmed.add(input);
            }
        }
        completeRound();
        primary.meanwhile = () -> work(random.nextInt(3));
        standby.beforeWrite = () -> {
            if (random.nextInt(400) == 0) {
                throw new Killed();
            }
        };
        for (int round = random.nextInt(40); round >= 0; round--) {
            injectFault();
            try {
                work(random.nextInt(10));
                session.take();
                work(random.nextInt(4));
                IntStream.range(0, TOPICS).forEach(topic -> standby.copy(topic, random.nextInt(30)));
                session.applyNewestComplete(random.nextInt(4) > 0);
            } catch (Killed e) {
                restartCopier();
            }
        }
        if (random.nextBoolean()) {
            copyWithoutCheckpoints();
        }
        standby.beforeWrite = () -> {
            if (random.nextInt(10) == 0) {
                throw new Killed();
            }
        };
        failOver();
    }

    /** The applications finish and trim what was behind open transactions, and only then do the copies continue. */
    private void copyWithoutCheckpoints() {
        primary.applications.forEach(it -> it.isPaused = false);
        work(random.nextInt(100));
        if (random.nextBoolean()) {
            restartCopier();
        }
        IntStream.range(0, TOPICS).forEach(topic -> standby.copy(topic, random.nextInt(30)));
    }

    void restartCopier() {
        session = newSession();
    }

    /** Outputs have higher numbers than the input, so that there is no cycle. */
    private List<Integer> outputsAfter(int input) {
        return random.ints(1 + random.nextInt(2), input + 1, TOPICS)
                .distinct()
                .boxed()
                .toList();
    }

    private void injectFault() {
        Application application = primary.applications.get(random.nextInt(primary.applications.size()));
        switch (random.nextInt(40)) {
            case 0, 1, 2 -> standby.failing.add(random.nextInt(TOPICS));
            case 3 -> standby.failing.clear();
            case 4, 5, 6 -> application.isPaused = application.open != null;
            case 7, 8, 9 -> application.isPaused = false;
            case 10 -> {
                if (random.nextInt(4) == 0) {
                    primary.forgetLinks();
                }
            }
            default -> {}
        }
    }

    private void work(int steps) {
        for (int i = 0; i < steps; i++) {
            primary.step(primary.applications.get(random.nextInt(primary.applications.size())), random.nextInt(8) > 0);
            trimmed.stream().filter(topic -> random.nextBoolean()).forEach(primary::trim);
        }
    }

    /** Takes a checkpoint, copies all that can be copied, and returns whether a checkpoint was applied. */
    boolean completeRound() {
        session.take();
        IntStream.range(0, TOPICS).forEach(topic -> standby.copy(topic, 1_000));
        return session.applyNewestComplete(true).isPresent();
    }

    /** Fails over, and checks the result. */
    void failOver() {
        rollBack()
                .forEach((partition, end) -> standby.logs
                        .get(ModelStandby.numberOf(partition))
                        .values()
                        .removeIf(batch ->
                                end.discarded().stream().anyMatch(it -> it.contains(batch, batch.baseOffset()))));
        primary.commits.forEach(this::checkWholeAndOnce);
        String version = standby.entries().getOrDefault(PartialCheckpoint.COMPLETE_VERSION, "");
        for (Entry record :
                primary.committedAtCheckpoints.get(Integer.parseInt(version.substring(version.indexOf('/') + 1)))) {
            check(isWorkKept(record), "the work on " + record + " is lost");
        }
        primary.logs.forEach(
                log -> log.forEach(it -> check(!isReadable(it) || it.isCommittedRecord(), it + " has not committed")));
    }

    Map<TopicPartition, Lineage.PartitionEnd> rollBack() {
        return rollBack(false);
    }

    Map<TopicPartition, Lineage.PartitionEnd> rollBack(boolean keepsAll) {
        while (true) {
            Map<TopicPartition, Long> ends = new TreeMap<>();
            IntStream.range(0, TOPICS)
                    .forEach(topic -> ends.put(new TopicPartition("t" + topic, 0), standby.ends[topic]));
            try {
                return new Rollback(
                                standby, ROLE, keepsAll, ExportSink::count, (kind, message) -> warnings.add(message))
                        .run(ends);
            } catch (Killed e) {
                warnings.clear();
            }
        }
    }

    private void checkWholeAndOnce(Transaction transaction) {
        Entry input = transaction.records.get(0).input();
        boolean isKept = isKept(transaction);
        for (Entry record : transaction.records) {
            boolean isTrimmed = record.offset() < primary.starts[record.topic()];
            check(
                    isKept ? isReadable(record) || isTrimmed : !isReadable(record),
                    "the transaction of " + record + " is not whole");
        }
        if (isKept
                && input != null
                && input.transaction() != null
                && input.transaction().records.get(0).input() != null) {
            check(isKept(input.transaction()), input + " is written again, and then processed twice");
        }
    }

    private boolean isKept(Transaction transaction) {
        Entry first = transaction.records.get(0);
        return first.input() == null
                ? transaction.records.stream().anyMatch(this::isReadable)
                : offsetOf(Objects.requireNonNull(first.writer()))
                        > first.input().offset();
    }

    /** Returns whether each reader of a record will still process it, or has results that are kept in turn. */
    private boolean isWorkKept(Entry record) {
        List<Application> readers = primary.readersOf(record.topic());
        if (readers.isEmpty()) {
            return isReadable(record);
        }
        return readers.stream()
                .allMatch(reader -> (isReadable(record) && record.offset() >= offsetOf(reader))
                        || reader.outputs.stream().allMatch(topic -> isResultKept(record, reader, topic)));
    }

    private boolean isResultKept(Entry input, Application reader, int topic) {
        return primary.logs.get(topic).stream()
                .anyMatch(it -> it.writer() == reader
                        && it.input() != null
                        && it.input().offset() == input.offset()
                        && it.isCommittedRecord()
                        && isWorkKept(it));
    }

    private long offsetOf(Application application) {
        return standby.offsets.getOrDefault(application.group(), 0L);
    }

    private boolean isReadable(Entry record) {
        return standby.logs.get(record.topic()).containsKey((long) record.offset());
    }

    private static void check(boolean condition, String violation) {
        if (!condition) {
            throw new AssertionError(violation);
        }
    }
}
