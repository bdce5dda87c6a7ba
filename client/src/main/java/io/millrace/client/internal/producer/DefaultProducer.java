package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.ClusterView;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.Durations;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.BatchMode;
import io.millrace.client.producer.Partitioner;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.ProducerStats;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import io.millrace.client.producer.SendResult;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.BatchPlacement;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.Transaction;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The implementation of {@link Producer}. It chooses a partition for each record, reserves buffer space and appends the
 * record to that partition's {@link PartitionAccumulator}, which batches and sends it. Thread-safe.
 */
public final class DefaultProducer implements Producer {
    private static final Logger LOG = LoggerFactory.getLogger(DefaultProducer.class);

    /** The minimum time for which the state of a deleted topic is kept after its last record. */
    private static final Duration TOPIC_IDLE_TIME = Duration.ofMinutes(5);

    private final ProducerSettings settings;
    private final PartialBatchPacer pacer;
    private final ClientSettings clientSettings;
    private final RetryingCaller caller;
    private final Timers timers;
    private final RandomGenerator random;
    private final ProducerBuffer buffer;
    private final InterceptorChain interceptors;
    private final ThrottledLog failures;
    private final ConcurrentMap<String, TopicAccumulator> topics = new ConcurrentHashMap<>();
    private final AccumulatorContext accumulatorContext = new AccumulatorContext();
    private final @Nullable Transaction transaction;
    private final Consumer<DefaultProducer> onClose;

    /** Guards changes of {@link #topics}, and the next two fields. */
    private final Object topicsLock = new Object();

    /** The source of producer ids for topics that are added from now on. */
    private ProducerIdManager producerIds;

    private long retiredAtNanos;
    private volatile boolean closed;
    /** Whether pending records are failed instead of awaited. */
    private volatile boolean abandoned;

    /**
     * Creates a producer.
     *
     * @param transaction the transaction that all records belong to, or null
     * @param onClose called when the producer is closed and has no pending records
     */
    public DefaultProducer(
            ProducerSettings settings,
            ClientSettings clientSettings,
            RetryingCaller caller,
            Timers timers,
            RandomGenerator random,
            @Nullable Transaction transaction,
            Consumer<DefaultProducer> onClose) {
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.caller = caller;
        this.timers = timers;
        this.pacer = new PartialBatchPacer(settings.maxInFlight(), timers.nanoTime());
        this.random = random;
        this.transaction = transaction;
        this.onClose = onClose;
        this.failures = new ThrottledLog(DefaultProducer.class, timers);
        this.producerIds = new ProducerIdManager(caller, clientSettings.attemptTimeout());
        this.retiredAtNanos = timers.nanoTime();
        this.buffer = new ProducerBuffer(settings.bufferBytesMax(), settings.blockMax());
        this.interceptors = new InterceptorChain(settings.hooks().interceptors());
    }

    @Override
    public CompletableFuture<RecordMetadata> send(ProducerRecord record) {
        SendFuture completion = new SendFuture(this);
        send(record, completion);
        return completion;
    }

    @Override
    public void send(ProducerRecord record, SendCallback callback) {
        send(record, callback, null);
    }

    private void send(ProducerRecord record, SendCallback callback, @Nullable StagedRecords staged) {
        Tracing.Send send = intercept(record, callback);
        SendCallback completion = send.callback();
        try {
            accept(send.record(), completion, staged);
        } catch (MillraceException e) {
            reject(completion, e);
        } catch (InterruptedException e) {
            reject(completion, ProducerErrors.interrupted(e));
        }
    }

    /** Runs the interceptors and starts the record's span. */
    private Tracing.Send intercept(ProducerRecord record, SendCallback callback) {
        ProducerRecord intercepted = interceptors.beforeSend(record);
        Tracing.Send send =
                clientSettings.tracing().startSend("send", intercepted, interceptors.wrap(intercepted, callback));
        return new Tracing.Send(send.record(), NestedCallback.wrapIfNested(send.callback()));
    }

    /** Fails a record that was not accepted. Earlier records are still written. */
    private void reject(SendCallback completion, MillraceException failure) {
        accumulatorContext.recordsRejected.increment();
        logFailure(1, failure);
        if (settings.stopOnFailure()) {
            closed = true;
        }
        CallbackInvocation.run(completion, null, failure);
    }

