package io.millrace.client.internal.producer;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.Calls;
import io.millrace.client.internal.network.Calls.Reply;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.Connections;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.producer.SendWindow.Sending;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.SendCallback;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The unacknowledged records of one partition, in send order. It groups them into batches and sends those. Several
 * batches can be in flight, and each is retried until it completes. {@link SendWindow} preserves their order.
 */
final class PartitionQueue {
    /** The producer that owns the accumulator. */
    interface Owner {
        /** Returns a producer id other than {@code exhausted}. The future fails after roughly the given timeout. */
        CompletableFuture<Long> producerId(long exhausted, Duration timeout);

        /** Returns whether the producer accepts no more records, so that lingering is pointless. */
        boolean isClosed();

        /** Returns whether the producer has stopped sending batches. */
        boolean isAbandoned();

        /** Signals that the batch was acknowledged, which frees its buffer space. */
        void acknowledged(ProducerBatch batch, Reply<ProduceResponse> reply);

        /** Signals that the batch failed permanently, which frees its buffer space. */
        void failed(ProducerBatch batch);

        /**
         * Signals that the record could not be added to a batch, which frees its buffer space. Its callback has not
         * been called yet.
         */
        void notTaken(Taken record, MillraceException failure);

        /** Stops the producer after a failure was reported and {@code stopOnFailure} is set. */
        void stop();
    }

    /** A record for which buffer space has been reserved. */
    record Taken(ProducerRecord record, int bufferBytes, SendCallback outcome) {}

    private static final long NO_ID = -1;
    private static final Duration ANSWER_MARGIN = Duration.ofSeconds(1);

    private record Waiter(long untilRecord, CompletableFuture<@Nullable Void> done) {}

    private final String topic;
    private final int partition;
    private final AwaitedTopic awaited;
    private final ProducerSettings settings;
    private final Duration linger;
    private final Duration attemptTimeout;
    private final Calls calls;
    private final Timers timers;
    private final Owner owner;
    private final BatchNumbers numbers = new BatchNumbers();
    private final SendWindow window;
    private final Steps sends = new Steps(this, this::nextSend);
    private final Steps completions = new Steps(this, this::nextCompletion);
    /** The thread that is currently sending, which may be an application thread. */
    private volatile @Nullable Thread sender;
    /** The thread that is currently running send callbacks. All later callbacks wait for it. */
    private volatile @Nullable Thread teller;

    private final List<Waiter> waiters = new ArrayList<>();
    private @Nullable ProducerBatch open;
    /** The size of the previous batch, used as an estimate for the next. */
    private int lastBatchBytes;

    /** Set after an append failed with {@code stopOnFailure}. All later records are then rejected. */
    private boolean takesNoMore;

    private long recordsAppended;
    private long recordsDone;
    /** Records up to this count are sent without lingering. */
    private long flushUntilRecord;
    /** The batch that is waiting for a producer id. Once the id arrives, it is sent before any other batch. */
    private @Nullable Sending needsId;

    private boolean idAsked;

    /** The error of the last failed producer id request for that batch, if any. */
    private @Nullable MillraceException idTrouble;

    PartitionQueue(
            String topic,
            int partition,
            AwaitedTopic awaited,
            ProducerSettings settings,
            Duration attemptTimeout,
            Calls calls,
            Timers timers,
            Owner owner) {
        this.topic = topic;
        this.partition = partition;
        this.awaited = awaited;
        this.settings = settings;
        this.linger = Collections.min(
                List.of(settings.linger(), settings.deliveryTimeout().dividedBy(2)));
        this.attemptTimeout = attemptTimeout;
        this.calls = calls;
        this.timers = timers;
        this.owner = owner;
        this.window = new SendWindow(settings.maxInFlight(), settings.stopAtFailure(), numbers);
    }

    /** Appends a record whose buffer space is reserved. Callbacks run in append order. */
    void append(Taken record) {
        append(List.of(record));
    }

