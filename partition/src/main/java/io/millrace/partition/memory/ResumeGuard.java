package io.millrace.partition.memory;

import io.millrace.partition.producer.ProducerBatch;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Keeps a Kafka producer's second batch from overtaking its first one across a change of leader.
 *
 * <p>The first batch may still be in flight to the old leader. To the new leader, the second one then looks like that of
 * an expired producer. So a new leader rejects such a batch once. Clients retry a batch only after all earlier ones.
 */
public final class ResumeGuard {
    /** The default {@code delivery.timeout.ms}, after which a client has given up on the first batch. */
    static final long WINDOW_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** Further batches are rejected without being remembered, until there is room or the window ends. */
    static final int REJECTED_MAX = 100;

    /**
     * After this time, a rejected batch gives up its place to another. Many never return here: once the first batch has
     * arrived, the producer is known. Forgetting a batch is safe, because it is then only rejected once more.
     */
    static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The time at which each batch was rejected. */
    private final Map<ProducerBatch, Long> rejected = new HashMap<>();

    private long windowEndNanos;

    private long ledTerm;

    public boolean expectsRetry() {
        return !rejected.isEmpty();
    }

    public void onLeaderReady(long term, long nowNanos) {
        if (term != ledTerm + 1) {
            rejected.clear(); // The retry of a first batch may be in flight to a leader of the terms in between.
        }
        ledTerm = term;
        windowEndNanos = term == 1 ? nowNanos : nowNanos + WINDOW_NANOS;
    }

    /** Returns whether an unknown producer may continue with this batch. */
    public boolean admits(ProducerBatch batch, long nowNanos) {
        if (rejected.remove(batch) != null || nowNanos - windowEndNanos >= 0) {
            return true;
        }
        if (rejected.size() == REJECTED_MAX) {
            rejected.values().removeIf(rejectedNanos -> nowNanos - rejectedNanos >= RETRY_NANOS);
        }
        if (rejected.size() < REJECTED_MAX) {
            rejected.put(batch, nowNanos);
        }
        return false;
    }
}
