package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.ConnectionPool;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.client.internal.producer.SendWindow.BatchSend;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.SendCallback;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.Transaction;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The unacknowledged records of one partition, in send order. It groups them into batches and sends those. Several
 * batches can be in flight, and each is retried until it completes. {@link SendWindow} preserves their order.
 */
final class PartitionAccumulator {
    /** The accumulator's view of its producer. */
    interface Context {
        PartialBatchPacer pacer();

        /** Returns the transaction that all records belong to, or null. */
        @Nullable Transaction transaction();

        /** Returns whether the producer accepts no more records, so that lingering is pointless. */
        boolean isClosed();

        /** Returns whether the producer has stopped sending batches. */
        boolean isAbandoned();

        /** Signals that the batch was acknowledged, which frees its buffer space. */
        void onAcknowledged(ProducerBatch batch, Reply<ProduceResponse> reply);

        /** Signals that the batch failed permanently, which frees its buffer space. */
        void onFailed(ProducerBatch batch, MillraceException failure);

        /**
         * Signals that the record could not be added to a batch, which frees its buffer space. Its callback has not
         * been called yet.
         */
        void onAppendFailed(PendingRecord record, MillraceException failure);

        /** Stops the producer after a failure was reported and {@code stopOnFailure} is set. */
        void stop();
    }

    /** A record for which buffer space has been reserved. */
    record PendingRecord(ProducerRecord record, int bufferBytes, SendCallback callback) {}

    private static final Logger LOG = LoggerFactory.getLogger(PartitionAccumulator.class);
    private static final long BLOCKED_CALLBACK_SECONDS = 10;
    private static final long NO_ID = -1;
    private static final Duration RESPONSE_MARGIN = Duration.ofSeconds(1);

    private record FlushWaiter(long untilRecord, CompletableFuture<@Nullable Void> done) {}

    private final String topic;
    private final int partition;
    private final TopicCreationWait creationWait;
    private final ProducerIdManager producerIds;
    private final ProducerSettings settings;
    private final Duration linger;
    private final Duration attemptTimeout;
    private final RetryingCaller caller;
    private final Timers timers;
    private final Context context;
    private final SequenceTracker sequences;
    private final SendWindow window;
    private final SerialExecutor sends = new SerialExecutor(this, this::nextSend);
    private final SerialExecutor completions = new SerialExecutor(this, this::nextCompletion);
    /** The thread that is currently sending, which may be an application thread. */
    private volatile @Nullable Thread sendingThread;
    /** The threads that are running send callbacks. There is only one, except for {@link NestedCallback}s. */
    private final Set<Thread> callbackThreads = ConcurrentHashMap.newKeySet();

    /** The batches that wait for their callbacks. They keep their buffer space, which bounds this queue. */
    private final Queue<BatchSend> completedBatches = new ArrayDeque<>();

    private final List<FlushWaiter> flushWaiters = new ArrayList<>();
    private @Nullable ProducerBatch openBatch;
    /** The size of the previous batch, used as an estimate for the next. */
    private int lastBatchBytes;

    /** Set after an append failed with {@code stopOnFailure}. All later records are then rejected. */
    private boolean rejectsAppends;

    private long recordsAppended;
    private long recordsDone;
    private boolean isWatchingCallback;
    /** Records up to this count are sent without lingering. */
    private long flushUntilRecord;
    /** The batch that is waiting for a producer id. Once the id arrives, it is sent before any other batch. */
    private @Nullable BatchSend awaitingProducerId;

    private boolean producerIdRequested;

    /** The error of the last failed producer id request for that batch, if any. */
    private @Nullable MillraceException producerIdError;

    PartitionAccumulator(
            String topic,
            int partition,
            TopicCreationWait creationWait,
            ProducerIdManager producerIds,
            ProducerSettings settings,
            Duration attemptTimeout,
            RetryingCaller caller,
            Timers timers,
            Context context) {
        this.topic = topic;
        this.partition = partition;
        this.creationWait = creationWait;
        this.producerIds = producerIds;
        this.settings = settings;
        this.linger = Collections.min(
                List.of(settings.linger(), settings.deliveryTimeout().dividedBy(2)));
        this.attemptTimeout = attemptTimeout;
        this.caller = caller;
        this.timers = timers;
        this.context = context;
        this.sequences = new SequenceTracker(context.transaction());
        this.window = new SendWindow(settings.maxInFlight(), settings.stopOnFailure(), sequences);
    }