    /** Appends several records, which are sent together as far as they fit into one batch. */
    void append(List<Taken> records) {
        boolean begun = false;
        List<Runnable> refusals = List.of();
        synchronized (this) {
            for (Taken record : records) {
                try {
                    begun |= add(record);
                } catch (RuntimeException | Error e) { // out of memory
                    takesNoMore |= settings.stopAtFailure();
                    refusals = refusals.isEmpty() ? new ArrayList<>() : refusals;
                    refusals.add(() -> owner.notTaken(record, ClientErrors.notSent(Futures.failure(e))));
                }
            }
        }
        refusals.forEach(Runnable::run);
        if (begun) {
            batchIsBegun();
        }
    }

    /**
     * Appends the records as one batch that is never split or shared with other records. It takes its place in the send
     * order and gets sequence numbers like any other batch.
     */
    void appendAtomically(List<Taken> records) {
        try {
            ProducerBatch batch = atomicBatch(records);
            synchronized (this) {
                if (takesNoMore) {
                    throw ProducerErrors.closed();
                }
                closeBatch();
                window.add(batch);
                recordsAppended += records.size();
            }
        } catch (RuntimeException | Error e) { // out of memory, or closed
            synchronized (this) {
                takesNoMore |= settings.stopAtFailure();
            }
            MillraceException failure = ClientErrors.notSent(Futures.failure(e));
            records.forEach(record -> owner.notTaken(record, failure));
            return;
        }
        calls.metadata().keepFresh(topic);
        sendWhatIsDue();
    }

    private ProducerBatch atomicBatch(List<Taken> records) {
        // An upper bound, because each record reserves a batch header of its own.
        int bytes = records.stream().mapToInt(Taken::bufferBytes).sum();
        ProducerBatch batch = newBatch(bytes, bytes);
        batch.markAtomic();
        for (Taken taken : records) {
            if (!batch.tryAppend(taken.record(), timestampOf(taken.record()), taken.bufferBytes(), taken.outcome())) {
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
                () -> calls.metadata().compressionOf(topic),
                timers.nanoTime());
    }

    private long timestampOf(ProducerRecord record) {
        Long given = record.timestampMillis();
        return given == null ? timers.currentTimeMillis() : given;
    }

    /** Adds a record and returns whether it started a new batch. If it did not, nothing new is ready to send. */
    private boolean add(Taken taken) {
        if (takesNoMore) {
            throw ProducerErrors.closed();
        }
        ProducerRecord record = taken.record();
        long timestampMillis = timestampOf(record);
        ProducerBatch batch = open;
        if (batch != null && batch.tryAppend(record, timestampMillis, taken.bufferBytes(), taken.outcome())) {
            recordsAppended++;
            return false;
        }
        closeBatch();
        long alone = RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
        batch = newBatch((int) Math.max(settings.batchBytesMax(), alone), lastBatchBytes);
        if (!batch.tryAppend(record, timestampMillis, taken.bufferBytes(), taken.outcome())) {
            throw new IllegalStateException("a record does not fit into a batch of its own size");
        }
        open = batch;
        recordsAppended++;
        return true;
    }

    private void batchIsBegun() {
        calls.metadata().keepFresh(topic);
        if (!linger.isZero()) {
            timers.schedule(linger, this::proceed);
        }
        sendWhatIsDue();
    }

    /** Closes the open batch because the sticky partitioner has switched to another partition. */
    void turnIsOver() {
        synchronized (this) {
            closeBatch();
        }
        sendWhatIsDue();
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
            waiters.add(new Waiter(recordsAppended, done));
        }
        sendWhatIsDue();
        return done;
    }

