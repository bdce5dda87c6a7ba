package io.millrace.client.consumer;

/**
 * The readable offset range of a partition. Immutable.
 *
 * @param earliest the first readable offset (the log start offset)
 * @param latest the offset after the last committed record (the high watermark)
 */
public record OffsetRange(long earliest, long latest) {}
