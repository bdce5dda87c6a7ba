package io.millrace.client.internal.producer;

import com.google.common.util.concurrent.Uninterruptibles;
import io.grpc.MethodDescriptor;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.GroupMetadata;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.BatchMode;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerStats;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import io.millrace.client.producer.SendResult;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.EndTransactionRequest;
import io.millrace.protocol.v1.EndTransactionResponse;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.Transaction;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of {@link TransactionalProducer}. It begins and ends transactions at the coordinator, which alone
 * chooses the epochs and decides whether the producer is fenced. {@link TransactionWrites} sends their contents.
 *
 * <p>A lock orders begin, commit, abort and close, and is held while they block. Sends do not take it.
 */
public final class DefaultTransactionalProducer implements TransactionalProducer {
    /** What the coordinator has been asked to do with the current transaction. */
    private enum Decision {
        NONE,
        /** A commit request may have been applied. */
        COMMIT,
        ABORT
    }

    private final String transactionalId;
    private final TransactionSettings settings;
    private final ClientSettings clientSettings;
    private final RetryingCaller caller;
    private final Timers timers;
    private final RandomGenerator random;
    private final Consumer<DefaultTransactionalProducer> onClose;

    /** The identity of the current or next transaction, or null until the transactional id is taken over. */
    private @Nullable Transaction identity;

    private volatile @Nullable TransactionWrites current;
    private Decision decision = Decision.NONE;
    /** The reason why no further transaction can begin. */
    private volatile @Nullable MillraceException fatal;

    private volatile boolean closed;

    private final ReentrantLock lock = new ReentrantLock();
    private final Object statsLock = new Object();
    private ProducerStats endedStats = new ProducerStats(0, 0, 0, 0, 0, 0, 0, 0, 0);

    /**
     * Creates a producer, which sends no request until it is used.
     *
     * @param onClose called when the producer is closed
     */
    public DefaultTransactionalProducer(
            String transactionalId,
            TransactionSettings settings,
            ClientSettings clientSettings,
            RetryingCaller caller,
            Timers timers,
            RandomGenerator random,
            Consumer<DefaultTransactionalProducer> onClose) {
        this.transactionalId = transactionalId;
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.caller = caller;
        this.timers = timers;
        this.random = random;
        this.onClose = onClose;
    }

    @Override
    public void initTransactions() {
        exclusively(this::init);
    }

    private Transaction init() {
        throwIfFatal();
        if (identity == null) {
            BeginTransactionRequest request = BeginTransactionRequest.newBuilder()
                    .setTransactionalId(transactionalId)
                    .setTimeoutMillis((int) settings.timeout().toMillis())
                    .build();
            try {
                identity = call(TransactionServiceGrpc.getBeginTransactionMethod(), request, clientSettings.timeout())
                        .message()
                        .getTransaction();
            } catch (MillraceException e) {
                throw notCommitted(e);
            }
        }
        return identity;
    }

    @Override
    public void beginTransaction() {
        exclusively(() -> {
            throwIfFatal();
            if (decision == Decision.ABORT) {
                abort(clientSettings.timeout());
            }
            checkNoCommitInDoubt();
            if (current != null) {
                throw new IllegalStateException("A transaction is already open. Commit or abort it first");
            }
            Transaction transaction = init();
            current = new TransactionWrites(
                    transaction,
                    settings.producer(),
                    adapted -> new DefaultProducer(
                            adapted, clientSettings, caller, timers, random, transaction, closed -> {}));
        });
    }

    @Override
    public CompletableFuture<RecordMetadata> send(ProducerRecord record) {
        return writes().write(producer -> producer.send(record));
    }

    @Override
    public void send(ProducerRecord record, SendCallback callback) {
        writes().write(producer -> {
            producer.send(record, callback);
            return true;
        });
    }

    @Override
    public RecordMetadata sendSync(ProducerRecord record) {
        return Futures.await(send(record));
    }

    @Override
    public CompletableFuture<List<SendResult>> sendBatch(List<ProducerRecord> records, BatchMode mode) {
        return writes().write(producer -> producer.sendBatch(records, mode));
    }

