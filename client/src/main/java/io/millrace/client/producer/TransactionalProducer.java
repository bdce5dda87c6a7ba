package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.GroupMetadata;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;

/**
 * A producer that writes records to several partitions, and commits consumed offsets, as a unit. Consumers with
 * {@code READ_COMMITTED} see all records of a transaction or none.
 *
 * <pre>{@code
 * try (TransactionalProducer producer = client.transactionalProducer("transfers-1")) {
 *     producer.inTransaction(transaction -> {
 *         transaction.send(debit);
 *         transaction.send(credit);
 *     });
 * }
 * }</pre>
 *
 * <p>The send methods require an open transaction, and otherwise throw {@link IllegalStateException}. Their results
 * need not be checked: if a record fails, the transaction cannot commit. Its unacknowledged records then fail with
 * CLOSED, and further sends throw the same error as {@link #commitTransaction}.
 *
 * <p>Only one producer at a time can use a transactional id. When a new one starts, the old one is fenced: it fails
 * with PRODUCER_FENCED from then on, and must be closed.
 *
 * <p>Create a producer with {@code MillraceClient.transactionalProducer}. It is thread-safe, but has one transaction at
 * a time. The methods that this interface adds block, and must not be called from a send callback.
 */
public interface TransactionalProducer extends Producer {
    /**
     * Takes over the transactional id, unless this producer already has. This fences earlier producers and aborts a
     * transaction that one of them left open. Optional, because the first {@link #beginTransaction} does the same.
     *
     * @throws MillraceException PRODUCER_FENCED, NOT_AUTHORIZED, INVALID_REQUEST, CLOSED, or a retriable error after
     *     the client's timeout
     */
    void initTransactions();

    /**
     * Opens a transaction. If the previous abort has failed, it is repeated first.
     *
     * @throws MillraceException with the errors of {@link #initTransactions}
     * @throws IllegalStateException if the previous transaction has not been committed or aborted
     */
    void beginTransaction();

    /**
     * Adds consumed offsets to the open transaction. They are committed only if the transaction commits. If this method
     * fails, the transaction must be aborted.
     *
     * @param offsets for each partition, the offset of the next record to process
     * @param group the consumer's {@code groupMetadata()}
     * @throws MillraceException UNKNOWN_MEMBER, FENCED_MEMBER_EPOCH or PARTITION_NOT_OWNED if the group has reassigned
     *     the partitions, TRANSACTION_ABORTED, PRODUCER_FENCED, or a retriable error after the client's timeout
     * @throws IllegalStateException if no transaction is open
     */
    void sendOffsets(Map<TopicPartition, OffsetAndMetadata> offsets, GroupMetadata group);

    /**
     * Waits until all records of the transaction are acknowledged, and commits it. Retries for the client's timeout.
     *
     * <p>After OUTCOME_UNKNOWN, the transaction may be committed. Call this method again to learn the outcome; no other
     * transaction can begin until then. After any other error, the transaction is not committed: call
     * {@link #abortTransaction}.
     *
     * @throws MillraceException OUTCOME_UNKNOWN; TRANSACTION_ABORTABLE if a record or {@link #sendOffsets} has failed;
     *     TRANSACTION_ABORTED after the transaction timeout or an operator's abort; PRODUCER_FENCED; or a retriable
     *     error if the coordinator was never reached
     * @throws IllegalStateException if there is no transaction, or it is being aborted
     */
    void commitTransaction();

    /**
     * Aborts the transaction, if there is one. Its unacknowledged records fail with CLOSED. The transaction never
     * commits, even if this method fails.
     *
     * @throws MillraceException PRODUCER_FENCED, or a retriable error after the client's timeout
     * @throws IllegalStateException if the outcome of a commit is unknown
     */
    void abortTransaction();

    /**
     * Runs an action in a new transaction. Commits if the action returns. If the action or the commit fails, aborts
     * and throws that failure.
     *
     * @param action sends records and offsets with this producer; must not end the transaction
     * @throws MillraceException with the errors of {@link #beginTransaction} and {@link #commitTransaction}. Only after
     *     OUTCOME_UNKNOWN may the transaction be committed; call {@link #commitTransaction} to learn the outcome
     */
    void inTransaction(Consumer<TransactionalProducer> action);

    /**
     * Closes the producer and aborts its open transaction. If the coordinator does not respond within the client's
     * attempt timeout, the transaction timeout aborts it instead. Closing takes at most the client's
     * {@code shutdownTimeout}, including the wait for another thread's commit.
     *
     * @throws IllegalStateException if called from a callback of this producer
     */
    @Override
    void close();

    /**
     * Closes the producer like {@link #close()}.
     *
     * @param timeout the maximum time to wait
     * @return true if no transaction is left for the coordinator to time out
     */
    @Override
    boolean close(Duration timeout);
}