    private void logFailure(int records, MillraceException failure) {
        if (failure.errorCode() != ErrorCode.CLOSED) {
            failures.warn("Cannot send {} record(s): {}", records, failure.getMessage());
        }
    }

    @Override
    public RecordMetadata sendSync(ProducerRecord record) {
        CompletableFuture<RecordMetadata> completion = send(record);
        return Futures.await(completion);
    }

    @Override
    public CompletableFuture<List<SendResult>> sendBatch(List<ProducerRecord> records, BatchMode mode) {
        List<SendFuture> completions = switch (mode) {
            case ATOMIC -> sendAtomically(records);
            case PARTIAL -> sendEach(records);
        };
        List<CompletableFuture<SendResult>> results = completions.stream()
                .map(completion -> completion.<SendResult>handle((metadata, thrown) -> thrown == null
                        ? new SendResult.Written(metadata)
                        : new SendResult.Failed(Futures.unwrap(thrown))))
                .toList();
        CompletableFuture<List<SendResult>> all = new ProducerFuture<>(this);
        var _ = CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenRun(() -> all.complete(
                        results.stream().map(CompletableFuture::join).toList()));
        return all;
    }

    private List<SendFuture> sendEach(List<ProducerRecord> records) {
        List<SendFuture> completions = new ArrayList<>(records.size());
        StagedRecords staged = new StagedRecords();
        try {
            for (ProducerRecord record : records) {
                SendFuture completion = new SendFuture(this);
                send(record, completion, staged);
                completions.add(completion);
            }
        } finally {
            staged.append();
        }
        return completions;
    }

    private List<SendFuture> sendAtomically(List<ProducerRecord> records) {
        if (records.isEmpty()) {
            return List.of();
        }
        List<SendFuture> completions = new ArrayList<>(records.size());
        List<PartitionAccumulator.PendingRecord> batch = new ArrayList<>(records.size());
        long totalBytes = 0;
        for (ProducerRecord record : records) {
            SendFuture completion = new SendFuture(this);
            Tracing.Send send = intercept(record, completion);
            completions.add(completion);
            long bytes = PartitionAccumulator.bufferBytesOf(send.record());
            totalBytes += bytes; // If the cast below overflows, reserve() rejects this total.
            batch.add(new PartitionAccumulator.PendingRecord(send.record(), (int) bytes, send.callback()));
        }
        try {
            if (closed) {
                throw ProducerErrors.closed();
            }
            String topic = batch.getFirst().record().topic();
            TopicAccumulator accumulators = topicAccumulator(topic);
            int partition = commonPartition(batch, accumulators, totalBytes);
            reserve("An atomic batch", totalBytes, null);
            afterWait(topic, accumulators).accumulator(partition).appendAtomically(batch);
        } catch (MillraceException e) {
            batch.forEach(entry -> reject(entry.callback(), e));
        } catch (InterruptedException e) {
            MillraceException failure = ProducerErrors.interrupted(e);
            batch.forEach(entry -> reject(entry.callback(), failure));
        }
        return completions;
    }

    /** Returns the single partition to which all records of an atomic batch belong. */
    private int commonPartition(
            List<PartitionAccumulator.PendingRecord> batch, TopicAccumulator accumulators, long totalBytes)
            throws InterruptedException {
        ProducerRecord first = batch.get(0).record();
        List<OptionalInt> partitions = new ArrayList<>();
        for (int i = 0; i < batch.size(); i++) {
            ProducerRecord record = batch.get(i).record();
            if (!record.topic().equals(first.topic())) {
                throw ProducerErrors.spansPartitions(i, "topic " + record.topic(), "topic " + first.topic());
            }
            boolean needsPartition = record.partition() != null
                    || record.key() != null
                    || settings.hooks().partitioner() != null;
            int bytes = batch.get(i).bufferBytes();
            partitions.add(
                    needsPartition
                            ? OptionalInt.of(partitionOf(record, accumulators, bytes, null))
                            : OptionalInt.empty());
        }
        BatchPlacement placement = BatchPlacement.of(partitions);
        if (placement instanceof BatchPlacement.Conflict conflict) {
            throw ProducerErrors.spansPartitions(
                    conflict.index(), "partition " + conflict.partition(), "partition " + conflict.earlierPartition());
        }
        return placement instanceof BatchPlacement.Fixed fixed
                ? fixed.partition()
                : partitionOf(first, accumulators, totalBytes, null);
    }

