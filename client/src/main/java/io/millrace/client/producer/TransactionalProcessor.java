package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import java.time.Duration;
import java.util.List;

/**
 * An exactly-once consume-transform-produce loop. It polls as a member of a consumer group, and passes each poll's
 * records to a handler. The handler's output and the consumed offsets are committed in one transaction.
 *
 * <pre>{@code
 * try (TransactionalProcessor processor = client.transactionalProcessor(
 *         "billing-1", ConsumerSettings.DEFAULT.withGroup("billing"), List.of("orders"))) {
 *     processor.run((orders, transaction) -> orders.forEach(order -> transaction.send(invoiceFor(order))));
 * }
 * }</pre>
 *
 * <p>The first transaction has one record. Later ones have as many as the handler can process in a sixth of the
 * transaction timeout, up to {@code pollRecordsMax}.
 *
 * <p>If a transaction fails because of a rebalance, its timeout or an outage, the processor aborts it, backs off and
 * continues from the committed offsets. A handler can therefore see a record more than once. Only what it sends in the
 * transaction takes effect exactly once.
 *
 * <p>Create a processor with {@code MillraceClient.transactionalProcessor}. Thread-safe.
 */
public interface TransactionalProcessor extends AutoCloseable {
    /** The transformation of consumed records. */
    @FunctionalInterface
    interface Handler {
        /**
         * Processes the records of one poll.
         *
         * @param records at least one record, in offset order within each partition
         * @param transaction sends records in the open transaction; must not be closed
         */
        void process(List<ConsumerRecord> records, Producer transaction);
    }

    /**
     * Processes records on the calling thread until {@link #stop} or {@link #close}. If the handler throws, the
     * transaction is aborted and this method throws the same exception. Close the processor after any exception.
     *
     * @param handler called once per transaction
     * @throws MillraceException PRODUCER_FENCED if another instance has taken over the transactional id; a permanent
     *     error of the consumer or of a record; the last error after 20 consecutive aborts for other reasons than an
     *     outage; or OUTCOME_UNKNOWN if the processor ends before it learns a commit's outcome. In every case, a new
     *     processor continues correctly
     * @throws IllegalStateException if this method was called before
     */
    void run(Handler handler);

    /** Makes {@link #run} return after the current transaction. Does not block, so a handler may call it. */
    void stop();

    /**
     * Stops the processor, waits for {@link #run} to return, and leaves the group. After two thirds of the client's
     * {@code shutdownTimeout}, it aborts the transaction and interrupts the handler instead.
     *
     * @throws IllegalStateException if called from the handler
     */
    @Override
    void close();

    /**
     * Closes like {@link #close()}, with another timeout than {@code shutdownTimeout}.
     *
     * @param timeout the maximum time to wait; running handlers are interrupted after two thirds of it
     */
    void close(Duration timeout);
}
