/**
 * The share coordinator, which tracks the messages of work queues. This package connects the state machine in
 * {@code state} to the coordinator runtime, and performs its effects: scanning partitions and writing dead letters.
 */
@NullMarked
package io.millrace.coordinator.share;

import org.jspecify.annotations.NullMarked;
