package io.millrace.client.consumer;

import java.time.Duration;

/**
 * How much to wait for and to take, and of whom.
 *
 * @param bytesMax stop after so many bytes of batches, but give at least one batch; more than 0
 * @param bytesMin answer when there are so many, or the wait is over; more than 0
 * @param waitMax how long to wait for them, at most 60 s; 0: answer at once with what is there
 * @param anyReplica whether one that does not lead may answer, with what it knows to be committed
 * @param linearizable whether whoever answers first makes sure with a majority that it has all that was acknowledged before the fetch began (ReadIndex, §6.4
 *     of Ongaro's dissertation)
 */
public record FetchOptions(int bytesMax, int bytesMin, Duration waitMax, boolean anyReplica, boolean linearizable) {
    private static final Duration WAIT_MAX = Duration.ofSeconds(60);

    /** Up to 1 MiB, and up to 500 ms for the first byte. */
    public static final FetchOptions DEFAULT = new FetchOptions(1024 * 1024, 1, Duration.ofMillis(500));

    /**
     * Checks the numbers.
     *
     * @throws IllegalArgumentException if one is out of its range
     */
    public FetchOptions {
        if (bytesMax <= 0 || bytesMin <= 0) {
            throw new IllegalArgumentException("bytesMax and bytesMin are more than 0");
        }
        if (waitMax.isNegative() || waitMax.compareTo(WAIT_MAX) > 0) {
            throw new IllegalArgumentException("waitMax is 0 to 60 s, not " + waitMax);
        }
    }

    /** Of the leader, which answers with what it has. */
    public FetchOptions(int bytesMax, int bytesMin, Duration waitMax) {
        this(bytesMax, bytesMin, waitMax, false, false);
    }

    /** The same with another {@link #bytesMax}. */
    public FetchOptions withBytesMax(int newBytesMax) {
        return new FetchOptions(newBytesMax, bytesMin, waitMax, anyReplica, linearizable);
    }

    /** The same with another {@link #waitMax}. */
    public FetchOptions withWaitMax(Duration newWaitMax) {
        return new FetchOptions(bytesMax, bytesMin, newWaitMax, anyReplica, linearizable);
    }

    /** The same with another {@link #anyReplica}. */
    public FetchOptions withAnyReplica(boolean newAnyReplica) {
        return new FetchOptions(bytesMax, bytesMin, waitMax, newAnyReplica, linearizable);
    }

    /** The same with another {@link #linearizable}. */
    public FetchOptions withLinearizable(boolean newLinearizable) {
        return new FetchOptions(bytesMax, bytesMin, waitMax, anyReplica, newLinearizable);
    }
}