    /** Appends a record whose buffer space is reserved. Callbacks run in append order. */
    void append(PendingRecord record) {
        append(List.of(record));
    }

    /** Appends several records, which are sent together as far as they fit into one batch. */
    void append(List<PendingRecord> records) {
        boolean batchStarted = false;
        boolean closedEarly;
        List<Runnable> rejections = List.of();
        synchronized (this) {
            for (PendingRecord record : records) {
                try {
                    batchStarted |= add(record);
                } catch (RuntimeException | Error e) { // out of memory
                    rejectsAppends |= settings.stopOnFailure();
                    rejections = rejections.isEmpty() ? new ArrayList<>() : rejections;
                    rejections.add(() -> context.onAppendFailed(record, ClientErrors.notSent(Futures.unwrap(e))));
                }
            }
            closedEarly = closeBatchEarly();
        }
        rejections.forEach(Runnable::run);
        if (batchStarted) {
            onBatchStarted();
        } else if (closedEarly) {
            sendReady();
        }
    }

    /**
     * Appends the records as one batch that is never split or shared with other records. It takes its place in the send
     * order and gets sequence numbers like any other batch.
     */
    void appendAtomically(List<PendingRecord> records) {
        try {
            ProducerBatch batch = atomicBatch(records);
            synchronized (this) {
                if (rejectsAppends) {
                    throw ProducerErrors.closed();
                }
                closeBatch();
                window.add(batch);
                recordsAppended += records.size();
            }
        } catch (RuntimeException | Error e) { // out of memory, or closed
            synchronized (this) {
                rejectsAppends |= settings.stopOnFailure();
            }
            MillraceException failure = ClientErrors.notSent(Futures.unwrap(e));
            records.forEach(record -> context.onAppendFailed(record, failure));
            return;
        }
        caller.metadata().keepFresh(topic);
        sendReady();
    }

    private ProducerBatch atomicBatch(List<PendingRecord> records) {
        // An upper bound, because each record reserves a batch header of its own.
        int bytes = records.stream().mapToInt(PendingRecord::bufferBytes).sum();
        ProducerBatch batch = newBatch(bytes, bytes);
        batch.markAtomic();
        for (PendingRecord pending : records) {
            if (!batch.tryAppend(
                    pending.record(), timestampOf(pending.record()), pending.bufferBytes(), pending.callback())) {
                throw new IllegalStateException("records exceed the buffer space that was reserved for them");
            }
        }
        return batch;
    }

    private ProducerBatch newBatch(int sizeMax, int sizeExpected) {
        return new ProducerBatch(
                sizeMax,
                sizeExpected,
                settings.compression(),
                () -> caller.metadata().compressionOf(topic),
                timers.nanoTime());
    }

    private long timestampOf(ProducerRecord record) {
        Long value = record.timestampMillis();
        return value == null ? timers.currentTimeMillis() : value;
    }

    /** Adds a record and returns whether it started a new batch. If it did not, nothing new is ready to send. */
    private boolean add(PendingRecord pending) {
        if (rejectsAppends) {
            throw ProducerErrors.closed();
        }
        ProducerRecord record = pending.record();
        long timestampMillis = timestampOf(record);
        ProducerBatch batch = openBatch;
        if (batch != null && batch.tryAppend(record, timestampMillis, pending.bufferBytes(), pending.callback())) {
            recordsAppended++;
            return false;
        }
        closeBatch();
        long singleRecordBytes = RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
        batch = newBatch((int) Math.max(settings.batchBytesMax(), singleRecordBytes), lastBatchBytes);
        if (!batch.tryAppend(record, timestampMillis, pending.bufferBytes(), pending.callback())) {
            throw new IllegalStateException("a record does not fit into a batch of its own size");
        }
        openBatch = batch;
        recordsAppended++;
        return true;
    }

    private void onBatchStarted() {
        caller.metadata().keepFresh(topic);
        if (!linger.isZero()) {
            timers.schedule(linger, this::sendAndComplete);
        }
        sendReady();
    }

