package io.millrace.controller.balance;

/** Identifies a partition for the lifetime of its topic. */
public record PartitionId(long topicId, int partition) {}
