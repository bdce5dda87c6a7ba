package io.millrace.partition.producer;

/**
 * A transaction that has records in a partition, but no marker yet.
 *
 * @param lastOffset the offset of its last record so far
 */
public record OpenTransaction(long producerId, short epoch, long firstOffset, long lastOffset) {}