    /** Closes the open batch because the sticky partitioner has switched to another partition. */
    void onPartitionSwitch() {
        synchronized (this) {
            closeBatch();
        }
        sendReady();
    }

    /**
     * Sends all appended records without lingering. The future completes, never exceptionally, when all of them are
     * acknowledged or have failed.
     */
    CompletableFuture<@Nullable Void> flush() {
        CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
        synchronized (this) {
            if (recordsDone == recordsAppended) {
                done.complete(null);
                return done;
            }
            flushUntilRecord = recordsAppended;
            flushWaiters.add(new FlushWaiter(recordsAppended, done));
        }
        sendReady();
        return done;
    }

    /** Returns whether the given thread is currently running this partition's send callbacks. */
    boolean isCallbackThread(Thread thread) {
        return callbackThreads.contains(thread);
    }

    /** Returns whether all appended records have completed and their callbacks have run. */
    synchronized boolean isDone() {
        return recordsDone == recordsAppended;
    }

    /**
     * Fails all incomplete batches. Unsent batches are definitely not written; in-flight batches have an unknown
     * outcome.
     */
    void abandon() {
        synchronized (this) {
            failAll();
        }
        sendAndComplete();
    }

    private void failAll() {
        closeBatch();
        awaitingProducerId = null;
        window.abandon();
        collectCompleted();
    }

    /** Sends ready batches and runs callbacks. Only for the client's own threads. */
    private void sendAndComplete() {
        sends.run();
        completions.run();
    }

    /**
     * Sends ready batches on an application thread. Callbacks run on another thread, because the caller may hold locks.
     */
    private void sendReady() {
        sends.run();
        if (hasCompletedBatch()) {
            caller.executor().execute(completions::run);
        }
    }

    private synchronized boolean hasCompletedBatch() {
        return !completedBatches.isEmpty();
    }

    // ---------------------------------------------------------------------------------------------------------- sends

    private @Nullable Runnable nextSend() {
        if (context.isAbandoned()) { // a record may have been appended concurrently
            failAll();
            return null;
        }
        for (BatchSend next = takeNext(); next != null; next = takeNext()) {
            BatchSend batchSend = next;
            Duration remaining = remaining(batchSend.batch);
            if (remaining.isNegative() || remaining.isZero()) {
                MillraceException error = producerIdError;
                window.failed(
                        batchSend,
                        error == null
                                ? ProducerErrors.expiredBeforeSend(topic, partition, settings.deliveryTimeout())
                                : error);
            } else if (settings.idempotent() && !batchSend.batch.hasSequence() && sequences.needsProducerId()) {
                awaitingProducerId = batchSend;
                producerIdRequested = true;
                return () -> requestProducerId(remaining);
            } else {
                if (settings.idempotent() && !batchSend.batch.hasSequence()) {
                    sequences.assignSequence(batchSend.batch);
                }
                return () -> send(batchSend, remaining);
            }
        }
        return null;
    }

    private @Nullable BatchSend takeNext() {
        collectCompleted();
        if (window.isStopped()) {
            failAll();
        }
        closeBatchIfReady();
        BatchSend waiting = awaitingProducerId;
        if (waiting == null) {
            producerIdError = null;
            return window.next();
        }
        awaitingProducerId = producerIdRequested ? waiting : null;
        return producerIdRequested ? null : waiting;
    }

    /**
     * Closes the open batch if it is ready to send. Full batches are sent while others are in flight. A partial batch
     * keeps growing instead, as in Nagle's algorithm, unless a flush is waiting for it or the broker is far away.
     */
    private void closeBatchIfReady() {
        ProducerBatch batch = openBatch;
        if (batch != null
                && (isFlushRequested(batch) ? window.hasCapacity() : window.isEmpty() && isLingerOver(batch))) {
            closeBatch();
        } else {
            closeBatchEarly();
        }
    }

    /** Closes the open batch although others are in flight, if the {@link PartialBatchPacer} allows that. */
    private boolean closeBatchEarly() {
        ProducerBatch batch = openBatch;
        PartialBatchPacer pacer = context.pacer();
        boolean closes = batch != null
                && !window.isEmpty()
                && pacer.appliesTo(batch.sizeBytes(), window.size())
                && isLingerOver(batch)
                && pacer.tryAcquire(timers.nanoTime());
        if (closes) {
            closeBatch();
        }
        return closes;
    }

