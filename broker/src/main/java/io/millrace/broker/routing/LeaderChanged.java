package io.millrace.broker.routing;

/** A notification that a partition's entry in the {@link LeaderView} has changed. */
public record LeaderChanged(PartitionKey partition) {}
