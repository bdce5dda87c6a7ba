/**
 * The Kafka APIs of producer ids and transactions (KIP-98, KIP-360, KIP-664, KIP-890). Transactional writes are in the
 * package {@code records}. FindCoordinator and TxnOffsetCommit are in the package {@code group}.
 *
 * <p>The version of a request selects the protocol. An older producer announces each participant with
 * AddPartitionsToTxn or AddOffsetsToTxn, and keeps its epoch. With KIP-890, Produce and TxnOffsetCommit add the
 * participant themselves, and EndTxn returns the epoch of the next transaction.
 */
@NullMarked
package io.millrace.broker.listener.kafka.transaction;

import org.jspecify.annotations.NullMarked;
