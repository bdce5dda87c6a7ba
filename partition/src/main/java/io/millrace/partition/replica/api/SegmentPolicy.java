package io.millrace.partition.replica.api;

import java.util.OptionalLong;

/**
 * A topic's limits for the active segment. A new segment is started when either limit is reached.
 *
 * @param bytes the size limit, or empty for the broker's
 * @param ageMillis the age limit, or {@link Long#MAX_VALUE} for none
 */
public record SegmentPolicy(OptionalLong bytes, long ageMillis) {
    /** The broker's size limit, and no age limit. */
    public static final SegmentPolicy DEFAULT = new SegmentPolicy(OptionalLong.empty(), Long.MAX_VALUE);
}