    /** Returns whether the given thread is currently running this partition's send callbacks. */
    boolean isToldBy(Thread thread) {
        return teller == thread;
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
            giveUp();
        }
        proceed();
    }

    private void giveUp() {
        closeBatch();
        needsId = null;
        window.abandon();
    }

    /** Sends ready batches and runs callbacks. Only for the client's own threads. */
    private void proceed() {
        sends.run();
        completions.run();
    }

    /**
     * Sends ready batches on an application thread. Callbacks run on another thread, because the caller may hold locks.
     */
    private void sendWhatIsDue() {
        sends.run();
        if (isAnyDecided()) {
            calls.executor().execute(completions::run);
        }
    }

    private synchronized boolean isAnyDecided() {
        return window.isFirstDecided();
    }

    // ---------------------------------------------------------------------------------------------------------- sends

    private @Nullable Runnable nextSend() {
        if (owner.isAbandoned()) { // a record may have been appended concurrently
            giveUp();
            return null;
        }
        closeBatchIfDue();
        for (Sending next = takeNext(); next != null; next = takeNext()) {
            Sending sending = next;
            Duration remaining = remaining(sending.batch);
            if (remaining.isNegative() || remaining.isZero()) {
                MillraceException trouble = idTrouble;
                window.failed(
                        sending,
                        trouble == null
                                ? ProducerErrors.expiredBeforeSend(topic, partition, settings.deliveryTimeout())
                                : trouble);
            } else if (settings.idempotent() && !sending.batch.isNumbered() && numbers.needsProducerId()) {
                needsId = sending;
                idAsked = true;
                return () -> askProducerId(remaining);
            } else {
                if (settings.idempotent() && !sending.batch.isNumbered()) {
                    numbers.number(sending.batch);
                }
                return () -> send(sending, remaining);
            }
        }
        return null;
    }

    private @Nullable Sending takeNext() {
        Sending waiting = needsId;
        if (waiting == null) {
            idTrouble = null;
            return window.next();
        }
        needsId = idAsked ? waiting : null;
        return idAsked ? null : waiting;
    }

    /**
     * Closes the open batch if it is ready to send. Full batches are sent while others are in flight. A partial batch
     * keeps growing instead, as in Nagle's algorithm, unless a flush is waiting for it.
     */
    private void closeBatchIfDue() {
        ProducerBatch batch = open;
        if (batch != null && (isFlushed(batch) ? window.hasRoom() : window.isEmpty() && waitsNoLonger(batch))) {
            closeBatch();
        }
    }

    private void closeBatch() {
        ProducerBatch batch = open;
        if (batch != null) {
            lastBatchBytes = batch.sizeBytes();
            window.add(batch);
            open = null;
        }
    }

    private boolean isFlushed(ProducerBatch batch) {
        return recordsAppended - batch.recordCount() < flushUntilRecord;
    }

    private boolean waitsNoLonger(ProducerBatch batch) {
        return owner.isClosed() || timers.nanoTime() - batch.createdNanos >= linger.toNanos();
    }

    private Duration remaining(ProducerBatch batch) {
        return settings.deliveryTimeout().minusNanos(timers.nanoTime() - batch.createdNanos);
    }

    private void askProducerId(Duration timeout) {
        // A request started by another partition may outlast this timeout. The margin lets a specific error arrive
        // before the generic timeout.
        CompletableFuture<Long> id = owner.producerId(exhaustedProducerId(), timeout)
                .copy()
                .completeOnTimeout(NO_ID, timeout.plus(ANSWER_MARGIN).toMillis(), TimeUnit.MILLISECONDS);
        Futures.then(
                id,
                given -> {
                    if (given == NO_ID) {
                        failedWithoutId(noId());
                    } else {
                        begin(given);
                    }
                },
                this::failedWithoutId);
    }

    private MillraceException noId() {
        return new MillraceException(
                FailureReason.CONTROLLER_UNAVAILABLE,
                "record was not sent: timed out after " + settings.deliveryTimeout().toMillis() + " ms waiting for a producer id",
                Map.of());
    }

    private synchronized long exhaustedProducerId() {
        return numbers.exhaustedProducerId();
    }

    private void begin(long producerId) {
        synchronized (this) {
            numbers.begin(producerId);
            idTrouble = null;
            idAsked = false;
        }
        proceed();
    }

    private void failedWithoutId(MillraceException failure) {
        synchronized (this) {
            Sending waiting = needsId;
            // The failed request may be one that another partition started much earlier, so try once more.
            if (waiting != null && idTrouble == null && failure.reason().isRetriable()) {
                idTrouble = ClientErrors.notSent(failure);
            } else if (waiting != null) {
                window.failed(waiting, ClientErrors.notSent(failure));
                needsId = null;
            }
            idAsked = false;
        }
        proceed();
    }

    private void send(Sending sending, Duration timeout) {
        sender = Thread.currentThread();
        try {
            exchange(sending, timeout, awaited.notYet());
        } finally {
            sender = null;
        }
    }

    private void exchange(Sending sending, Duration timeout, Predicate<MillraceException> notYet) {
        Bytes bytes;
        try {
            bytes = sending.batch.encoded();
        } catch (RuntimeException | Error e) { // out of memory, or the codec's library cannot be loaded
            ended(() -> window.failed(sending, ClientErrors.notSent(Futures.failure(e))));
            return;
        }
        ProduceRequest message = ProduceRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setRecordBatches(ByteStrings.wrap(bytes))
                .build();
        Futures.then(
                calls.call(new Calls.Request<>(
                        Connections::produce,
                        message,
                        new Calls.Route.Leader(topic, partition),
                        true,
                        attemptTimeout,
                        timeout)),
                reply -> {
                    awaited.written();
                    ended(() -> window.acknowledged(sending, reply));
                },
                failure -> {
                    if (failure.reason() == FailureReason.COMPRESSION_NOT_ALLOWED) {
                        // Refresh the metadata first, so that the next attempt knows the allowed codecs.
                        var unused = calls.metadata()
                                .refresh(topic)
                                .whenComplete((known, thrown) -> ended(() -> window.failed(sending, failure)));
                    } else if (notYet.test(failure)) {
                        var unused = awaited.pause().thenRun(() -> sendAgain(sending, failure, notYet));
                    } else {
                        ended(() -> window.failed(sending, failure));
                    }
                });
    }

    private void sendAgain(Sending sending, MillraceException failure, Predicate<MillraceException> notYet) {
        Duration remaining = remaining(sending.batch);
        if (owner.isAbandoned() || remaining.isNegative() || remaining.isZero()) {
            ended(() -> window.failed(sending, failure));
        } else {
            exchange(sending, remaining, notYet);
        }
    }

    private void ended(Runnable outcome) {
        synchronized (this) {
            outcome.run();
        }
        if (Thread.currentThread() == sender) { // the send completed synchronously
            calls.executor().execute(this::proceed);
        } else {
            proceed();
        }
    }

    // ---------------------------------------------------------------------------------------------------- completions

    private @Nullable Runnable nextCompletion() {
        Sending decided = window.takeDecided();
        return decided == null ? null : () -> complete(decided);
    }

    private void complete(Sending decided) {
        sends.run(); // refill the window first, because the callbacks may be slow
        ProducerBatch batch = decided.batch;
        Reply<ProduceResponse> reply = decided.reply();
        teller = Thread.currentThread();
        try {
            if (reply != null) {
                owner.acknowledged(batch, reply);
                batch.acknowledge(topic, reply.message());
            } else {
                owner.failed(batch);
                batch.fail(decided.failure());
            }
        } finally {
            teller = null;
        }
        List<CompletableFuture<@Nullable Void>> reached = new ArrayList<>();
        synchronized (this) {
            recordsDone += batch.recordCount();
            for (Iterator<Waiter> all = waiters.iterator(); all.hasNext(); ) {
                Waiter waiter = all.next();
                if (waiter.untilRecord() <= recordsDone) {
                    reached.add(waiter.done());
                    all.remove();
                }
            }
        }
        reached.forEach(done -> done.complete(null));
        if (reply == null && settings.stopAtFailure()) {
            owner.stop();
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
