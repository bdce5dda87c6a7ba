package io.millrace.cluster.combined.client;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.cluster.combined.model.Event;
import io.millrace.cluster.combined.model.Event.Appended;
import io.millrace.cluster.combined.model.Event.Decided;
import io.millrace.cluster.combined.model.Event.Note;
import io.millrace.cluster.combined.model.Event.WriteKind;
import io.millrace.cluster.combined.model.Position;
import io.millrace.cluster.combined.plan.Feature;
import io.millrace.cluster.combined.plan.Plan;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** The sessions of the writers. */
record Writers(Workload workload, MillraceClient client) {
    private static final int INTERVAL_MILLIS = 600;
    private static final int CONTEST_BACKLOG = 450;
    private static final int CONTEST_HEALTHY_JOBS = 8;
    private static final List<BatchCompression> CODECS =
            List.of(BatchCompression.GZIP, BatchCompression.SNAPPY, BatchCompression.LZ4, BatchCompression.ZSTD);

    /** One producer instance, whose records must keep their order. */
    private final class RecordingSender implements AutoCloseable {
        final Protocol.Sender sender;
        private final ClientThread thread;
        private final long instance = workload.history.now();

        RecordingSender(ClientThread thread, Protocol protocol, Optional<String> transactionalId) {
            this.thread = thread;
            this.sender = protocol.sender(
                    transactionalId,
                    workload.plan.has(Feature.CODECS) ? Plan.pick(thread.random, CODECS) : BatchCompression.NONE);
        }

        /** Returns whether the record was acknowledged. */
        CompletableFuture<Boolean> send(ProducerRecord record, WriteKind kind, long unit, String forbidden) {
            workload.recordWrite(record, kind, unit, forbidden);
            return sender.send(record).handle((position, error) -> {
                if (!forbidden.isEmpty()) {
                    return error == null;
                }
                if (error == null) {
                    workload.history.add(new Appended(Workload.idOf(record.headers()), instance, position));
                } else {
                    thread.report(error);
                }
                boolean isKnown = error == null
                        || (error.getCause() instanceof MillraceException failure && !failure.isOutcomeUnknown());
                if (kind == WriteKind.PLAIN && isKnown) {
                    workload.history.add(new Decided(unit, error == null));
                }
                return error == null;
            });
        }

        CompletableFuture<Boolean> send(ProducerRecord record, String forbidden) {
            return send(record, WriteKind.PLAIN, Workload.idOf(record.headers()), forbidden);
        }

        @Override
        public void close() {
            sender.close();
        }
    }

    /** Writes ordinary records, without waiting for the results. */
    void produce(ClientThread thread, Protocol protocol) {
        Random random = thread.random;
        try (RecordingSender out = new RecordingSender(thread, protocol, Optional.empty())) {
            while (thread.pause(random.nextInt(2 * INTERVAL_MILLIS))) {
                for (int i = random.nextInt(10); i >= 0; i--) {
                    var _ = out.send(workload.ordinaryRecord(random), "").thenAccept(acknowledged -> {
                        if (acknowledged && protocol instanceof KafkaProtocol) {
                            workload.exercised(Feature.KAFKA_PRODUCER);
                        }
                    });
                }
            }
        }
    }

    void produceForHealthyTenant(ClientThread thread, Protocol protocol) throws Exception {
        try (RecordingSender out = new RecordingSender(thread, protocol, Optional.empty())) {
            while (thread.pause(2 * INTERVAL_MILLIS)) {
                String topic = Plan.pick(thread.random, Workload.TOPICS);
                out.send(
                                workload.newRecord(
                                        thread.random, topic, Workload.HEALTHY_TENANT, Workload.Job.SUCCEEDS, false),
                                "")
                        .get();
            }
        }
    }

    /** Follows a record with a duplicate, an invalid value or a tombstone. Each goes alone, so that it fails no others. */
    void produceVariants(ClientThread thread, Protocol protocol) throws Exception {
        try (RecordingSender out = new RecordingSender(thread, protocol, Optional.empty())) {
            while (thread.isRunning()) {
                String topic = Plan.pick(thread.random, Workload.TOPICS);
                ProducerRecord original =
                        workload.newRecord(thread.random, topic, 0, Workload.Job.SUCCEEDS, thread.random.nextBoolean());
                boolean isWritten = out.send(original, "").get();
                if (!thread.pause(thread.random.nextInt(5 * INTERVAL_MILLIS)) || !isWritten) {
                    continue;
                }
                if (workload.hasSetting(topic, "deduplication.window.ms")
                        && out.send(workload.variantOf(original, original.value()), Event.Write.DUPLICATE)
                                .get()) {
                    workload.exercised(Feature.DEDUPLICATION);
                }
                if (workload.hasSetting(topic, "value.schema.validation")) {
                    Refusal.SCHEMA.send(
                            workload, out.sender, workload.variantOf(original, workload.value("{\"id\":\"text\"}")));
                }
                if (workload.hasSetting(topic, "cleanup.policy")
                        && out.send(workload.variantOf(original, null), "").get()) {
                    workload.exercised("tombstones");
                }
            }
        }
    }

