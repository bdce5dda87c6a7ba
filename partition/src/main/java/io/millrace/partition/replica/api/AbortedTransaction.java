package io.millrace.partition.replica.api;

/**
 * An aborted transaction in a fetch response (KIP-98). The client skips the producer's batches up to the next marker.
 *
 * @param firstOffset the base offset of its first batch in the response
 */
public record AbortedTransaction(long producerId, long firstOffset) {}
