package io.millrace.client.consumer;

import java.time.Duration;

/**
 * The options of one fetch by a {@link PartitionReader}. Immutable.
 *
 * @param bytesMax the maximum size of the returned batches, in bytes; at least one batch is always returned. Must be
 *     positive. Default: 1 MiB
 * @param bytesMin the number of bytes that the broker waits for before it responds; must be positive. Default: 1
 * @param waitMax how long the broker waits for {@code bytesMin} bytes; at most 60 s. With 0 it responds immediately.
 *     Default: 500 ms
 * @param followerRead whether a follower may serve the fetch; it returns only records that it knows to be committed.
 *     Default: false
 * @param linearizable whether the response must reflect every write that was acknowledged before the fetch started. The
 *     replica first confirms this with a quorum (ReadIndex, §6.4 of Ongaro's dissertation). Default: false
 * @param isolationLevel which records of transactions to return. Default: {@link IsolationLevel#READ_COMMITTED}
 * @param filter a CEL expression over {@code key}, {@code headers}, {@code timestamp} and {@code json}. The broker
 *     returns only the records for which it is true. If it does not compile, reading fails with INVALID_REQUEST.
 *     Default: empty, for all records
 */
public record FetchOptions(
        int bytesMax,
        int bytesMin,
        Duration waitMax,
        boolean followerRead,
        boolean linearizable,
        IsolationLevel isolationLevel,
        String filter) {
    private static final Duration WAIT_MAX = Duration.ofSeconds(60);

    /** The default options: fetch up to 1 MiB from the leader, and wait up to 500 ms for the first byte. */
    public static final FetchOptions DEFAULT = new FetchOptions(1024 * 1024, 1, Duration.ofMillis(500));

    /**
     * Creates validated options.
     *
     * @param bytesMax the maximum size of the returned batches, in bytes
     * @param bytesMin the number of bytes that the broker waits for before it responds
     * @param waitMax how long the broker waits for {@code bytesMin} bytes
     * @param followerRead whether a follower may serve the fetch
     * @param linearizable whether the response must reflect every write that was acknowledged before the fetch started
     * @param isolationLevel which records of transactions to return
     * @param filter a CEL expression, or empty for all records
     * @throws IllegalArgumentException if a value is out of range
     */
    public FetchOptions {
        if (bytesMax <= 0 || bytesMin <= 0) {
            throw new IllegalArgumentException(
                    "bytesMax is " + bytesMax + " and bytesMin is " + bytesMin + ", but both must be positive");
        }
        if (waitMax.isNegative() || waitMax.compareTo(WAIT_MAX) > 0) {
            throw new IllegalArgumentException("waitMax is " + waitMax + ", but must be between 0 and 60 s");
        }
    }

    /**
     * Creates options for a fetch from the leader, without a linearizability check.
     *
     * @param bytesMax the maximum size of the returned batches, in bytes
     * @param bytesMin the number of bytes that the broker waits for before it responds
     * @param waitMax how long the broker waits for {@code bytesMin} bytes; at most 60 s
     * @throws IllegalArgumentException if a value is out of range
     */
    public FetchOptions(int bytesMax, int bytesMin, Duration waitMax) {
        this(bytesMax, bytesMin, waitMax, false, false, IsolationLevel.READ_COMMITTED, "");
    }

    /**
     * Returns a copy with a different value of {@link #bytesMax}.
     *
     * @param newBytesMax the limit in bytes, at least 1
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public FetchOptions withBytesMax(int newBytesMax) {
        return new FetchOptions(newBytesMax, bytesMin, waitMax, followerRead, linearizable, isolationLevel, filter);
    }

    /**
     * Returns a copy with a different value of {@link #waitMax}.
     *
     * @param newWaitMax the maximum wait, from 0 to 60 s
     * @return the modified copy
     * @throws IllegalArgumentException if the value is out of range
     */
    public FetchOptions withWaitMax(Duration newWaitMax) {
        return new FetchOptions(bytesMax, bytesMin, newWaitMax, followerRead, linearizable, isolationLevel, filter);
    }

    /**
     * Returns a copy with a different value of {@link #followerRead}.
     *
     * @param newFollowerRead whether a follower may serve the fetch
     * @return the modified copy
     */
    public FetchOptions withFollowerRead(boolean newFollowerRead) {
        return new FetchOptions(bytesMax, bytesMin, waitMax, newFollowerRead, linearizable, isolationLevel, filter);
    }

    /**
     * Returns a copy with a different value of {@link #linearizable}.
     *
     * @param newLinearizable whether the fetch must reflect all previously acknowledged writes
     * @return the modified copy
     */
    public FetchOptions withLinearizable(boolean newLinearizable) {
        return new FetchOptions(bytesMax, bytesMin, waitMax, followerRead, newLinearizable, isolationLevel, filter);
    }

    /**
     * Returns a copy with a different value of {@link #isolationLevel}.
     *
     * @param newIsolationLevel which records of transactions to return
     * @return the modified copy
     */
    public FetchOptions withIsolationLevel(IsolationLevel newIsolationLevel) {
        return new FetchOptions(bytesMax, bytesMin, waitMax, followerRead, linearizable, newIsolationLevel, filter);
    }

    /**
     * Returns a copy with a different value of {@link #filter}.
     *
     * @param newFilter a CEL expression, or empty for all records
     * @return the modified copy
     */
    public FetchOptions withFilter(String newFilter) {
        return new FetchOptions(bytesMax, bytesMin, waitMax, followerRead, linearizable, isolationLevel, newFilter);
    }
}
