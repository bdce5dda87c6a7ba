package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.TransactionalProcessor;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * The implementation of {@link TransactionalProcessor}. The assignment changes only during a poll, and no transaction
 * is open then. If the group reassigns a partition during a transaction, the coordinator rejects its offsets, or makes
 * the next owner wait for the outcome (KIP-447).
 */
public final class DefaultTransactionalProcessor implements TransactionalProcessor {
    private static final int CONSECUTIVE_FAILURES_MAX = 20;
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(1);

    private final Consumer consumer;
    private final TransactionalProducer producer;
    private final List<String> topics;
    private final RetryPolicy retryPolicy;
    private final Function<List<ConsumerRecord>, Tracing.Processing> startSpan;
    private final Timers timers;
    private final RandomGenerator random;
    private final java.util.function.Consumer<DefaultTransactionalProcessor> onClose;
    /** The offsets that this processor has committed for its current partitions. */
    private final Map<TopicPartition, OffsetAndMetadata> committed = new HashMap<>();

    private final ReentrantLock running = new ReentrantLock();
    private boolean started;
    private int consecutiveFailures;
    private volatile boolean stopped;

    /**
     * Creates a processor that owns the consumer and the producer.
     *
     * @param consumer must have a group and no automatic commits
     * @param onClose called when the processor is closed
     */
    public DefaultTransactionalProcessor(
            Consumer consumer,
            TransactionalProducer producer,
            List<String> topics,
            RetryPolicy retryPolicy,
            Function<List<ConsumerRecord>, Tracing.Processing> startSpan,
            Timers timers,
            RandomGenerator random,
            java.util.function.Consumer<DefaultTransactionalProcessor> onClose) {
        this.consumer = consumer;
        this.producer = producer;
        this.topics = topics;
        this.retryPolicy = retryPolicy;
        this.startSpan = startSpan;
        this.timers = timers;
        this.random = random;
        this.onClose = onClose;
    }

    @Override
    public void run(Handler handler) {
        synchronized (this) {
            if (started) {
                throw new IllegalStateException("A processor runs only once. Create a new one");
            }
            started = true;
        }
        running.lock();
        try {
            // Abort a predecessor's transaction first, because its pending offsets would block the consumer.
            while (!stopped && !attempt(producer::initTransactions)) {
                backOff();
            }
            if (!stopped) {
                consumer.subscribe(topics);
            }
            while (!stopped) {
                process(consumer.poll(POLL_TIMEOUT), handler);
            }
        } finally {
            running.unlock();
        }
    }

    private void process(List<ConsumerRecord> records, Handler handler) {
        // Positions also pass markers and aborted records, so they can advance without any records.
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        committed.keySet().retainAll(consumer.assignment());
        for (TopicPartition partition : consumer.assignment()) {
            consumer.position(partition).ifPresent(position -> offsets.put(partition, new OffsetAndMetadata(position)));
        }
        Map<TopicPartition, Long> firstOffsets = new HashMap<>();
        records.forEach(record -> firstOffsets.putIfAbsent(record.topicPartition(), record.offset()));
        offsets.entrySet()
                .removeIf(entry -> !firstOffsets.containsKey(entry.getKey())
                        && entry.getValue().equals(committed.get(entry.getKey())));
        if (offsets.isEmpty()) {
            return;
        }
        if (attempt(() -> transact(records, handler, offsets))) {
            committed.putAll(offsets);
        } else {
            // The transaction is known not to be committed. A partition that was lost is dropped by the next poll.
            firstOffsets.forEach(consumer::seek);
            backOff();
        }
    }

    private void transact(
            List<ConsumerRecord> records, Handler handler, Map<TopicPartition, OffsetAndMetadata> offsets) {
        try {
            producer.inTransaction(transaction -> {
                if (!records.isEmpty()) {
                    Tracing.Processing span = startSpan.apply(records);
                    try {
                        handler.process(records, transaction);
                    } catch (Throwable thrown) {
                        span.fail(thrown);
                        throw thrown;
                    } finally {
                        span.close();
                    }
                }
                transaction.sendOffsets(offsets, consumer.groupMetadata());
            });
        } catch (MillraceException e) {
            resolveCommit(e);
        }
    }

    /** Repeats a commit while its outcome is unknown. Returns only if the transaction is committed. */
    private void resolveCommit(MillraceException first) {
        MillraceException failure = first;
        while (failure.errorCode() == ErrorCode.OUTCOME_UNKNOWN
                && !stopped
                && failure.getCause() instanceof MillraceException cause
                && cause.isRetriable()) {
            backOff();
            try {
                producer.commitTransaction();
                return;
            } catch (MillraceException e) {
                failure = e;
                if (e.errorCode() == ErrorCode.TRANSACTION_ABORTED) {
                    producer.abortTransaction();
                }
            }
        }
        throw failure;
    }

    /** Returns true if the action succeeded, and false if it committed nothing and may be repeated. */
    private boolean attempt(Runnable action) {
        try {
            action.run();
            consecutiveFailures = 0;
            return true;
        } catch (RuntimeException e) {
            // A handler that joins a send's future throws a CompletionException.
            boolean commitInDoubt = e instanceof MillraceException failure && failure.isOutcomeUnknown();
            if (commitInDoubt || !isTransient(Futures.unwrap(e)) || ++consecutiveFailures >= CONSECUTIVE_FAILURES_MAX) {
                throw e;
            }
            return false;
        }
    }

    private static boolean isTransient(MillraceException failure) {
        return switch (failure.errorCode()) {
            case TRANSACTION_ABORTABLE ->
                failure.getCause() instanceof MillraceException cause
                        && (cause.errorCode() == ErrorCode.PRODUCER_FENCED || isTransient(cause));
            case TRANSACTION_ABORTED,
                    UNKNOWN_TRANSACTIONAL_ID,
                    INVALID_TRANSACTION_STATE,
                    UNKNOWN_MEMBER,
                    FENCED_MEMBER_EPOCH,
                    PARTITION_NOT_OWNED,
                    UNKNOWN_PRODUCER,
                    OUT_OF_ORDER_SEQUENCE,
                    REPLICA_FAILED,
                    BUFFER_FULL -> true;
            default -> failure.isRetriable();
        };
    }

    private void backOff() {
        CompletableFuture<Boolean> elapsed = new CompletableFuture<>();
        timers.schedule(retryPolicy.backoff(consecutiveFailures + 1, random), () -> elapsed.complete(true));
        Futures.await(elapsed);
    }

    @Override
    public void stop() {
        stopped = true;
        consumer.wakeup();
    }

    /** Prevents closing the consumer and the producer in the middle of a transaction. */
    public void checkNotInHandler() {
        if (running.isHeldByCurrentThread()) {
            throw new IllegalStateException("A handler cannot close its own processor. Call stop()");
        }
    }

    @Override
    public void close() {
        checkNotInHandler();
        stop();
        running.lock();
        try (consumer) {
            producer.close();
        } finally {
            running.unlock();
            onClose.accept(this);
        }
    }
}
