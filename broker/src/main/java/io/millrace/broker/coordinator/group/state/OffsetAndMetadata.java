package io.millrace.broker.coordinator.group.state;

/**
 * A group's committed position in a partition.
 *
 * @param offset the offset of the next record to read
 * @param metadata an opaque string that the client stores with the offset
 */
public record OffsetAndMetadata(long offset, String metadata) {}