    /** Writes one kind of job at once, for one tenant or for all. There are about as many as a queue can keep in memory. */
    void burst(ClientThread thread, Protocol protocol) throws Exception {
        Random random = thread.random;
        List<Workload.Job> jobs = new ArrayList<>(List.of(Workload.Job.SUCCEEDS));
        if (workload.plan.has(Feature.RETRIES)) {
            jobs.addAll(List.of(Workload.Job.FAILS_ONCE, Workload.Job.ALWAYS_FAILS));
        }
        if (workload.plan.has(Feature.LONG_BACKOFF)) {
            jobs.add(Workload.Job.IS_DEFERRED);
        }
        Workload.Job job = Plan.pick(random, jobs);
        String topic = Plan.pick(random, Workload.TOPICS);
        int tenants = random.nextBoolean() ? 1 : Workload.TENANTS;
        boolean sharesKeys = random.nextInt(3) == 0;
        int count = random.nextInt(250, 600);
        workload.history.add(
                new Note("a burst of " + count + " jobs (" + job + ") of " + tenants + " tenants in " + topic));
        try (RecordingSender out = new RecordingSender(thread, protocol, Optional.empty())) {
            var results = IntStream.range(0, count)
                    .mapToObj(i -> out.send(workload.newRecord(random, topic, i % tenants, job, sharesKeys), ""))
                    .toList();
            for (CompletableFuture<Boolean> result : results) {
                if (result.get()) {
                    workload.exercised(Feature.BURSTS);
                }
            }
        } finally {
            thread.requestStop();
        }
    }

    /**
     * Writes one tenant's backlog, and healthy jobs behind it in the same partition. Returns the id of the last job.
     */
    long writeContest(Protocol protocol) throws Exception {
        Random random = workload.plan.random("contest");
        List<ProducerRecord> jobs = IntStream.range(0, CONTEST_BACKLOG + CONTEST_HEALTHY_JOBS)
                .mapToObj(i -> workload.newRecord(
                                random,
                                Workload.TARGET,
                                i < CONTEST_BACKLOG ? 0 : Workload.HEALTHY_TENANT,
                                Workload.Job.SUCCEEDS,
                                false)
                        .withPartition(0))
                .toList();
        writeAll(protocol, jobs);
        return Workload.idOf(jobs.get(jobs.size() - 1).headers());
    }

    /** Writes uncompressed records, and returns the position of the last one. Throws unless all are acknowledged. */
    Position writeAll(Protocol protocol, List<ProducerRecord> records) throws Exception {
        long producer = workload.history.now();
        try (Protocol.Sender sender = protocol.sender(Optional.empty(), BatchCompression.NONE)) {
            List<CompletableFuture<Position>> results = new ArrayList<>();
            for (ProducerRecord record : records) {
                workload.recordWrite(record, WriteKind.PLAIN, Workload.idOf(record.headers()), "");
                results.add(sender.send(record));
            }
            for (int i = 0; i < records.size(); i++) {
                long id = Workload.idOf(records.get(i).headers());
                workload.history.add(new Appended(id, producer, results.get(i).get()));
                workload.history.add(new Decided(id, true));
            }
            return results.get(results.size() - 1).get();
        }
    }

    /** Tries to commit a transaction after another producer has started with the same transactional id. */
    void commitAfterFencing(Protocol protocol) throws Exception {
        Optional<String> id = Optional.of("fenced-" + workload.history.now());
        ProducerRecord record = workload.ordinaryRecord(workload.plan.random("fencing"));
        try (Protocol.Sender old = protocol.sender(id, BatchCompression.NONE)) {
            Refusal.FENCED.expect(workload, record, () -> {
                old.begin();
                old.send(record).get();
                try (Protocol.Sender successor = protocol.sender(id, BatchCompression.NONE)) {
                    successor.begin();
                    old.end(true);
                }
            });
        }
    }

