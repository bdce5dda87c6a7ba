package io.millrace.client.consumer;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How a consumer reads.
 *
 * @param fetchBytesMin the broker delays a fetch response until the partition has this many bytes, or until
 *     {@code fetchWaitMax} has passed. Larger values trade latency for fewer requests. From 1 to {@code fetchBytesMax};
 *     capped by the partition's share of {@code bufferBytesMax} and by the broker's {@code partition.fetch-size}
 * @param fetchBytesMax of one partition in one answer, but at least one batch
 * @param prefetchBytesMax what may wait of each partition until it is polled, in bytes as they were written; one answer fits in
 *     any case
 * @param bufferBytesMax the same of all partitions together. Each has an equal share, so that none waits for another, and one batch in any case
 * @param fetchWaitMax how long a broker waits for {@code fetchBytesMin} bytes before it responds; at most 60 s
 * @param pollRecordsMax in one {@link Consumer#poll}
 * @param reset where to begin without a position
 * @param anyReplica whether replicas that do not lead may be read: those in the client's rack if there are any. They take load off the
 *     leaders, and are some milliseconds behind
 * @param group to take part in, or to keep offsets in; null: none
 */
public record ConsumerSettings(
        int fetchBytesMin,
        int fetchBytesMax,
        int prefetchBytesMax,
        int bufferBytesMax,
        Duration fetchWaitMax,
        int pollRecordsMax,
        ResetPolicy reset,
        boolean anyReplica,
        @Nullable GroupSettings group) {
    private static final Duration WAIT_MAX = Duration.ofSeconds(60);

    /**
     * 1 byte to 1 MiB per response, 4 MiB buffered per partition and 64 MiB in total, a fetch wait of 5 s and 1,000
     * records per poll. Reads from leaders and starts at the earliest offset.
     */
    public static final ConsumerSettings DEFAULT = new ConsumerSettings(
            1, 1 << 20, 4 << 20, 64 << 20, Duration.ofSeconds(5), 1_000, ResetPolicy.EARLIEST, false, null);

    /**
     * Checks all of them.
     *
     * @throws IllegalArgumentException if one is out of its range
     */
    public ConsumerSettings {
        if (fetchBytesMax <= 0 || prefetchBytesMax < fetchBytesMax || pollRecordsMax <= 0) {
            throw new IllegalArgumentException(
                    "0 < fetchBytesMax <= prefetchBytesMax and 0 < pollRecordsMax do not hold: " + fetchBytesMax + ", "
                            + prefetchBytesMax + ", " + pollRecordsMax);
        }
        if (fetchBytesMin < 1 || fetchBytesMin > fetchBytesMax) {
            throw new IllegalArgumentException("fetchBytesMin is " + fetchBytesMin
                    + ", but must be between 1 and fetchBytesMax, which is " + fetchBytesMax);
        }
        if (bufferBytesMax <= 0) {
            throw new IllegalArgumentException("bufferBytesMax is more than 0, not " + bufferBytesMax);
        }
        if (fetchWaitMax.isNegative() || fetchWaitMax.compareTo(WAIT_MAX) > 0) {
            throw new IllegalArgumentException("fetchWaitMax is 0 to 60 s, not " + fetchWaitMax);
        }
    }

    /** The same with another {@link #fetchBytesMin}. */
    public ConsumerSettings withFetchBytesMin(int newFetchBytesMin) {
        return new ConsumerSettings(
                newFetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                reset,
                anyReplica,
                group);
    }

    /** The same with another {@link #fetchBytesMax}. */
    public ConsumerSettings withFetchBytesMax(int newFetchBytesMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                newFetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                reset,
                anyReplica,
                group);
    }

    /** The same with another {@link #prefetchBytesMax}. */
    public ConsumerSettings withPrefetchBytesMax(int newPrefetchBytesMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                newPrefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                reset,
                anyReplica,
                group);
    }

    /** The same with another {@link #bufferBytesMax}. */
    public ConsumerSettings withBufferBytesMax(int newBufferBytesMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                newBufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                reset,
                anyReplica,
                group);
    }

    /** The same with another {@link #fetchWaitMax}. */
    public ConsumerSettings withFetchWaitMax(Duration newFetchWaitMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                newFetchWaitMax,
                pollRecordsMax,
                reset,
                anyReplica,
                group);
    }

    /** The same with another {@link #pollRecordsMax}. */
    public ConsumerSettings withPollRecordsMax(int newPollRecordsMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                newPollRecordsMax,
                reset,
                anyReplica,
                group);
    }

    /** The same with another {@link #reset}. */
    public ConsumerSettings withReset(ResetPolicy newReset) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                newReset,
                anyReplica,
                group);
    }

    /** The same with another {@link #anyReplica}. */
    public ConsumerSettings withAnyReplica(boolean newAnyReplica) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                reset,
                newAnyReplica,
                group);
    }

    /** The same with another {@link #group}. */
    public ConsumerSettings withGroup(GroupSettings newGroup) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                reset,
                anyReplica,
                newGroup);
    }

    /** The same in the group of this name, with {@link GroupSettings#of}. */
    public ConsumerSettings withGroup(String newGroup) {
        return withGroup(GroupSettings.of(newGroup));
    }
}
