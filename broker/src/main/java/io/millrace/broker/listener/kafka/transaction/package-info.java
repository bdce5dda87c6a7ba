/**
 * The Kafka APIs of producer ids and transactions (KIP-98, KIP-360, KIP-664, KIP-890). Transactional writes are in the
 * package {@code records}. FindCoordinator and TxnOffsetCommit are in the package {@code group}.
 */
@NullMarked
package io.millrace.broker.listener.kafka.transaction;

import org.jspecify.annotations.NullMarked;
