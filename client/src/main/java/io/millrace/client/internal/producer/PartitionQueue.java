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
 * The records of one partition on their way, in the order in which they were sent. Several batches are under way at a time,
 * each repeated until it is decided; {@link SendWindow} keeps their order.
 */
final class PartitionQueue {
    /** What the queue asks of its producer. */
    interface Owner {
        /** The producer's id, other than {@code exhausted}, or a failure in about this time. */
        CompletableFuture<Long> producerId(long exhausted, Duration timeout);

        /** Nobody sends any more: there is no company to wait for. */
        boolean isClosed();

        /** Nothing leaves any more. */
        boolean isAbandoned();

        /** The batch was acknowledged; its room in the buffer is free. */
        void acknowledged(ProducerBatch batch, Reply<ProduceResponse> reply);

        /** The batch was given up; its room in the buffer is free. */
        void failed(ProducerBatch batch);

        /** The record could not be put into a batch, which it has not heard yet; its room in the buffer is free. */
        void notTaken(Taken record, MillraceException failure);

        /** A record has failed, which has been told, and by the settings it is the last. */
        void stop();
    }

    /** A record that has its room in the buffer. */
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
    /** Who sends just now, which may be the application's. */
    private volatile @Nullable Thread sender;
    /** Who tells outcomes just now: whatever comes after them waits for him. */
    private volatile @Nullable Thread teller;

    private final List<Waiter> waiters = new ArrayList<>();
    private @Nullable ProducerBatch open;
    /** So large the next one will probably be. */
    private int lastBatchBytes;

    /** What is taken now was sent after a record that could not be. */
    private boolean takesNoMore;

    private long recordsAppended;
    private long recordsDone;
    /** Records up to here leave without waiting for company. */
    private long flushUntilRecord;
    /** Waits for the producer's id, or has it and is to be sent before any other. */
    private @Nullable Sending needsId;

    private boolean idAsked;

    /** Why that one still waits, if it has asked in vain. */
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

    /** Takes a record that has its room in the buffer; outcomes are told in the order of the appends. */
    void append(Taken record) {
        append(List.of(record));
    }

    /** The same with several, which leave together, as far as they fit into one batch. */
    void append(List<Taken> records) {
        boolean begun = false;
        List<Runnable> refusals = List.of();
        synchronized (this) {
            for (Taken record : records) {
                try {
                    begun |= add(record);
                } catch (RuntimeException | Error e) { // want of memory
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

    /** Whether it is the first of a batch: else nothing has changed that could be sent. */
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

    /** Records without keys go elsewhere for a while: what is there leaves as it is. */
    void turnIsOver() {
        synchronized (this) {
            closeBatch();
        }
        sendWhatIsDue();
    }

    /** Completes, never with a failure, when everything that was appended before is decided; sends it without lingering. */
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

    /** Whether this thread is telling the application what has become of records. */
    boolean isToldBy(Thread thread) {
        return teller == thread;
    }

    /** Whether everything that was appended is decided, and told. */
    synchronized boolean isDone() {
        return recordsDone == recordsAppended;
    }

    /** Fails everything that is not decided: what never left surely, what is on its way with an unknown outcome. */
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

    /** For the client's own threads. */
    private void proceed() {
        sends.run();
        completions.run();
    }

    /** For the application's: what has been decided it hears on another, since it may hold locks. */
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
        if (owner.isAbandoned()) { // this may have been appended just then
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
     * Full ones leave while others are under way; one that is not had better grow meanwhile (as Nagle's segments do), unless somebody waits
     * for all that is there.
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
        // Who joins another partition's question may have less time than that; but an answer that says why there is
        // none is better.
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
                "not sent: no broker has given this producer an id within "
                        + settings.deliveryTimeout().toMillis() + " ms",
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
            // Another partition may have asked, long before, and in vain: then its own question is still to come.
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
        } catch (RuntimeException | Error e) { // want of memory, or a codec's library that cannot be loaded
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
                        // With what instead, the next attempt has to know.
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
        if (Thread.currentThread() == sender) { // it is decided already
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
        sends.run(); // there is room in the window now; and who hears of the outcomes may take his time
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

    /** What a record takes of the buffer: its bytes, and a batch's header for what is kept about it on the heap. */
    static long bufferBytesOf(ProducerRecord record) {
        return RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
    }
}
