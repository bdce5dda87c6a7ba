package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.List;

/**
 * A transactional id with its current or latest transaction. Instances that the client returns are immutable.
 *
 * @param transactionalId the transactional id
 * @param state the state of the transaction
 * @param producerId the current producer id
 * @param producerEpoch the current producer epoch
 * @param timeout how long a transaction may stay open
 * @param openFor how long ago the transaction began; zero unless {@link State#isOpen}
 * @param partitions the partitions of an ongoing transaction, or those that still need a marker; empty in a listing
 * @param groups likewise, the consumer groups whose offsets are part of the transaction
 * @param coordinator the id of the broker that coordinates the transactional id
 */
public record TransactionDescription(
        String transactionalId,
        State state,
        long producerId,
        int producerEpoch,
        Duration timeout,
        Duration openFor,
        List<TopicPartition> partitions,
        List<String> groups,
        int coordinator) {

    /** The state of a transaction (KIP-98). */
    public enum State {
        /** The current producer has not written anything yet. */
        EMPTY,
        /** The producer has written records or offsets, and has not ended the transaction. */
        ONGOING,
        /** The decision to commit is durable, and markers are being written. */
        PREPARE_COMMIT,
        /** The decision to abort is durable, and markers are being written. */
        PREPARE_ABORT,
        /** The transaction is committed in all of its partitions and groups. */
        COMPLETE_COMMIT,
        /** The transaction is aborted in all of its partitions and groups. */
        COMPLETE_ABORT,
        /** The broker reported a state that this client does not know. */
        UNKNOWN;

        /**
         * Returns whether a transaction in this state can hold back {@code read_committed} consumers.
         *
         * @return true if it is ongoing or being completed
         */
        public boolean isOpen() {
            return this == ONGOING || this == PREPARE_COMMIT || this == PREPARE_ABORT;
        }
    }
}