    private void accept(ProducerRecord record, SendCallback completion, @Nullable StagedRecords staged)
            throws InterruptedException {
        if (closed) {
            throw ProducerErrors.closed();
        }
        TopicAccumulator accumulators = topicAccumulator(record.topic());
        long bytes = PartitionAccumulator.bufferBytesOf(record);
        int partition = partitionOf(record, accumulators, bytes, staged);
        reserve("A record", bytes, staged);
        PartitionAccumulator accumulator =
                afterWait(record.topic(), accumulators).accumulator(partition);
        PartitionAccumulator.PendingRecord entry =
                new PartitionAccumulator.PendingRecord(record, (int) bytes, completion);
        if (staged == null) {
            accumulator.append(entry);
        } else {
            staged.add(accumulator, entry);
        }
    }

    @Override
    public void flush() {
        checkNotInCallback();
        Futures.await(flushAsync());
    }

    private CompletableFuture<Void> flushAsync() {
        return CompletableFuture.allOf(
                allAccumulators().map(PartitionAccumulator::flush).toArray(CompletableFuture<?>[]::new));
    }

    private Stream<PartitionAccumulator> allAccumulators() {
        return topics.values().stream().flatMap(topic -> topic.all().stream());
    }

    @Override
    public ProducerStats stats() {
        return accumulatorContext.stats();
    }

    /**
     * Prevents a deadlock: results are delivered in order, so a callback must not wait for a later result.
     *
     * @throws IllegalStateException if called from a callback of this producer or from a stage of one of its futures
     */
    public void checkNotInCallback() {
        Thread current = Thread.currentThread();
        if (allAccumulators().anyMatch(accumulator -> accumulator.isCallbackThread(current))) {
            var misuse = new IllegalStateException(
                    "A send callback can wait only for the futures that its own sends have returned. Waiting for "
                            + "other results of its producer would deadlock. Wait on another thread");
            failures.warn("A send callback has failed", misuse); // A stage of a future would swallow the exception.
            throw misuse;
        }
    }

    @Override
    public void close() {
        close(CloseDeadline.after(clientSettings.shutdownTimeout()));
    }

    /** Like {@link #close()}. Returns false if records or their callbacks were unfinished at the deadline. */
    public boolean close(CloseDeadline deadline) {
        checkNotInCallback();
        closed = true;
        // Also releases the producer if this thread is interrupted before the last record completes.
        CompletableFuture<Boolean> flushed =
                flushAsync().thenRun(() -> onClose.accept(this)).thenApply(done -> true);
        boolean inTime = Futures.await(
                flushed.completeOnTimeout(false, deadline.remaining().toNanos(), TimeUnit.NANOSECONDS));
        if (!inTime) {
            LOG.warn(
                    "Timed out closing a producer (shutdownTimeout). Failing {} bytes of unacknowledged records",
                    buffer.usedBytes());
            close(Duration.ZERO);
        }
        return inTime;
    }

    /** Closes the producer of a transaction before its commit. Each record gets its whole delivery timeout. */
    void closeForCommit() {
        // Every record has its result after the delivery timeout, so only callbacks can take longer.
        Duration limit = settings.deliveryTimeout().plus(clientSettings.shutdownTimeout());
        if (!close(CloseDeadline.after(limit))) {
            throw new MillraceException(
                    ErrorCode.REQUEST_TIMED_OUT,
                    "The send callbacks have not finished within " + limit.toMillis()
                            + " ms (deliveryTimeout and shutdownTimeout)",
                    Map.of());
        }
    }

