package io.millrace.client.queue;

import io.millrace.client.internal.util.Durations;
import java.time.Duration;

/**
 * The settings of one {@link QueueConsumer}. Ordering, leases and retries are settings of the group. Immutable.
 *
 * @param workers the number of handler threads; at least 1. Default: 1
 * @param prefetch the maximum number of messages to fetch before the application asks for them, or -1 to let the
 *     consumer choose. It then chooses 4,000, or 0 if the group has no retry to spare: if {@code max.retries} is 0, or
 *     is limited and {@code last.retry.isolated} is false. Within this limit, the consumer prefetches what the
 *     application processes in 100 ms, or in four round trips if that is longer. An urgent message cannot overtake
 *     prefetched messages, and after a crash, each of them has used a retry. The queue consumers of a client share
 *     16 MiB equally, plus up to four messages each. After another consumer opens, the earlier ones can exceed their
 *     share until they have processed their prefetched messages. Default: -1
 * @param inFlightMax the maximum number of leased messages; at least 1. A message counts until the broker confirms that
 *     it is settled. Default: 1,000
 * @param processingTimeout how long the application may hold a message; positive. The consumer renews the lease for
 *     this long, and then releases the message. Default: 5 minutes
 * @param shutdownTimeout how long {@link QueueConsumer#close()} may take; not negative. Running handlers are
 *     interrupted after two thirds of it. Closing the client uses the client's timeout instead. Default: 30 seconds
 * @param keyRuns whether a group with {@code ordering=key} may lease several messages of one key at once. That is
 *     much faster if few keys have many messages. The application still gets each message only after it
 *     has acknowledged the previous one, but before the broker has confirmed that. After a crash, several messages of a
 *     key can therefore be delivered again, in their order. Default: false
 */
public record QueueSettings(
        int workers,
        int prefetch,
        int inFlightMax,
        Duration processingTimeout,
        Duration shutdownTimeout,
        boolean keyRuns) {
    /** The value of {@link #prefetch} that lets the consumer choose a limit that is safe for its group. */
    public static final int AUTOMATIC_PREFETCH = -1;

    /** The default settings. */
    public static final QueueSettings DEFAULT =
            new QueueSettings(1, AUTOMATIC_PREFETCH, 1000, Duration.ofMinutes(5), Duration.ofSeconds(30), false);

    /**
     * Creates validated settings.
     *
     * @param workers the number of handler threads
     * @param prefetch the maximum number of messages to fetch before the application asks for them
     * @param inFlightMax the maximum number of leased messages
     * @param processingTimeout how long the application may hold a message
     * @param shutdownTimeout how long closing may take
     * @param keyRuns whether the group may lease several messages of one key at once
     * @throws IllegalArgumentException if a value is out of range
     */
    public QueueSettings {
        require(workers >= 1, "workers", workers, "be at least 1");
        require(prefetch >= AUTOMATIC_PREFETCH, "prefetch", prefetch, "be at least 0, or -1 for an automatic limit");
        require(inFlightMax >= 1, "inFlightMax", inFlightMax, "be at least 1");
        require(processingTimeout.compareTo(Duration.ZERO) > 0, "processingTimeout", processingTimeout, "be positive");
        require(!shutdownTimeout.isNegative(), "shutdownTimeout", shutdownTimeout, "not be negative");
        processingTimeout = Durations.bounded(processingTimeout);
        shutdownTimeout = Durations.bounded(shutdownTimeout);
    }

    /**
     * Returns a copy with a different value of {@link #workers}.
     *
     * @param newWorkers the number of handler threads
     * @return the modified copy
     */
    public QueueSettings withWorkers(int newWorkers) {
        return new QueueSettings(newWorkers, prefetch, inFlightMax, processingTimeout, shutdownTimeout, keyRuns);
    }

    /**
     * Returns a copy with a different value of {@link #prefetch}.
     *
     * @param newPrefetch the maximum number of messages to fetch before the application asks for them
     * @return the modified copy
     */
    public QueueSettings withPrefetch(int newPrefetch) {
        return new QueueSettings(workers, newPrefetch, inFlightMax, processingTimeout, shutdownTimeout, keyRuns);
    }

    /**
     * Returns a copy with a different value of {@link #inFlightMax}.
     *
     * @param newInFlightMax the maximum number of leased messages
     * @return the modified copy
     */
    public QueueSettings withInFlightMax(int newInFlightMax) {
        return new QueueSettings(workers, prefetch, newInFlightMax, processingTimeout, shutdownTimeout, keyRuns);
    }

    /**
     * Returns a copy with a different value of {@link #processingTimeout}.
     *
     * @param newProcessingTimeout how long the application may hold a message
     * @return the modified copy
     */
    public QueueSettings withProcessingTimeout(Duration newProcessingTimeout) {
        return new QueueSettings(workers, prefetch, inFlightMax, newProcessingTimeout, shutdownTimeout, keyRuns);
    }

    /**
     * Returns a copy with a different value of {@link #shutdownTimeout}.
     *
     * @param newShutdownTimeout how long closing may take
     * @return the modified copy
     */
    public QueueSettings withShutdownTimeout(Duration newShutdownTimeout) {
        return new QueueSettings(workers, prefetch, inFlightMax, processingTimeout, newShutdownTimeout, keyRuns);
    }

    /**
     * Returns a copy with a different value of {@link #keyRuns}.
     *
     * @param newKeyRuns whether the group may lease several messages of one key at once
     * @return the modified copy
     */
    public QueueSettings withKeyRuns(boolean newKeyRuns) {
        return new QueueSettings(workers, prefetch, inFlightMax, processingTimeout, shutdownTimeout, newKeyRuns);
    }

    private static void require(boolean valid, String name, Object value, String rule) {
        if (!valid) {
            throw new IllegalArgumentException(name + " is " + value + ", but must " + rule);
        }
    }
}
