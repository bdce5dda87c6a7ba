package io.millrace.broker.coordinator.runtime;

/**
 * Work that a state machine requests outside its own log, such as a write to another partition.
 *
 * <p>The runtime passes it to {@link CoordinatorType#perform} only after the records of its {@link StateChange} and all
 * earlier ones are committed. It retries a failed attempt until the state machine is discarded. Effects are not stored,
 * so a newly loaded state machine must request the unfinished ones again, and an effect must be safe to repeat.
 */
public interface Effect {}