    void transact(ClientThread thread, Protocol protocol, Feature feature) throws Exception {
        Random random = thread.random;
        try (RecordingSender out = new RecordingSender(thread, protocol, Optional.of(feature.name()))) {
            while (thread.pause(random.nextInt(2 * INTERVAL_MILLIS))) {
                boolean aborts = workload.plan.has(Feature.ABORTS) && random.nextInt(3) == 0;
                long unit = workload.history.now();
                out.sender.begin();
                for (int i = random.nextInt(1, 5); i >= 0; i--) {
                    var result = out.send(
                            workload.ordinaryRecord(random), WriteKind.TRANSACTIONAL, unit, aborts ? "aborted" : "");
                    if (random.nextBoolean()) {
                        result.get();
                    }
                }
                boolean timesOut = aborts && !workload.isCalm() && random.nextInt(12) == 0;
                thread.pause(
                        timesOut ? Protocol.TRANSACTION_TIMEOUT.toMillis() + 2_000 : random.nextInt(INTERVAL_MILLIS));
                out.sender.end(!aborts);
                workload.history.add(new Decided(unit, !aborts));
                workload.exercised(aborts ? Feature.ABORTS : feature);
            }
        }
    }

    /** A cancellation often races with the delivery. */
    void delay(ClientThread thread) throws Exception {
        Random random = thread.random;
        while (thread.pause(random.nextInt(INTERVAL_MILLIS))) {
            boolean cancels = workload.plan.has(Feature.CANCELLATIONS) && random.nextInt(3) == 0;
            long dueMillis =
                    workload.history.now() / 1_000 + random.nextInt(cancels || workload.isCalm() ? 1_000 : 12_000);
            ProducerRecord record = workload.ordinaryRecord(random).withTimestamp(dueMillis);
            long id = Workload.idOf(record.headers());
            workload.recordWrite(record, WriteKind.DELAYED, id, "");
            String receipt = client.scheduler()
                    .schedule(withoutTimestamp(record), Instant.ofEpochMilli(dueMillis))
                    .get()
                    .id();
            boolean isCancelled = cancels
                    && thread.pause(random.nextInt(700))
                    && client.scheduler().cancel(receipt) == ScheduledMessage.State.CANCELLED;
            workload.history.add(new Decided(id, !isCancelled));
            workload.exercised(isCancelled ? Feature.CANCELLATIONS : Feature.DELAYS);
        }
    }

    /** The id decides the outcome, as a database would. Half of the messages are left to the checker. */
    void prepare(ClientThread thread, String topic, BooleanSupplier isWriting) {
        HalfMessageProducer.Checker checker = (receipt, record) -> {
            workload.exercised("checks of half messages");
            return commits(record) ? HalfMessageProducer.Decision.COMMIT : HalfMessageProducer.Decision.ROLLBACK;
        };
        try (HalfMessageProducer producer =
                client.scheduler().halfMessageProducer(topic, "checkers", Duration.ofSeconds(1), checker)) {
            // As the guide to backups says, a restored message gets a check interval of five minutes. Do not wait for
            // that.
            for (ScheduledMessage message : client.scheduler().list(topic, 1_000)) {
                if (message.state() == ScheduledMessage.State.PREPARED) {
                    client.scheduler()
                            .describe(message.id(), true)
                            .record()
                            .ifPresent(record -> decide(producer, message.id(), record));
                }
            }
            while (thread.pause(thread.random.nextInt(4 * INTERVAL_MILLIS))) {
                if (!isWriting.getAsBoolean()) {
                    continue;
                }
                ProducerRecord record =
                        workload.newRecord(thread.random, topic, 0, Workload.Job.SUCCEEDS, thread.random.nextBoolean());
                long id = Workload.idOf(record.headers());
                workload.recordWrite(record, WriteKind.HALF, id, commits(record) ? "" : "rolled back");
                String receipt = producer.prepare(withoutTimestamp(record));
                workload.history.add(new Decided(id, commits(record)));
                workload.exercised(Feature.HALF_MESSAGES);
                if (thread.random.nextBoolean()) {
                    decide(producer, receipt, record);
                }
            }
        }
    }

    private static void decide(HalfMessageProducer producer, String receipt, ProducerRecord record) {
        if (commits(record)) {
            producer.commit(receipt);
        } else {
            producer.rollback(receipt);
        }
    }

    private static boolean commits(ProducerRecord record) {
        return Workload.idOf(record.headers()) % 3 != 0;
    }

    private static ProducerRecord withoutTimestamp(ProducerRecord record) {
        return new ProducerRecord(
                record.topic(), record.partition(), record.key(), record.value(), null, record.headers());
    }
}
