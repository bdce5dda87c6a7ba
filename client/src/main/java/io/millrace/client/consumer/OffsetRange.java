package io.millrace.client.consumer;

/**
 * The readable offset range of a partition. Immutable.
 *
 * @param earliest the first readable offset (the log start offset)
 * @param latest the end of the readable records: the last stable offset with {@link IsolationLevel#READ_COMMITTED},
 *     and otherwise the high watermark
 */
public record OffsetRange(long earliest, long latest) {}