    private void closeBatch() {
        ProducerBatch batch = openBatch;
        if (batch != null) {
            lastBatchBytes = batch.sizeBytes();
            window.add(batch);
            openBatch = null;
        }
    }

    private boolean isFlushRequested(ProducerBatch batch) {
        return recordsAppended - batch.recordCount() < flushUntilRecord;
    }

    private boolean isLingerOver(ProducerBatch batch) {
        return context.isClosed() || timers.nanoTime() - batch.createdNanos >= linger.toNanos();
    }

    private Duration remaining(ProducerBatch batch) {
        return settings.deliveryTimeout().minusNanos(timers.nanoTime() - batch.createdNanos);
    }

    private void requestProducerId(Duration timeout) {
        // A request started by another partition may outlast this timeout. The margin lets a specific error arrive
        // before the generic timeout.
        CompletableFuture<Long> id = producerIds
                .get(exhaustedProducerId(), timeout)
                .copy()
                .completeOnTimeout(NO_ID, timeout.plus(RESPONSE_MARGIN).toMillis(), TimeUnit.MILLISECONDS);
        Futures.onComplete(
                id,
                value -> {
                    if (value == NO_ID) {
                        onProducerIdFailure(producerIdTimedOut());
                    } else {
                        onProducerId(value);
                    }
                },
                this::onProducerIdFailure);
    }

    private MillraceException producerIdTimedOut() {
        return new MillraceException(
                ErrorCode.CONTROLLER_UNAVAILABLE,
                "The record was not sent: timed out after "
                        + settings.deliveryTimeout().toMillis() + " ms waiting for a producer id",
                Map.of());
    }

    private synchronized long exhaustedProducerId() {
        return sequences.exhaustedProducerId();
    }

    private void onProducerId(long producerId) {
        synchronized (this) {
            sequences.startSequence(producerId);
            producerIdError = null;
            producerIdRequested = false;
        }
        sendAndComplete();
    }

    private void onProducerIdFailure(MillraceException failure) {
        synchronized (this) {
            BatchSend waiting = awaitingProducerId;
            // The failed request may be one that another partition started much earlier, so try once more.
            if (waiting != null
                    && producerIdError == null
                    && failure.errorCode().isRetriable()) {
                producerIdError = ClientErrors.notSent(failure);
            } else if (waiting != null) {
                window.failed(waiting, ClientErrors.notSent(failure));
                awaitingProducerId = null;
                collectCompleted();
            }
            producerIdRequested = false;
        }
        sendAndComplete();
    }

    private void send(BatchSend batchSend, Duration timeout) {
        sendingThread = Thread.currentThread();
        try {
            sendProduceRequest(batchSend, timeout, creationWait.notYetCreated());
        } finally {
            sendingThread = null;
        }
    }

    private void sendProduceRequest(BatchSend batchSend, Duration timeout, Predicate<MillraceException> notYetCreated) {
        Bytes bytes;
        try {
            bytes = batchSend.batch.encoded();
        } catch (RuntimeException | Error e) { // out of memory, or the codec's library cannot be loaded
            finishSend(() -> window.failed(batchSend, ClientErrors.notSent(Futures.unwrap(e))));
            return;
        }
        ProduceRequest.Builder message = ProduceRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setRecordBatches(ByteStrings.wrap(bytes));
        Optional.ofNullable(context.transaction()).ifPresent(message::setTransaction);
        long sentNanos = timers.nanoTime();
        Futures.onComplete(
                caller.call(new RetryingCaller.Request<>(
                        ConnectionPool::produce,
                        message.build(),
                        new RetryingCaller.Route.Leader(topic, partition),
                        true,
                        attemptTimeout,
                        timeout)),
                reply -> {
                    creationWait.markWritten();
                    context.pacer().onRoundTrip(timers.nanoTime() - sentNanos);
                    finishSend(() -> window.acknowledged(batchSend, reply));
                },
                failure -> {
                    if (notYetCreated.test(failure)) {
                        var _ = creationWait.backOff().thenRun(() -> resend(batchSend, failure, notYetCreated));
                    } else if (failure.errorCode() == ErrorCode.COMPRESSION_NOT_ALLOWED
                            || failure.errorCode() == ErrorCode.UNKNOWN_PARTITION) {
                        // Refresh the metadata first, so that the next send knows the codecs and the partitions.
                        var _ = caller.metadata()
                                .refresh(topic)
                                .whenComplete(
                                        (metadata, thrown) -> finishSend(() -> window.failed(batchSend, failure)));
                    } else {
                        finishSend(() -> window.failed(batchSend, failure));
                    }
                });
    }