    @Override
    public void sendOffsets(Map<TopicPartition, OffsetAndMetadata> offsets, GroupMetadata group) {
        exclusively(() -> {
            TransactionWrites writes = writes();
            if (!offsets.isEmpty()) {
                writes.sendOffsets(
                        offsets,
                        group,
                        request -> call(GroupServiceGrpc.getCommitOffsetsMethod(), request, clientSettings.timeout()));
            }
        });
    }

    private TransactionWrites writes() {
        throwIfFatal();
        TransactionWrites writes = current;
        if (writes == null) {
            throw new IllegalStateException("No transaction is open. Call beginTransaction() first");
        }
        return writes;
    }

    @Override
    public void commitTransaction() {
        exclusively(this::commit);
    }

    private void commit() {
        MillraceException error = fatalError();
        if (decision == Decision.COMMIT && error != null) {
            throw outcomeUnknown(error);
        }
        TransactionWrites writes = writes();
        if (decision == Decision.ABORT) {
            throw new IllegalStateException("The transaction is being aborted, so it cannot commit");
        }
        if (decision == Decision.NONE) {
            writes.finish();
            throwIfFatal(); // Another thread may have closed the producer, which discards records.
        }
        try {
            end(writes, TransactionServiceGrpc.getCommitTransactionMethod(), clientSettings.timeout());
        } catch (MillraceException e) {
            if (e.errorCode() == ErrorCode.TRANSACTION_ABORTED
                    || (decision == Decision.NONE && !e.isOutcomeUnknown())) {
                decision = Decision.NONE;
                throw ClientErrors.notSent(e);
            }
            decision = Decision.COMMIT;
            throw outcomeUnknown(e);
        }
    }

    @Override
    public void abortTransaction() {
        exclusively(() -> abort(clientSettings.timeout()));
    }

