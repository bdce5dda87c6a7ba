package io.millrace.client.consumer;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@link Consumer}. Start from {@link #DEFAULT} and use the {@code with} methods. Immutable.
 *
 * @param fetchBytesMin the number of bytes that a fetch waits for. The broker delays its response until the partition
 *     has this many bytes or {@code fetchWaitMax} has passed, so larger values trade latency for fewer requests. From 1
 *     to {@code fetchBytesMax}; capped by the partition's share of {@code bufferBytesMax} and by the broker's
 *     limit of 1 MiB per partition. Default: 1
 * @param fetchBytesMax the maximum number of bytes per partition in one fetch response. At least one batch is always
 *     returned. Default: 1 MiB
 * @param prefetchBytesMax the maximum number of bytes buffered per partition until they are polled. Batches count with
 *     their stored (compressed) size. Must be at least {@code fetchBytesMax}. Default: 4 MiB
 * @param bufferBytesMax the maximum number of bytes buffered for all partitions together. Each partition gets an equal
 *     share, so that none starves another, and can always buffer one batch. Default: 64 MiB
 * @param fetchWaitMax how long a broker waits for {@code fetchBytesMin} bytes before it responds; at most 60 s.
 *     Default: 5 s
 * @param pollRecordsMax the maximum number of records returned by one {@link Consumer#poll}. Default: 1,000
 * @param autoOffsetReset where to start in a partition without a valid position. Default:
 *     {@link OffsetResetStrategy#EARLIEST}
 * @param followerRead whether the consumer may fetch from followers. It prefers replicas in the client's rack. Follower
 *     reads take load off the leaders, but lag a few milliseconds behind. Default: false
 * @param isolationLevel which records of transactions to read. Default: {@link IsolationLevel#READ_COMMITTED}
 * @param filter a CEL expression over {@code key}, {@code headers}, {@code timestamp} and {@code json}. The broker
 *     returns only the records for which it is true. If it does not compile, reading fails with INVALID_REQUEST.
 *     Default: empty, for all records
 * @param group the consumer group to join or to commit offsets to, or null for none. Default: null
 */
public record ConsumerSettings(
        int fetchBytesMin,
        int fetchBytesMax,
        int prefetchBytesMax,
        int bufferBytesMax,
        Duration fetchWaitMax,
        int pollRecordsMax,
        OffsetResetStrategy autoOffsetReset,
        boolean followerRead,
        IsolationLevel isolationLevel,
        String filter,
        @Nullable GroupSettings group) {
    private static final Duration WAIT_MAX = Duration.ofSeconds(60);

    /**
     * The default settings: 1 byte to 1 MiB per response, 4 MiB buffered per partition and 64 MiB in total, a fetch
     * wait of 5 s and 1,000 records per poll. Reads from leaders and starts at the earliest offset.
     */
    public static final ConsumerSettings DEFAULT = new ConsumerSettings(
            1,
            1 << 20,
            4 << 20,
            64 << 20,
            Duration.ofSeconds(5),
            1_000,
            OffsetResetStrategy.EARLIEST,
            false,
            IsolationLevel.READ_COMMITTED,
            "",
            null);

    /**
     * Creates validated settings.
     *
     * @param fetchBytesMin the number of bytes that a fetch waits for
     * @param fetchBytesMax the maximum number of bytes per partition in one fetch response
     * @param prefetchBytesMax the maximum number of bytes buffered per partition until they are polled
     * @param bufferBytesMax the maximum number of bytes buffered for all partitions together
     * @param fetchWaitMax how long a broker waits for {@code fetchBytesMin} bytes before it responds
     * @param pollRecordsMax the maximum number of records returned by one {@link Consumer#poll}
     * @param autoOffsetReset where to start in a partition without a valid position
     * @param followerRead whether the consumer may fetch from followers
     * @param isolationLevel which records of transactions to read
     * @param filter a CEL expression, or empty for all records
     * @param group the consumer group to join or to commit offsets to, or null for none
     * @throws IllegalArgumentException if a value is out of range
     */
    public ConsumerSettings {
        if (fetchBytesMax <= 0 || prefetchBytesMax < fetchBytesMax || pollRecordsMax <= 0) {
            throw new IllegalArgumentException("fetchBytesMax is " + fetchBytesMax + ", prefetchBytesMax is "
                    + prefetchBytesMax + " and pollRecordsMax is " + pollRecordsMax
                    + ", but all must be positive, and prefetchBytesMax must be at least fetchBytesMax");
        }
        if (fetchBytesMin < 1 || fetchBytesMin > fetchBytesMax) {
            throw new IllegalArgumentException("fetchBytesMin is " + fetchBytesMin
                    + ", but must be between 1 and fetchBytesMax, which is " + fetchBytesMax);
        }
        if (bufferBytesMax <= 0) {
            throw new IllegalArgumentException("bufferBytesMax is " + bufferBytesMax + ", but must be positive");
        }
        if (fetchWaitMax.isNegative() || fetchWaitMax.compareTo(WAIT_MAX) > 0) {
            throw new IllegalArgumentException("fetchWaitMax is " + fetchWaitMax + ", but must be between 0 and 60 s");
        }
    }

    /**
     * Returns a copy with a different value of {@link #fetchBytesMin}.
     *
     * @param newFetchBytesMin the number of bytes that a fetch waits for, from 1 to {@code fetchBytesMax}
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ConsumerSettings withFetchBytesMin(int newFetchBytesMin) {
        return new ConsumerSettings(
                newFetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #fetchBytesMax}.
     *
     * @param newFetchBytesMax the limit in bytes, from {@link #fetchBytesMin} to {@link #prefetchBytesMax}
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ConsumerSettings withFetchBytesMax(int newFetchBytesMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                newFetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #prefetchBytesMax}.
     *
     * @param newPrefetchBytesMax the limit in bytes, at least {@code fetchBytesMax}
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ConsumerSettings withPrefetchBytesMax(int newPrefetchBytesMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                newPrefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #bufferBytesMax}.
     *
     * @param newBufferBytesMax the limit in bytes, at least 1
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ConsumerSettings withBufferBytesMax(int newBufferBytesMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                newBufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #fetchWaitMax}.
     *
     * @param newFetchWaitMax the maximum wait, from 0 to 60 s
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ConsumerSettings withFetchWaitMax(Duration newFetchWaitMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                newFetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #pollRecordsMax}.
     *
     * @param newPollRecordsMax the maximum number of records per poll, at least 1
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public ConsumerSettings withPollRecordsMax(int newPollRecordsMax) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                newPollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #autoOffsetReset}.
     *
     * @param newAutoOffsetReset where to start in a partition without a valid position
     * @return the modified copy
     */
    public ConsumerSettings withAutoOffsetReset(OffsetResetStrategy newAutoOffsetReset) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                newAutoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #followerRead}.
     *
     * @param newFollowerRead whether the consumer may fetch from followers
     * @return the modified copy
     */
    public ConsumerSettings withFollowerRead(boolean newFollowerRead) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                newFollowerRead,
                isolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #isolationLevel}.
     *
     * @param newIsolationLevel which records of transactions to read
     * @return the modified copy
     */
    public ConsumerSettings withIsolationLevel(IsolationLevel newIsolationLevel) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                newIsolationLevel,
                filter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #filter}.
     *
     * @param newFilter a CEL expression, or empty for all records
     * @return the modified copy
     */
    public ConsumerSettings withFilter(String newFilter) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                newFilter,
                group);
    }

    /**
     * Returns a copy with a different value of {@link #group}.
     *
     * @param newGroup the group settings
     * @return the modified copy
     */
    public ConsumerSettings withGroup(GroupSettings newGroup) {
        return new ConsumerSettings(
                fetchBytesMin,
                fetchBytesMax,
                prefetchBytesMax,
                bufferBytesMax,
                fetchWaitMax,
                pollRecordsMax,
                autoOffsetReset,
                followerRead,
                isolationLevel,
                filter,
                newGroup);
    }

    /**
     * Returns a copy that uses the named group with the defaults of {@link GroupSettings#of}.
     *
     * @param newGroup the group id
     * @return the modified copy
     * @throws IllegalArgumentException if the group id is empty
     */
    public ConsumerSettings withGroup(String newGroup) {
        return withGroup(GroupSettings.of(newGroup));
    }
}