    @Override
    public boolean close(Duration timeout) {
        closed = true;
        try {
            if (timeout.isZero()) { // Do not send the records that are still buffered.
                return abandon();
            }
            flushAsync().get(Durations.bounded(timeout).toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (TimeoutException e) {
            return abandon();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return abandon();
        } catch (ExecutionException e) {
            throw Futures.unwrap(e); // Unreachable: a flush never fails.
        } finally {
            onClose.accept(this);
        }
    }

    /** Fails all pending records. Returns true if there were none. */
    private boolean abandon() {
        boolean wasDone = allAccumulators().allMatch(PartitionAccumulator::isDone);
        abandoned = true;
        allAccumulators().forEach(PartitionAccumulator::abandon);
        return wasDone;
    }

    private TopicAccumulator topicAccumulator(String topic) {
        TopicAccumulator accumulators = topics.get(topic);
        if (accumulators != null && accumulators.tryUse()) {
            return accumulators;
        }
        Optional<String> problem = TopicName.validationError(topic);
        if (problem.isPresent()) {
            throw new MillraceException(ErrorCode.INVALID_TOPIC_NAME, problem.get(), Map.of("topic", topic));
        }
        synchronized (topicsLock) {
            retireDeletedTopics();
            TopicAccumulator current = topics.computeIfAbsent(topic, this::newTopicAccumulator);
            var _ = current.tryUse(); // Under this lock, the map has no retired instance.
            return current;
        }
    }

    /**
     * Drops the state of idle topics that the metadata cache no longer has, because a producer may outlive any number
     * of topics. It needs no timer, because only a new topic makes that state grow.
     *
     * <p>A topic that returns starts again at sequence number 0. With its former producer id, the leader would drop
     * those batches as duplicates, so later topics get a new id. A transaction cannot change its id, and keeps all
     * topics.
     */
    private void retireDeletedTopics() {
        long nowNanos = timers.nanoTime();
        if (transaction == null && nowNanos - retiredAtNanos >= TOPIC_IDLE_TIME.toNanos()) {
            retiredAtNanos = nowNanos;
            if (topics.entrySet()
                    .removeIf(topic -> caller.metadata().cached(topic.getKey()) == null
                            && topic.getValue().retireIfIdle())) {
                producerIds = new ProducerIdManager(caller, clientSettings.attemptTimeout());
            }
        }
    }

    /**
     * Returns the topic's current accumulators. Those from before a wait for metadata or buffer space may be retired.
     */
    private TopicAccumulator afterWait(String topic, TopicAccumulator before) {
        return before.tryUse() ? before : topicAccumulator(topic);
    }

    private TopicAccumulator newTopicAccumulator(String topic) {
        TopicCreationWait creationWait =
                new TopicCreationWait(topic, settings.blockMax(), clientSettings.retryPolicy(), timers, random);
        ProducerIdManager ids = producerIds;
        return new TopicAccumulator(
                creationWait,
                partition -> new PartitionAccumulator(
                        topic,
                        partition,
                        creationWait,
                        ids,
                        settings,
                        clientSettings.attemptTimeout(),
                        caller,
                        timers,
                        accumulatorContext),
                random.nextInt(),
                settings.batchBytesMax());
    }

    private int partitionOf(
            ProducerRecord record, TopicAccumulator accumulators, long bytes, @Nullable StagedRecords staged)
            throws InterruptedException {
        Integer explicit = record.partition();
        if (explicit != null) {
            return explicit;
        }
        ClusterView.TopicView cachedTopic = caller.metadata().cached(record.topic());
        if (cachedTopic == null && staged != null) {
            staged.append();
        }
        int partitions = cachedTopic == null
                ? awaitPartitions(record.topic(), accumulators.creationWait())
                : cachedTopic.leaders().size();
        Partitioner partitioner = settings.hooks().partitioner();
        if (partitioner == null) {
            return accumulators.choosePartition(record.key(), bytes, partitions);
        }
        // The partitioner may throw because it expects new partitions. No batch would then refresh the metadata.
        caller.metadata().keepFresh(record.topic());
        return checkPartition(partitioner.partition(record, partitions), partitions);
    }

    /**
     * Waits for the partition count of a topic. A metadata request has the ordinary call timeout and may have been
     * started by another caller, so it is repeated until {@code blockMax} expires.
     */
    private int awaitPartitions(String name, TopicCreationWait creationWait) throws InterruptedException {
        CompletableFuture<ClusterView.TopicView> topic = caller.metadata().topic(name);
        Predicate<MillraceException> isTopicPending = creationWait.notYetCreated();
        MillraceException unknownTopic = null;
        long sinceNanos = timers.nanoTime();
        while (true) {
            Duration remaining = settings.blockMax().minusNanos(timers.nanoTime() - sinceNanos);
            try {
                return topic.get(Math.max(1, remaining.toNanos()), TimeUnit.NANOSECONDS)
                        .leaders()
                        .size();
            } catch (ExecutionException e) {
                MillraceException failure = Futures.unwrap(e);
                unknownTopic = isTopicPending.test(failure) ? failure : null;
                if ((unknownTopic == null && !failure.isRetriable()) || remaining.isNegative() || closed) {
                    throw failure;
                }
                caller.checkFirstContact(sinceNanos);
                topic = unknownTopic == null
                        ? caller.metadata().topic(name)
                        : creationWait
                                .backOff()
                                .thenCompose(elapsed -> caller.metadata().topic(name));
            } catch (TimeoutException e) {
                if (unknownTopic != null) {
                    throw unknownTopic;
                }
                throw new MillraceException(
                        ErrorCode.CONNECTION_FAILED,
                        "Timed out after " + settings.blockMax().toMillis()
                                + " ms (blockMax) waiting for the metadata of topic '" + name + "'",
                        Map.of("topic", name),
                        false,
                        null,
                        e);
            }
        }
    }

    private static int checkPartition(int chosen, int partitions) {
        if (chosen < 0 || chosen >= partitions) {
            throw new IllegalStateException("The partitioner returned partition " + chosen + ", but the topic has "
                    + partitions + " partitions");
        }
        return chosen;
    }

    /**
     * Reserves buffer space, and blocks while the buffer is full.
     *
     * @param subject "A record" or "An atomic batch", for the error message
     */
    private void reserve(String subject, long bytes, @Nullable StagedRecords staged) throws InterruptedException {
        if (!buffer.tryAcquire(subject, bytes)) {
            if (staged != null) {
                staged.append(); // The staged records may be what fills the buffer.
            }
            buffer.acquire(bytes);
        }
        if (abandoned) { // The producer was closed while this thread waited for buffer space.
            buffer.release((int) bytes);
            throw ProducerErrors.closed();
        }
    }

    /** The accumulators' context. It counts their results and releases their buffer space. */
    private final class AccumulatorContext implements PartitionAccumulator.Context {
        @Override
        public PartialBatchPacer pacer() {
            return pacer;
        }

        private final LongAdder recordsAcknowledged = new LongAdder();
        private final LongAdder recordsFailed = new LongAdder();
        private final LongAdder batchesRetried = new LongAdder();
        private final LongAdder batchesPossiblyDuplicated = new LongAdder();
        private final LongAdder recordsPossiblyDuplicated = new LongAdder();
        private final LongAdder recordsRejected = new LongAdder();
        private final LongAdder batchesAcknowledged = new LongAdder();
        private final LongAdder batchLatencyMicros = new LongAdder();

        @Override
        public @Nullable Transaction transaction() {
            return transaction;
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
        public void onAcknowledged(ProducerBatch batch, Reply<ProduceResponse> reply) {
            recordsAcknowledged.add(batch.recordCount());
            batchesAcknowledged.increment();
            batchLatencyMicros.add(TimeUnit.NANOSECONDS.toMicros(timers.nanoTime() - batch.createdNanos));
            if (reply.retries() > 0) {
                batchesRetried.increment();
            }
            if (reply.possiblyDuplicated() && !settings.idempotent()) {
                batchesPossiblyDuplicated.increment();
                recordsPossiblyDuplicated.add(batch.recordCount());
            }
            buffer.release(batch.bufferBytes());
        }

        @Override
        public void onFailed(ProducerBatch batch, MillraceException failure) {
            logFailure(batch.recordCount(), failure);
            recordsFailed.add(batch.recordCount());
            buffer.release(batch.bufferBytes());
        }

        @Override
        public void onAppendFailed(PartitionAccumulator.PendingRecord record, MillraceException failure) {
            buffer.release(record.bufferBytes());
            reject(record.callback(), failure);
        }

        @Override
        public void stop() {
            closed = true;
            if (!abandoned) { // Otherwise abandon() itself may have caused this call.
                abandon();
            }
        }

        ProducerStats stats() {
            return new ProducerStats(
                    recordsAcknowledged.sum(),
                    recordsFailed.sum(),
                    batchesRetried.sum(),
                    batchesPossiblyDuplicated.sum(),
                    recordsPossiblyDuplicated.sum(),
                    recordsRejected.sum(),
                    batchesAcknowledged.sum(),
                    batchLatencyMicros.sum(),
                    buffer.usedBytes());
        }
    }
}