    private void abort(Duration timeout) {
        checkNoCommitInDoubt();
        throwIfFatal();
        TransactionWrites writes = current;
        if (writes == null) {
            return;
        }
        decision = Decision.ABORT;
        writes.discard();
        try {
            end(writes, TransactionServiceGrpc.getAbortTransactionMethod(), timeout);
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.UNKNOWN_TRANSACTIONAL_ID) {
                throw notCommitted(e);
            }
            identity = null; // The id has expired, so it has no open transaction and no other producer.
            onEnded(writes);
        }
    }

    private void end(
            TransactionWrites writes,
            MethodDescriptor<EndTransactionRequest, EndTransactionResponse> method,
            Duration timeout) {
        if (!writes.isEmpty()) {
            EndTransactionRequest request = EndTransactionRequest.newBuilder()
                    .setTransaction(writes.transaction())
                    .build();
            try {
                EndTransactionResponse response = call(method, request, timeout).message();
                identity = response.getNext();
                fatal = response.hasNext() ? null : fenced();
            } catch (MillraceException e) {
                fatal = e.errorCode() == ErrorCode.PRODUCER_FENCED ? fenced() : null;
                throw e;
            }
        }
        onEnded(writes);
    }

    private void onEnded(TransactionWrites writes) {
        decision = Decision.NONE;
        synchronized (statsLock) {
            endedStats = sum(endedStats, writes.producer().stats(), 0);
            current = null;
        }
    }

    @Override
    public void inTransaction(Consumer<TransactionalProducer> action) {
        beginTransaction();
        try {
            run(action);
            commitTransaction();
        } catch (Throwable thrown) {
            lock.lock();
            try {
                if (decision == Decision.COMMIT) {
                    throw thrown;
                }
                try {
                    abortTransaction();
                } catch (MillraceException e) {
                    thrown.addSuppressed(e);
                }
            } finally {
                lock.unlock();
            }
            if (thrown instanceof MillraceException failure && failure.isOutcomeUnknown()) {
                throw notCommitted(failure);
            }
            throw thrown;
        }
    }

    /** A failed write cancels the other records with CLOSED. If the action throws that error, report the failure. */
    private void run(Consumer<TransactionalProducer> action) {
        TransactionWrites writes = writes();
        try {
            action.accept(this);
        } catch (RuntimeException e) {
            if (fatalError() == null && Futures.unwrap(e).errorCode() == ErrorCode.CLOSED) {
                writes.throwIfFailed();
            }
            throw e;
        }
    }

    @Override
    public void flush() {
        TransactionWrites writes = current;
        if (writes != null) {
            writes.producer().flush();
        }
    }

    @Override
    public ProducerStats stats() {
        synchronized (statsLock) {
            TransactionWrites writes = current;
            if (writes == null) {
                return endedStats;
            }
            ProducerStats open = writes.producer().stats();
            return sum(endedStats, open, open.bufferedBytes());
        }
    }

    private static ProducerStats sum(ProducerStats a, ProducerStats b, long bufferedBytes) {
        return new ProducerStats(
                a.recordsAcknowledged() + b.recordsAcknowledged(),
                a.recordsFailed() + b.recordsFailed(),
                a.batchesRetried() + b.batchesRetried(),
                0,
                0,
                a.recordsRejected() + b.recordsRejected(),
                a.batchesAcknowledged() + b.batchesAcknowledged(),
                a.batchLatencyMicros() + b.batchLatencyMicros(),
                bufferedBytes);
    }

    @Override
    public void close() {
        close(clientSettings.shutdownTimeout());
    }

    @Override
    public boolean close(Duration timeout) {
        checkNotInCallback();
        CloseDeadline deadline = CloseDeadline.after(timeout);
        // During an outage, another thread can hold the lock until its commit times out.
        boolean locked = Uninterruptibles.tryLockUninterruptibly(
                lock, deadline.remaining().toNanos(), TimeUnit.NANOSECONDS);
        try {
            if (locked && fatalError() == null && decision != Decision.COMMIT) {
                abort(deadline.limit(clientSettings.attemptTimeout()));
            }
            return current == null;
        } catch (MillraceException e) {
            return false; // The transaction timeout aborts it.
        } finally {
            closed = true;
            if (locked) {
                lock.unlock();
            }
            Optional.ofNullable(current).ifPresent(TransactionWrites::discard);
            onClose.accept(this);
        }
    }

    /** See {@link DefaultProducer#checkNotInCallback}. */
    public void checkNotInCallback() {
        TransactionWrites writes = current;
        if (writes != null) {
            writes.producer().checkNotInCallback();
        }
    }

    private void exclusively(Runnable action) {
        checkNotInCallback(); // The lock's holder may be waiting for the callback.
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }

    /** All requests of a transaction are safe to repeat. */
    private <ReqT, RespT> Reply<RespT> call(MethodDescriptor<ReqT, RespT> method, ReqT request, Duration timeout) {
        return Futures.await(caller.call(new RetryingCaller.Request<>(
                method, request, RetryingCaller.Route.AnyBroker.ANY, true, clientSettings.attemptTimeout(), timeout)));
    }

    private @Nullable MillraceException fatalError() {
        return closed ? ProducerErrors.closed() : fatal;
    }

    private void throwIfFatal() {
        MillraceException error = fatalError();
        if (error != null) {
            throw ClientErrors.withCallerStack(error);
        }
    }

    private void checkNoCommitInDoubt() {
        if (decision == Decision.COMMIT) {
            throw new IllegalStateException(
                    "The outcome of the last commit is unknown. Call commitTransaction() again, or close the producer");
        }
    }

    private MillraceException fenced() {
        return error(
                ErrorCode.PRODUCER_FENCED,
                "Another producer has taken over transactional id '" + transactionalId + "'. Close this producer",
                null);
    }

    private MillraceException outcomeUnknown(MillraceException cause) {
        return error(
                ErrorCode.OUTCOME_UNKNOWN,
                "The transaction may or may not be committed (" + cause.getMessage() + ")"
                        + (cause.isRetriable() ? ". Call commitTransaction() again to learn the outcome" : ""),
                cause);
    }

    /** Rewrites an error so that the application cannot mistake it for a commit with an unknown outcome. */
    private MillraceException notCommitted(MillraceException cause) {
        return cause.errorCode() == ErrorCode.OUTCOME_UNKNOWN
                ? error(ErrorCode.REQUEST_TIMED_OUT, "Nothing was committed (" + cause.getMessage() + ")", cause)
                : ClientErrors.notSent(cause);
    }

    private MillraceException error(ErrorCode code, String message, @Nullable MillraceException cause) {
        return new MillraceException(
                code, message, Map.of("transactional_id", transactionalId), code.isOutcomeUnknown(), null, cause);
    }
}
