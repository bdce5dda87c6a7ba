package io.millrace.client.scheduler;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.ProducerRecord;
import java.time.Duration;

/**
 * A producer of messages that are published only if a local transaction commits, like RocketMQ's transactional
 * messages. Prepare the message, run the transaction, and then commit or roll back the message. If that decision does
 * not arrive, the broker asks the {@link Checker} of any producer with the same topic and group. After five checks
 * without a decision, the message goes to {@code <topic>.dlq}. While no producer is open, it stays prepared.
 *
 * <p>Thread-safe. The methods block, and throw a {@link MillraceException} if their request fails.
 */
public interface HalfMessageProducer extends AutoCloseable {
    /** The outcome of a local transaction. */
    enum Decision {
        /** The transaction has committed. */
        COMMIT,
        /** The transaction has not committed, and never will. */
        ROLLBACK,
        /** The transaction may still be running, or its outcome cannot be looked up now. */
        UNKNOWN
    }

    /** A lookup of local transactions. A producer makes one call at a time, on a thread of the client. */
    @FunctionalInterface
    interface Checker {
        /**
         * Looks up the outcome of a local transaction, which another producer of the group may have run.
         *
         * @param id the id that {@link HalfMessageProducer#prepare} has returned
         * @param record the prepared record
         * @return the outcome
         * @throws Exception if the lookup fails, which is logged and counts as UNKNOWN
         */
        Decision check(String id, ProducerRecord record) throws Exception;
    }

    /**
     * Stores a message durably. Consumers do not see it yet.
     *
     * @param record a record for this producer's topic
     * @return the message's id
     * @throws IllegalArgumentException if the record has another topic
     * @throws IllegalStateException if the producer is closed
     */
    String prepare(ProducerRecord record);

    /**
     * Commits a message, which is appended to its topic soon after. The call can be repeated.
     *
     * @param id the message's id
     * @return false if it was too late, because the message was rolled back or has become a dead letter
     */
    boolean commit(String id);

    /**
     * Rolls back a message. The call can be repeated.
     *
     * @param id the message's id
     * @return false if it was too late, because the message was committed or has become a dead letter
     */
    boolean rollback(String id);

    /**
     * Stops responding to checks. It waits for a running check for two thirds of the client's {@code shutdownTimeout},
     * and then interrupts the checker and ignores its decision. Undecided messages stay prepared.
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
