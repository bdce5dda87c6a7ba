package io.millrace.client;

import io.millrace.client.Calls.Reply;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.ProduceResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes records: gathers them in batches for each partition, sends the batches to the partitions' leaders and repeats what
 * fails until it is acknowledged or its time is over. Records of one partition are written in the order of their sends. A
 * record that is acknowledged is on the disks of a majority of its partition's replicas, unless its topic's flush policy asks for less
 * ({@link RecordPosition#flush}).
 *
 * <p>Idempotent unless {@link ProducerSettings#idempotent} is off: after an attempt with an unknown outcome (a connection lost,
 * a leader lost) the batch is sent again under the same number, and the partition, which knows the number, writes it once. A
 * record whose future has failed with {@link MillraceException#isOutcomeUnknown()} may be there, once; sent again by the
 * application, it is another record.
 *
 * <p>Not idempotent, delivery is at least once: such a batch may be there twice, which {@link #stats()} counts.
 *
 * <p>Thread-safe. Futures are completed on the client's threads: what depends on them should not block there.
 */
public final class Producer implements AutoCloseable {
    private final ProducerSettings settings;
    private final ClientSettings clientSettings;
    private final Calls calls;
    private final Timers timers;
    private final RandomGenerator random;
    private final Semaphore bufferBytes;
    private final ConcurrentMap<String, TopicQueues> topics = new ConcurrentHashMap<>();
    private final Counters counters = new Counters();
    private final ProducerIdentity identity;
    private final Consumer<Producer> whenClosed;
    private volatile boolean closed;
    /** Nothing is waited for any more. */
    private volatile boolean abandoned;

    /** @param whenClosed told when it is closed and nothing is left of what it has taken */
    Producer(
            ProducerSettings settings,
            ClientSettings clientSettings,
            Calls calls,
            Timers timers,
            RandomGenerator random,
            Consumer<Producer> whenClosed) {
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.calls = calls;
        this.timers = timers;
        this.random = random;
        this.whenClosed = whenClosed;
        this.identity = new ProducerIdentity(calls, clientSettings.attemptTimeout());
        // Fair, so that a large record is not starved by small ones.
        this.bufferBytes = new Semaphore(settings.bufferBytesMax(), true);
    }

    /**
     * Takes a record to be written. Waits, for as long as the settings allow, while the buffer is full, and the first time for
     * a topic's metadata; otherwise returns at once. A topic that does not exist yet is waited for, see {@link ProducerSettings#blockMax}.
     *
     * @return the record's place, once it is acknowledged; or a {@link MillraceException}: BUFFER_FULL, CLOSED,
     *     INVALID_TOPIC_NAME, UNKNOWN_TOPIC and INTERRUPTED, when the record was not taken, or what the last attempt to write it ended with
     */
    public CompletableFuture<RecordPosition> send(ProducerRecord record) {
        SendFuture outcome = new SendFuture();
        send(record, outcome);
        return outcome;
    }

    /** As {@link #send(ProducerRecord)}, with the outcome told to a callback: the cheaper way for very many records. */
    public void send(ProducerRecord record, SendCallback callback) {
        send(record, callback, null);
    }

    private void send(ProducerRecord record, SendCallback callback, @Nullable Gathered gathered) {
        ProducerRecord intercepted = settings.hooks().beforeSend(record);
        SendCallback outcome = settings.hooks().afterInterceptors(intercepted, callback);
        try {
            take(intercepted, outcome, gathered);
        } catch (MillraceException e) {
            refuse(outcome, e);
        } catch (InterruptedException e) {
            refuse(outcome, interrupted(e));
        }
    }

    /** Restores the thread's interrupt flag and returns the failure to report. */
    private static MillraceException interrupted(InterruptedException cause) {
        Thread.currentThread().interrupt();
        return new MillraceException(
                FailureReason.INTERRUPTED, "interrupted while waiting to send", Map.of(), false, null, cause);
    }

    /** Of a record that was not taken: those before it are still written. */
    private void refuse(SendCallback outcome, MillraceException failure) {
        if (settings.stopAtFailure()) {
            closed = true;
        }
        tell(outcome, null, failure);
    }

    /** What a callback throws is its thread's affair: other records wait to be told. */
    static void tell(SendCallback callback, @Nullable RecordPosition position, @Nullable MillraceException failure) {
        try {
            callback.completed(position, failure);
        } catch (RuntimeException | Error e) {
            Thread thread = Thread.currentThread();
            thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
        }
    }

    /**
     * As {@link #send(ProducerRecord)}, and waits for the outcome. Slow for more than a few records: each waits for the one before.
     *
     * @throws MillraceException what the future would fail with, or INTERRUPTED
     * @throws IllegalStateException if a callback of this producer calls it
     */
    public RecordPosition sendSync(ProducerRecord record) {
        checkMayWait();
        CompletableFuture<RecordPosition> outcome = send(record);
        return Futures.await(outcome);
    }

    /** Same as {@link #sendBatch(List, BatchMode)} with {@link BatchMode#PARTIAL}. */
    public CompletableFuture<List<SendResult>> sendBatch(List<ProducerRecord> records) {
        return sendBatch(records, BatchMode.PARTIAL);
    }

    /**
     * Sends several records and reports a result for each. In both modes, the records keep their order relative to this
     * producer's other sends, and an idempotent producer's retries never write them twice. May block like
     * {@link #send(ProducerRecord)}.
     *
     * @param mode whether an invalid record fails alone or fails the whole batch
     * @return one result per record, in the order of {@code records}; the future never completes exceptionally
     */
    public CompletableFuture<List<SendResult>> sendBatch(List<ProducerRecord> records, BatchMode mode) {
        List<SendFuture> outcomes =
                switch (mode) {
                    case ATOMIC -> sendAtomically(records);
                    case PARTIAL -> sendEach(records);
                };
        List<CompletableFuture<SendResult>> results = outcomes.stream()
                .map(outcome -> outcome.<SendResult>handle((position, thrown) -> thrown == null
                        ? new SendResult.Written(position)
                        : new SendResult.Failed(Futures.failure(thrown))))
                .toList();
        return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> results.stream().map(CompletableFuture::join).toList());
    }

    private List<SendFuture> sendEach(List<ProducerRecord> records) {
        List<SendFuture> outcomes = new ArrayList<>(records.size());
        Gathered gathered = new Gathered();
        try {
            for (ProducerRecord record : records) {
                SendFuture outcome = new SendFuture();
                send(record, outcome, gathered);
                outcomes.add(outcome);
            }
        } finally {
            gathered.append();
        }
        return outcomes;
    }

    private List<SendFuture> sendAtomically(List<ProducerRecord> records) {
        if (records.isEmpty()) {
            return List.of();
        }
        List<SendFuture> outcomes = new ArrayList<>(records.size());
        List<PartitionQueue.Taken> batch = new ArrayList<>(records.size());
        long totalBytes = 0;
        for (ProducerRecord record : records) {
            ProducerRecord intercepted = settings.hooks().beforeSend(record);
            SendFuture outcome = new SendFuture();
            outcomes.add(outcome);
            long bytes = PartitionQueue.bufferBytesOf(intercepted);
            totalBytes += bytes; // If the cast below overflows, reserve() rejects this total.
            batch.add(new PartitionQueue.Taken(
                    intercepted, (int) bytes, settings.hooks().afterInterceptors(intercepted, outcome)));
        }
        try {
            if (closed) {
                throw closedFailure();
            }
            PartitionQueue queue = commonQueue(batch, totalBytes);
            reserve("an atomic batch", totalBytes, null);
            queue.appendAtomically(batch);
        } catch (MillraceException e) {
            batch.forEach(taken -> refuse(taken.outcome(), e));
        } catch (InterruptedException e) {
            MillraceException failure = interrupted(e);
            batch.forEach(taken -> refuse(taken.outcome(), failure));
        }
        return outcomes;
    }

    /** The queue of the single partition to which all records of an atomic batch belong. */
    private PartitionQueue commonQueue(List<PartitionQueue.Taken> batch, long totalBytes) throws InterruptedException {
        ProducerRecord first = batch.get(0).record();
        TopicQueues queues = queuesOf(first.topic());
        Integer common = null;
        for (int i = 0; i < batch.size(); i++) {
            ProducerRecord record = batch.get(i).record();
            if (!record.topic().equals(first.topic())) {
                throw spansPartitions(i, "topic " + record.topic(), "topic " + first.topic());
            }
            if (record.partition() != null
                    || record.key() != null
                    || settings.hooks().chooser() != null) {
                int partition = partitionOf(record, queues, batch.get(i).bufferBytes(), null);
                if (common != null && common != partition) {
                    throw spansPartitions(i, "partition " + partition, "partition " + common);
                }
                common = partition;
            }
        }
        return queues.queue(common == null ? partitionOf(first, queues, totalBytes, null) : common);
    }

    private static MillraceException spansPartitions(int index, String actual, String expected) {
        return new MillraceException(
                FailureReason.INVALID_REQUEST,
                "An atomic batch must belong to one partition: record " + index + " belongs to " + actual
                        + ", earlier records to " + expected + ". Use one key or one partition, or BatchMode.PARTIAL",
                Map.of("field", "partition"));
    }

    /** Records of one call that have their room in the buffer, and wait for each other: never while that call waits for something. */
    private static final class Gathered {
        private final Map<PartitionQueue, List<PartitionQueue.Taken>> waiting = new LinkedHashMap<>();

        void add(PartitionQueue queue, PartitionQueue.Taken taken) {
            waiting.computeIfAbsent(queue, first -> new ArrayList<>()).add(taken);
        }

        void append() {
            Map<PartitionQueue, List<PartitionQueue.Taken>> all = new LinkedHashMap<>(waiting);
            waiting.clear();
            all.forEach(PartitionQueue::append);
        }
    }

    private void take(ProducerRecord record, SendCallback outcome, @Nullable Gathered gathered)
            throws InterruptedException {
        if (closed) {
            throw closedFailure();
        }
        TopicQueues queues = queuesOf(record.topic());
        long bytes = PartitionQueue.bufferBytesOf(record);
        int partition = partitionOf(record, queues, bytes, gathered);
        reserve("a record", bytes, gathered);
        PartitionQueue queue = queues.queue(partition);
        PartitionQueue.Taken taken = new PartitionQueue.Taken(record, (int) bytes, outcome);
        if (gathered == null) {
            queue.append(taken);
        } else {
            gathered.add(queue, taken);
        }
    }

    /**
     * Waits until everything that was sent before is acknowledged or has failed, and sends it without lingering.
     *
     * @throws IllegalStateException if a callback of this producer calls it
     */
    public void flush() {
        checkMayWait();
        Futures.await(flushed());
    }

    private CompletableFuture<Void> flushed() {
        return CompletableFuture.allOf(queues().map(PartitionQueue::flush).toArray(CompletableFuture<?>[]::new));
    }

    private Stream<PartitionQueue> queues() {
        return topics.values().stream().flatMap(topic -> topic.all().stream());
    }

    /** The counters now; each is exact, though they are not read in one instant. */
    public ProducerStats stats() {
        return counters.snapshot();
    }

    /** @throws IllegalStateException for a callback, also one of a future: what it would wait for is told after it */
    void checkMayWait() {
        Thread here = Thread.currentThread();
        if (queues().anyMatch(queue -> queue.isToldBy(here))) {
            throw new IllegalStateException(
                    "a callback cannot wait for its producer, which waits for it: use send, or another thread");
        }
    }

    /**
     * Takes no more records, and waits as {@link #flush()} does.
     *
     * @throws IllegalStateException if a callback of this producer calls it
     */
    @Override
    public void close() {
        checkMayWait();
        closed = true;
        // Also releases the producer if this thread is interrupted before the last record completes.
        Futures.await(flushed().thenRun(() -> whenClosed.accept(this)));
    }

    /**
     * Takes no more records, and waits for what was taken, but not for longer than this: what is left then fails with CLOSED,
     * and what was on its way may be written all the same.
     *
     * @return whether nothing was left
     */
    public boolean close(Duration timeout) {
        closed = true;
        try {
            if (timeout.isZero()) { // what has not left does not leave any more
                return abandon();
            }
            flushed().get(Durations.bounded(timeout).toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (TimeoutException e) {
            return abandon();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return abandon();
        } catch (ExecutionException e) {
            throw Futures.failure(e); // flushes do not fail
        } finally {
            whenClosed.accept(this);
        }
    }

    static MillraceException closedFailure() {
        return new MillraceException(FailureReason.CLOSED, "the producer is closed", Map.of());
    }

    /** Whether there was nothing to abandon. */
    private boolean abandon() {
        boolean wasDone = queues().allMatch(PartitionQueue::isDone);
        abandoned = true;
        queues().forEach(PartitionQueue::abandon);
        return wasDone;
    }

    static MillraceException notSentInTime(String topic, int partition, Duration deliveryTimeout) {
        return new MillraceException(
                FailureReason.DEADLINE_PASSED,
                "not sent: the records before it in " + topic + "-" + partition + " took longer than "
                        + deliveryTimeout.toMillis() + " ms",
                Map.of("topic", topic, "partition", Integer.toString(partition)));
    }

    private TopicQueues queuesOf(String topic) {
        TopicQueues queues = topics.get(topic);
        if (queues != null) {
            return queues;
        }
        Optional<String> problem = TopicName.problemWith(topic);
        if (problem.isPresent()) {
            throw new MillraceException(FailureReason.INVALID_TOPIC_NAME, problem.get(), Map.of("topic", topic));
        }
        return topics.computeIfAbsent(topic, this::newQueues);
    }

    private TopicQueues newQueues(String topic) {
        AwaitedTopic awaited =
                new AwaitedTopic(topic, settings.blockMax(), clientSettings.retryPolicy(), timers, random);
        return new TopicQueues(
                awaited,
                partition -> new PartitionQueue(
                        topic, partition, awaited, settings, clientSettings.attemptTimeout(), calls, timers, counters),
                random.nextInt(),
                settings.batchBytesMax());
    }

    private int partitionOf(ProducerRecord record, TopicQueues queues, long bytes, @Nullable Gathered gathered)
            throws InterruptedException {
        Integer explicit = record.partition();
        if (explicit != null) {
            return explicit;
        }
        ClusterView.TopicView known = calls.metadata().known(record.topic());
        if (known == null && gathered != null) {
            gathered.append();
        }
        int partitions = known == null
                ? awaitPartitions(record.topic(), queues.awaited())
                : known.leaders().size();
        PartitionChooser chooser = settings.hooks().chooser();
        if (chooser == null) {
            return queues.choosePartition(record.key(), bytes, partitions);
        }
        calls.metadata().keepFresh(record.topic()); // it may fail for want of new partitions: then no batch would ask
        return checked(chooser.choose(record, partitions), partitions);
    }

    /** A question has the time of any call, and others may have asked it before: who may wait for longer asks again. */
    private int awaitPartitions(String name, AwaitedTopic awaited) throws InterruptedException {
        CompletableFuture<ClusterView.TopicView> topic = calls.metadata().topic(name);
        Predicate<MillraceException> notYet = awaited.notYet();
        MillraceException missing = null;
        long sinceNanos = timers.nanoTime();
        while (true) {
            Duration left = settings.blockMax().minusNanos(timers.nanoTime() - sinceNanos);
            try {
                return topic.get(Math.max(1, left.toNanos()), TimeUnit.NANOSECONDS)
                        .leaders()
                        .size();
            } catch (ExecutionException e) {
                MillraceException failure = Futures.failure(e);
                missing = notYet.test(failure) ? failure : null;
                if ((missing == null && !failure.isRetriable()) || left.isNegative() || closed) {
                    throw failure;
                }
                calls.checkThatThereIsACluster(sinceNanos);
                topic = missing == null
                        ? calls.metadata().topic(name)
                        : awaited.pause().thenCompose(over -> calls.metadata().topic(name));
            } catch (TimeoutException e) {
                if (missing != null) {
                    throw missing;
                }
                throw new MillraceException(
                        FailureReason.CONNECTION_FAILED,
                        "no broker has told the partitions of '" + name + "' in "
                                + settings.blockMax().toMillis() + " ms",
                        Map.of("topic", name),
                        false,
                        null,
                        e);
            }
        }
    }

    private static int checked(int chosen, int partitions) {
        if (chosen < 0 || chosen >= partitions) {
            throw new IllegalStateException("the chooser chose partition " + chosen + " of " + partitions);
        }
        return chosen;
    }

    /** @param what the subject of the error message if the bytes can never fit */
    private void reserve(String what, long bytes, @Nullable Gathered gathered) throws InterruptedException {
        acquire(what, bytes, gathered);
        if (abandoned) { // while waiting for buffer space
            bufferBytes.release((int) bytes);
            throw closedFailure();
        }
    }

    private void acquire(String what, long bytes, @Nullable Gathered gathered) throws InterruptedException {
        if (bytes > settings.bufferBytesMax()) {
            throw new MillraceException(
                    FailureReason.MESSAGE_TOO_LARGE,
                    what + " of " + bytes + " bytes does not fit into the producer's buffer of "
                            + settings.bufferBytesMax(),
                    bufferLimit(bytes));
        }
        if (bufferBytes.tryAcquire((int) bytes, 0, TimeUnit.NANOSECONDS)) {
            return;
        }
        if (gathered != null) {
            gathered.append(); // it may be what fills the buffer
        }
        if (!bufferBytes.tryAcquire((int) bytes, settings.blockMax().toNanos(), TimeUnit.NANOSECONDS)) {
            throw new MillraceException(
                    FailureReason.BUFFER_FULL,
                    "the producer's buffer of " + settings.bufferBytesMax() + " bytes has been full for "
                            + settings.blockMax().toMillis() + " ms",
                    bufferLimit(bytes));
        }
    }

    private Map<String, String> bufferLimit(long bytes) {
        return Map.of("size_bytes", Long.toString(bytes), "limit_bytes", Integer.toString(settings.bufferBytesMax()));
    }

    private final class Counters implements PartitionQueue.Owner {
        private final LongAdder recordsAcknowledged = new LongAdder();
        private final LongAdder recordsFailed = new LongAdder();
        private final LongAdder batchesRetried = new LongAdder();
        private final LongAdder batchesPossiblyDuplicated = new LongAdder();
        private final LongAdder recordsPossiblyDuplicated = new LongAdder();

        @Override
        public CompletableFuture<Long> producerId(long exhausted, Duration timeout) {
            return identity.get(exhausted, timeout);
        }

        @Override
        public boolean isClosed() {
            return closed;
        }

        @Override
        public boolean isAbandoned() {
            return abandoned;
        }

        @Override
        public void acknowledged(ProducerBatch batch, Reply<ProduceResponse> reply) {
            recordsAcknowledged.add(batch.recordCount());
            if (reply.retries() > 0) {
                batchesRetried.increment();
            }
            if (reply.mayBeTwice() && !settings.idempotent()) {
                batchesPossiblyDuplicated.increment();
                recordsPossiblyDuplicated.add(batch.recordCount());
            }
            bufferBytes.release(batch.bufferBytes());
        }

        @Override
        public void failed(ProducerBatch batch) {
            recordsFailed.add(batch.recordCount());
            bufferBytes.release(batch.bufferBytes());
        }

        @Override
        public void notTaken(PartitionQueue.Taken record, MillraceException failure) {
            bufferBytes.release(record.bufferBytes());
            refuse(record.outcome(), failure);
        }

        @Override
        public void stop() {
            closed = true;
            if (!abandoned) { // else this may be because of that
                abandon();
            }
        }

        ProducerStats snapshot() {
            return new ProducerStats(
                    recordsAcknowledged.sum(),
                    recordsFailed.sum(),
                    batchesRetried.sum(),
                    batchesPossiblyDuplicated.sum(),
                    recordsPossiblyDuplicated.sum());
        }
    }
}
