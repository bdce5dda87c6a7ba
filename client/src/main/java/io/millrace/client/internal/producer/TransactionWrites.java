package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.GroupMetadata;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.client.internal.network.StatusTranslator;
import io.millrace.client.producer.ProducerHooks;
import io.millrace.client.producer.ProducerInterceptor;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.Transaction;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The records and offsets of one transaction. It remembers the first failure, which rules out a commit. Each
 * transaction has its own {@link DefaultProducer}, so sequences start at 0 and no record can slip into a later
 * transaction. Thread-safe.
 */
final class TransactionWrites {
    private final Transaction transaction;
    private final DefaultProducer producer;

    private boolean open = true;
    private boolean empty = true;
    private int callsInProgress;
    private @Nullable MillraceException failure;
    /** Whether an attempt to send offsets may still arrive, and would then overwrite later offsets. */
    private volatile boolean offsetsInFlight;

    TransactionWrites(
            Transaction transaction, ProducerSettings settings, Function<ProducerSettings, DefaultProducer> producers) {
        this.transaction = transaction;
        List<ProducerInterceptor> interceptors =
                new ArrayList<>(settings.hooks().interceptors());
        interceptors.add(0, new ProducerInterceptor() {
            @Override
            public void onAcknowledgement(
                    ProducerRecord record, @Nullable RecordMetadata metadata, @Nullable MillraceException error) {
                if (error != null) {
                    fail(error);
                }
            }
        });
        this.producer = producers.apply(settings.withStopOnFailure(true)
                .withHooks(new ProducerHooks(settings.hooks().partitioner(), interceptors)));
    }

    Transaction transaction() {
        return transaction;
    }

    DefaultProducer producer() {
        return producer;
    }

    /** Returns whether nothing was sent, so that the coordinator does not know the transaction. */
    synchronized boolean isEmpty() {
        return empty;
    }

    /** Runs a call that adds to the transaction. If it throws, the transaction fails. */
    <T> T write(Function<DefaultProducer, T> call) {
        synchronized (this) {
            if (!open) {
                throw new IllegalStateException("The transaction is being committed or aborted");
            }
            throwIfFailed();
            empty = false;
            callsInProgress++;
        }
        try {
            return call.apply(producer);
        } catch (RuntimeException | Error e) { // Also from a partitioner or an interceptor.
            fail(Futures.unwrap(e));
            throw e;
        } finally {
            synchronized (this) {
                callsInProgress--;
                notifyAll();
            }
        }
    }

    void sendOffsets(
            Map<TopicPartition, OffsetAndMetadata> offsets,
            GroupMetadata group,
            Function<CommitOffsetsRequest, Reply<CommitOffsetsResponse>> send) {
        CommitOffsetsRequest.Builder request = CommitOffsetsRequest.newBuilder()
                .setTransaction(transaction)
                .setGroup(group.groupId())
                .setMemberId(group.memberId())
                .setMemberEpoch(group.memberEpoch())
                .setAllowRewind(true);
        offsets.forEach((partition, offset) -> request.addOffsetsBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setOffset(offset.offset())
                .setMetadata(offset.metadata()));
        offsetsInFlight = write(_ -> {
            if (offsetsInFlight) {
                throw new MillraceException(
                        ErrorCode.NO_RESPONSE,
                        "The offsets were not sent: an unanswered request with earlier offsets could overwrite them",
                        Map.of("group", group.groupId()));
            }
            Reply<CommitOffsetsResponse> reply = send.apply(request.build());
            for (CommitResult result : reply.message().getResultsList()) {
                if (result.hasError()) {
                    throw StatusTranslator.translate(result.getError());
                }
            }
            return reply.possiblyDuplicated();
        });
    }

    /** Accepts no more writes, waits for the earlier ones, and throws unless all of them have succeeded. */
    void finish() {
        try {
            synchronized (this) {
                open = false;
                while (callsInProgress > 0) {
                    wait();
                }
            }
            producer.closeForCommit();
        } catch (InterruptedException e) {
            throw ProducerErrors.interrupted(e);
        } catch (MillraceException e) {
            throw ClientErrors.notSent(e);
        }
        throwIfFailed();
    }

    /** Accepts no more writes and fails the pending ones. The coordinator's new epoch fences those in flight. */
    void discard() {
        synchronized (this) {
            open = false;
        }
        producer.close(Duration.ZERO);
    }

    private synchronized void fail(MillraceException error) {
        // A record that was cancelled by another one's failure can report its result first; see NestedCallback.
        if (failure == null || failure.errorCode() == ErrorCode.CLOSED) {
            failure = error;
        }
    }

    synchronized void throwIfFailed() {
        if (failure == null) {
            return;
        }
        // A partition also reports a newer epoch after a timeout. Only the coordinator knows about another producer.
        boolean fenced = failure.errorCode() == ErrorCode.PRODUCER_FENCED
                && failure.metadata().containsKey("transactional_id");
        if (fenced || failure.errorCode() == ErrorCode.TRANSACTION_ABORTED) {
            throw ClientErrors.notSent(failure);
        }
        throw new MillraceException(
                ErrorCode.TRANSACTION_ABORTABLE,
                "The transaction cannot commit because one of its writes has failed (" + failure.getMessage()
                        + "). Abort it",
                Map.of("transactional_id", transaction.getTransactionalId()),
                false,
                null,
                failure);
    }
}
