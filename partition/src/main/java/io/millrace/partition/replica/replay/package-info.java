/**
 * Keeps a replica's producer state in step with its log, and restores it after a restart from a snapshot file and the
 * entries that follow. The state itself is in the pure package {@code producer}. Start reading at
 * {@code ProducerStateManager}.
 */
@NullMarked
package io.millrace.partition.replica.replay;

import org.jspecify.annotations.NullMarked;
