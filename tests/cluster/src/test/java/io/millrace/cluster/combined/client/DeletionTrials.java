package io.millrace.cluster.combined.client;

import static io.millrace.cluster.combined.client.TrialClient.positionOf;

import io.millrace.client.admin.RouteAdmin;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.cluster.combined.client.Protocol.Lease;
import io.millrace.cluster.combined.client.Protocol.Worker;
import io.millrace.cluster.combined.model.Event.Action;
import io.millrace.cluster.combined.model.Event.DeadLetter;
import io.millrace.cluster.combined.model.Event.Holding;
import io.millrace.cluster.combined.model.Event.LogStart;
import io.millrace.cluster.combined.model.Event.Passing;
import io.millrace.cluster.combined.model.History;
import io.millrace.cluster.combined.model.Position;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * The trials of {@code retention.share.groups}.
 *
 * <p>Four kinds of readers stop at different offsets of one queue, and stay there during all faults and switches. In
 * the calm period, the slowest reader catches up each time the log start offset has reached it. A broker that ignores a
 * reader deletes up to the next one in a single step, so the trial need not wait to see that nothing happens. The last
 * reader is abandoned.
 */
final class DeletionTrials {
    static final String FAN_OUT = "trial-fan-out";
    static final String LATE_GROUP = "trial-late-group";

    private static final String RETENTION_GROUPS = "retention.share.groups";
    private static final List<String> TWO_JOBS = List.of("a", "b");

    private enum Reader {
        SQS_WORKER(FAN_OUT),
        SHARE_GROUP("trial-share-group"),
        CONSUMER_GROUP("trial-consumer-group"),
        ROUTE("trial-route");

        final String id;

        Reader(String id) {
            this.id = id;
        }
    }

    /** A reader, and the offset of the first record that it has not read. */
    private record Stop(Reader reader, long offset) {}

    private final TrialClient trial;
    private final History history;
    private final List<Stop> stops = new ArrayList<>();
    private long endOffset;

    DeletionTrials(TrialClient trial) {
        this.trial = trial;
        this.history = trial.history();
    }

    /** The topic gets its setting last, so that nothing is deleted before all readers have a position. */
    void placeReaders() {
        trial.createTopic(FAN_OUT, Map.of());
        List<Reader> readers = new ArrayList<>(List.of(Reader.values()));
        Collections.shuffle(readers, trial.workload().plan.random("order of readers"));
        appendJobs();
        for (Reader reader : readers) {
            catchUp(reader);
            history.add(new Holding(reader.id, new Position(FAN_OUT, 0, 0)));
            stops.add(new Stop(reader, endOffset));
            appendJobs();
        }
        Await.untilAsserted(
                () -> trial.client().admin().alterTopic(FAN_OUT, Map.of(RETENTION_GROUPS, FAN_OUT), List.of()));
    }

    private void appendJobs() {
        endOffset = trial.write(FAN_OUT, TWO_JOBS).getLast().offset() + 1;
    }

    void advanceReaders() {
        for (Stop stop : stops) {
            Position start = Await.until(
                    "the records before " + stop + " are deleted",
                    () -> logStartOf(FAN_OUT),
                    found -> found.offset() >= stop.offset());
            history.add(new LogStart(start));
            if (!stop.equals(stops.getLast())) {
                catchUp(stop.reader());
            }
        }
    }

    private void catchUp(Reader reader) {
        Await.Attempt attempt = switch (reader) {
            case SQS_WORKER -> () -> finishAll(reader.id, trial.sqsWorker(FAN_OUT, SqsWorker.BATCH_MAX));
            case SHARE_GROUP -> () -> finishAll(reader.id, trial.nativeWorker(reader.id, FAN_OUT));
            case CONSUMER_GROUP -> () -> commitAll(reader.id);
            case ROUTE -> () -> routeAll(reader.id);
        };
        Await.untilAsserted(attempt);
    }

    private void finishAll(String group, Worker worker) {
        try (worker) {
            Await.until(group + " has finished its jobs", () -> {
                work(group, worker, _ -> false);
                return trial.client().queueAdmin().describeGroup(group).partitions().stream()
                        .anyMatch(progress -> progress.startOffset() >= endOffset);
            });
        }
    }

    private void commitAll(String group) {
        recordPassingAll(group);
        TopicPartition partition = new TopicPartition(FAN_OUT, 0);
        try (Consumer consumer = trial.client()
                .newConsumer(ConsumerSettings.DEFAULT.withGroup(
                        GroupSettings.of(group).withAutoCommitInterval(Duration.ZERO)))) {
            consumer.assign(List.of(partition));
            consumer.commitSync(Map.of(partition, new OffsetAndMetadata(endOffset)));
        }
    }

    /** The filter matches nothing, so the target gets no records that the model does not know. */
    private void routeAll(String route) {
        recordPassingAll(route);
        RouteAdmin routes = trial.client().routes();
        if (routes.list().stream().noneMatch(other -> other.name().equals(route))) {
            routes.create(route, FAN_OUT, Workload.SOURCE, "has(json.id)", true);
        }
        routes.resume(route);
        Await.until(
                route + " has read all records",
                () -> routes.describe(route).partitions().stream().anyMatch(source -> source.offset() >= endOffset));
        routes.pause(route);
    }

    private void recordPassingAll(String reader) {
        LongStream.range(0, endOffset)
                .forEach(offset -> history.add(new Passing(reader, new Position(FAN_OUT, 0, offset))));
    }

    /** A Kafka share group with default settings starts after its jobs were written, and one of them always fails. */
    void startGroupLate() {
        trial.createTopic(LATE_GROUP, Map.of(RETENTION_GROUPS, LATE_GROUP));
        history.add(new Holding(LATE_GROUP, new Position(LATE_GROUP, 0, 0)));
        Position failing = trial.write(LATE_GROUP, TWO_JOBS).getLast();
        Await.untilAsserted(() -> {
            try (Worker worker = trial.kafkaWorker(LATE_GROUP, LATE_GROUP)) {
                Await.until("the jobs of " + LATE_GROUP + " are deleted", () -> {
                    work(LATE_GROUP, worker, failing::equals);
                    return logStartOf(LATE_GROUP).offset() > failing.offset();
                });
            }
        });
        Await.untilReturned(() -> trial.client().queueAdmin().listDeadLetters(LATE_GROUP, LATE_GROUP, TWO_JOBS.size()))
                .forEach(dead -> history.add(new DeadLetter(
                        LATE_GROUP,
                        failing.withOffset(dead.originalOffset()),
                        0,
                        dead.retries(),
                        dead.record().offset())));
        history.add(new LogStart(logStartOf(LATE_GROUP)));
    }

    private void work(String group, Worker worker, Predicate<Position> fails) {
        for (Lease lease : worker.poll()) {
            boolean succeeds = !fails.test(positionOf(lease));
            if (succeeds) {
                history.add(new Passing(group, positionOf(lease)));
            }
            var _ = lease.settle().apply(succeeds ? Action.ACKNOWLEDGE : Action.RELEASE);
        }
        worker.flush();
    }

    private Position logStartOf(String topic) {
        return new Position(
                topic,
                0,
                Await.untilReturned(
                                () -> trial.client().reader(topic, 0).offsets().get())
                        .earliest());
    }
}
