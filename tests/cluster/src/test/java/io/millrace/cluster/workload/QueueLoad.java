package io.millrace.cluster.workload;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.cluster.chaos.audit.QueueAudit;
import io.millrace.cluster.chaos.audit.QueueAudit.Arrival;
import io.millrace.cluster.chaos.audit.QueueAudit.Delivery;
import io.millrace.cluster.chaos.audit.QueueAudit.Job;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The queues of the upgrade test. A share group with key order processes a topic of jobs, and a route copies every
 * second job. Delayed messages go to another topic, and some are cancelled just when they are due. All clients are
 * threads of this process, so that {@link QueueAudit} can compare the times of their events.
 */
public final class QueueLoad implements AutoCloseable {
    /** The name of the group and of the route, and the prefix of all topics. */
    public static final String NAME = "queues";

    public static final Duration INTERVAL = Duration.ofMillis(400);

    private static final String JOBS = NAME + "-jobs";
    private static final String ROUTED = NAME + "-routed";
    private static final String DELAYED = NAME + "-delayed";
    private static final int PARTITIONS = 2;
    private static final int CONSUMERS = 2;
    private static final int KEYS = 101;
    private static final int JOBS_PER_BURST = 6;

    private final MillraceClient client;
    private final List<Thread> inputs = new ArrayList<>();
    private final AtomicLong clock = new AtomicLong();
    private final AtomicInteger requestsInFlight = new AtomicInteger();
    private final Queue<Delivery> deliveries = new ConcurrentLinkedQueue<>();
    private final Queue<Arrival> arrivals = new ConcurrentLinkedQueue<>();
    private final Set<Long> scheduled = ConcurrentHashMap.newKeySet();
    private final Set<Long> cancelled = ConcurrentHashMap.newKeySet();
    private final Queue<String> problems = new ConcurrentLinkedQueue<>();
    private volatile long delayedPosition;
    private volatile boolean stopping;
    private volatile boolean closed;
    private Duration interval = INTERVAL;

    public QueueLoad(List<String> addresses, Optional<Path> caFile) {
        this.client = LoadUser.client(String.join(",", addresses), caFile);
    }

    /** Creates the topics, the group and the route. */
    public void create(int replicationFactor) {
        client.admin().createTopic(JOBS, PARTITIONS, replicationFactor);
        client.admin().createTopic(ROUTED, PARTITIONS, replicationFactor);
        client.admin().createTopic(DELAYED, 1, replicationFactor);
        client.queueAdmin()
                .alterGroup(
                        NAME,
                        Map.of("ordering", "key", "lease.ms", "3000", "retry.backoff.ms", "50", "max.retries", "3"));
        client.routes().create(NAME, JOBS, ROUTED, "json % 2 == 0");
    }

    /** Sets the time between bursts of jobs, and between delayed messages. Call this before {@link #start}. */
    public void setInterval(Duration interval) {
        this.interval = interval;
    }

    public void start() {
        IntStream.range(0, CONSUMERS).forEach(i -> spawn("queue-consumer-" + i, this::consume));
        spawn("delayed-reader", this::readDelayed);
        inputs.add(spawn("job-producer", this::produce));
        inputs.add(spawn("delayed-producer", this::schedule));
        inputs.add(spawn("delayed-canceller", this::scheduleAndCancel));
    }

    public void awaitRunning() {
        await(
                "a job is delivered, routed and dead-lettered, and a delayed message arrives",
                () -> !arrivals.isEmpty()
                        && !read(ROUTED).isEmpty()
                        && !read(JOBS + ".dlq").isEmpty());
        if (!problems.isEmpty()) {
            throw new AssertionError(problems.toString());
        }
    }

    public void stopInput() {
        stopping = true;
    }

    /** Waits until the brokers have finished their work, prints a summary, and returns all problems. */
    public List<String> finish() throws InterruptedException {
        for (Thread input : inputs) {
            input.join();
        }
        List<Job> jobs = read(JOBS);
        List<Job> matching = jobs.stream().filter(job -> job.id() % 2 == 0).toList();
        await("the share group has finished all jobs", () -> finishedJobs() >= jobs.size());
        await("all requests have completed", () -> requestsInFlight.get() == 0);
        await("the route has copied all matching jobs", () -> read(ROUTED).size() >= matching.size());
        await(
                "all delayed messages are delivered and read",
                () -> client.scheduler().list(DELAYED, 1).isEmpty()
                        && delayedPosition == Transfers.highWatermark(client, DELAYED, 0));
        List<Job> dead = read(JOBS + ".dlq");
        List<Job> routed = read(ROUTED);
        long unconfirmed = deliveries.stream().filter(each -> !each.confirmed()).count();
        System.out.printf(
                "queues: %d jobs, %d deliveries (%d unconfirmed), %d dead letters, %d routed%n",
                jobs.size(), deliveries.size(), unconfirmed, dead.size(), routed.size());
        System.out.printf(
                "delayed messages: %d expected, %d arrived, %d cancelled%n",
                scheduled.size(), arrivals.size(), cancelled.size());
        if (deliveries.stream().noneMatch(each -> each.acknowledged() && each.confirmed())) {
            problems.add("no acknowledgement was confirmed");
        }
        problems.addAll(QueueAudit.shareProblems(jobs, deliveries, dead));
        problems.addAll(QueueAudit.delayProblems(scheduled, cancelled, arrivals));
        problems.addAll(QueueAudit.routeProblems(matching, routed));
        return List.copyOf(problems);
    }