    private void resend(BatchSend batchSend, MillraceException failure, Predicate<MillraceException> notYetCreated) {
        Duration remaining = remaining(batchSend.batch);
        if (context.isAbandoned() || remaining.isNegative() || remaining.isZero()) {
            finishSend(() -> window.failed(batchSend, failure));
        } else {
            sendProduceRequest(batchSend, remaining, notYetCreated);
        }
    }

    private void finishSend(Runnable callback) {
        synchronized (this) {
            callback.run();
            collectCompleted();
            watchCallback();
        }
        if (Thread.currentThread() == sendingThread) { // the send completed synchronously
            caller.executor().execute(this::sendAndComplete);
        } else {
            sendAndComplete();
        }
    }

    // ---------------------------------------------------------------------------------------------------- completions

    /** Takes the completed batches out of the window, so that a slow callback does not stop the sending. */
    private void collectCompleted() {
        for (BatchSend next = window.pollCompleted(); next != null; next = window.pollCompleted()) {
            BatchSend completed = next;
            completedBatches.add(completed);
            if (completed.batch.hasAwaitedCallback()) {
                caller.executor().execute(() -> runCallbacks(completed, NestedCallback::mayBeAwaited));
            }
        }
    }

    /** Warns if a result has to wait long for a running callback. */
    private void watchCallback() {
        if (callbackThreads.isEmpty() || isWatchingCallback) {
            return;
        }
        isWatchingCallback = true;
        long doneBefore = recordsDone;
        CompletableFuture.delayedExecutor(BLOCKED_CALLBACK_SECONDS, TimeUnit.SECONDS, Runnable::run)
                .execute(() -> {
                    synchronized (this) {
                        isWatchingCallback = false;
                        if (recordsDone == doneBefore) {
                            LOG.warn(
                                    "A send callback has delayed the later results of {}-{} for {} s",
                                    topic,
                                    partition,
                                    BLOCKED_CALLBACK_SECONDS);
                        } else if (!completedBatches.isEmpty()) {
                            watchCallback();
                        }
                    }
                });
    }

    private @Nullable Runnable nextCompletion() {
        BatchSend completed = completedBatches.poll();
        return completed == null ? null : () -> complete(completed);
    }

    private void runCallbacks(BatchSend completed, Predicate<SendCallback> selected) {
        Reply<ProduceResponse> reply = completed.reply();
        callbackThreads.add(Thread.currentThread());
        try {
            if (reply != null) {
                completed.batch.acknowledge(topic, reply.message(), selected);
            } else {
                completed.batch.fail(completed.failure(), selected);
            }
        } finally {
            callbackThreads.remove(Thread.currentThread());
        }
    }

    private void complete(BatchSend completed) {
        ProducerBatch batch = completed.batch;
        Reply<ProduceResponse> reply = completed.reply();
        if (reply != null) {
            context.onAcknowledged(batch, reply);
        } else {
            context.onFailed(batch, completed.failure());
        }
        runCallbacks(completed, callback -> true);
        List<CompletableFuture<@Nullable Void>> reached = new ArrayList<>();
        synchronized (this) {
            recordsDone += batch.recordCount();
            for (Iterator<FlushWaiter> iterator = flushWaiters.iterator(); iterator.hasNext(); ) {
                FlushWaiter waiter = iterator.next();
                if (waiter.untilRecord() <= recordsDone) {
                    reached.add(waiter.done());
                    iterator.remove();
                }
            }
        }
        reached.forEach(done -> done.complete(null));
        if (reply == null && settings.stopOnFailure()) {
            context.stop();
        }
    }

    /**
     * Returns the buffer space that a record needs: its size plus one batch header, which accounts for its heap
     * overhead.
     */
    static long bufferBytesOf(ProducerRecord record) {
        return RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
    }
}