    private long finishedJobs() {
        return client.queueAdmin().describeGroup(NAME).partitions().stream()
                .filter(progress -> progress.partition().topic().equals(JOBS))
                .mapToLong(progress -> progress.startOffset())
                .sum();
    }

    /** Three consecutive jobs have the same key, so the broker must always hold some of them back. */
    private void produce() {
        try (Producer producer = client.newProducer()) {
            for (long id = 0; !stopping; id++) {
                var _ = producer.send(record(JOBS, id / 3 % KEYS, id)); // the audit reads the topic back
                if ((id + 1) % JOBS_PER_BURST == 0) {
                    pause();
                }
            }
        }
    }

    private void consume() {
        try (QueueConsumer consumer = client.queue(NAME, List.of(JOBS), QueueSettings.DEFAULT)) {
            while (!closed) {
                List<QueueMessage> messages = consumer.receive(50, interval);
                long receivedAt = clock.incrementAndGet();
                if (!messages.isEmpty() && !stopping) {
                    LockSupport.parkNanos(100_000_000); // the processing time, so that faults find open leases
                }
                messages.forEach(message -> settle(message, receivedAt));
            }
        }
    }

    /** Some jobs are rejected, some fail until their retries are used up, and some fail once. */
    private void settle(QueueMessage message, long receivedAt) {
        long id = number(message.record().value());
        boolean rejects = id % 23 == 0;
        boolean fails = id % 47 == 1 || (id % 10 == 3 && message.deliveryCount() == 1);
        long settledAt = clock.incrementAndGet();
        requestsInFlight.incrementAndGet();
        CompletableFuture<Void> result = rejects ? message.reject("poison") : fails ? message.release() : message.ack();
        var _ = result.whenComplete((done, thrown) -> {
            deliveries.add(new Delivery(id, receivedAt, settledAt, !rejects && !fails, thrown == null));
            requestsInFlight.decrementAndGet();
        });
    }

    /** The key of a delayed message is the time at which it is due. */
    private void schedule() {
        for (long next = 0; !stopping; next++) {
            long id = next;
            Instant due = Instant.ofEpochMilli(System.currentTimeMillis() + id * 737 % 3_000);
            requestsInFlight.incrementAndGet();
            var _ = client.scheduler()
                    .schedule(record(DELAYED, due.toEpochMilli(), id), due)
                    .thenRun(() -> scheduled.add(id))
                    .whenComplete((done, thrown) -> requestsInFlight.decrementAndGet());
            pause();
        }
    }

    private void scheduleAndCancel() {
        for (long id = -1; !stopping; id--) {
            Instant due = Instant.ofEpochMilli(System.currentTimeMillis() + interval.toMillis() - id * 37 % 150);
            try {
                var receipt = client.scheduler().schedule(record(DELAYED, due.toEpochMilli(), id), due);
                pause();
                boolean won = client.scheduler().cancel(receipt.join().id()) == ScheduledMessage.State.CANCELLED;
                (won ? cancelled : scheduled).add(id);
            } catch (CompletionException | MillraceException e) {
                pause(); // the outcome is unknown, so the message may or may not arrive
            }
        }
    }

    private void readDelayed() {
        while (!closed) {
            try {
                FetchedRecords fetched = fetch(DELAYED, 0, delayedPosition);
                long now = System.currentTimeMillis();
                fetched.records()
                        .forEach(each -> arrivals.add(new Arrival(number(each.value()), number(each.key()), now)));
                delayedPosition = fetched.nextOffset();
            } catch (CompletionException | MillraceException e) {
                pause(); // a lasting failure keeps the reader from reaching the end
            }
        }
    }

    private List<Job> read(String topic) {
        List<Job> jobs = new ArrayList<>();
        for (int partition = 0; partition < client.partitions(topic); partition++) {
            long end = Transfers.highWatermark(client, topic, partition);
            for (long next = 0; next < end; ) {
                FetchedRecords fetched = fetch(topic, partition, next);
                for (StoredRecord each : fetched.records()) {
                    jobs.add(new Job(Objects.requireNonNull(each.key()).toUtf8(), number(each.value())));
                }
                next = fetched.nextOffset();
            }
        }
        return jobs;
    }

    private FetchedRecords fetch(String topic, int partition, long offset) {
        return client.reader(topic, partition)
                .fetch(offset, FetchOptions.DEFAULT)
                .join();
    }

    /** Reports a timeout as a problem, so that the audit still runs and names the affected messages. */
    private void await(String what, BooleanSupplier condition) {
        List<RuntimeException> errors = new ArrayList<>();
        try {
            Await.until(what, () -> {
                try {
                    return !problems.isEmpty() || condition.getAsBoolean();
                } catch (CompletionException | MillraceException e) {
                    errors.add(e);
                    return false;
                }
            });
        } catch (AssertionError timeout) {
            problems.add(timeout.getMessage() + (errors.isEmpty() ? "" : "; " + errors.get(errors.size() - 1)));
        }
    }

    private Thread spawn(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setUncaughtExceptionHandler((failed, thrown) -> problems.add(name + " failed: " + thrown));
        thread.start();
        return thread;
    }

    private static ProducerRecord record(String topic, long key, long value) {
        return ProducerRecord.of(topic, Bytes.utf8(Long.toString(key)), Bytes.utf8(Long.toString(value)));
    }

    private static long number(@Nullable Bytes text) {
        return Long.parseLong(Objects.requireNonNull(text).toUtf8());
    }

    private void pause() {
        LockSupport.parkNanos(interval.toNanos());
    }

    @Override
    public void close() {
        stopping = true;
        closed = true;
        client.close();
    }
}
