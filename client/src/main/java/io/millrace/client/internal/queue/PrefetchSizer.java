package io.millrace.client.internal.queue;

import io.millrace.client.queue.QueueSettings;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;

/**
 * The size of a queue consumer's prefetch: the number of messages that the application has processed within the latest
 * <i>horizon</i>, which is a few round trips. It starts at 0, and doubles with each round trip while the application
 * keeps up, like TCP's receive window (dynamic right-sizing). Pure, and not thread-safe.
 *
 * <p>A message counts as processed when the application asks for more, and only if it was also taken within the
 * horizon. Jobs that take longer therefore cause no prefetch, even if many of them end together.
 *
 * <p>The horizon is measured in <i>busy time</i>, which passes only for the part of the application that does not wait
 * for messages. The size thus shows what the application can process, and an idle consumer keeps it for the next burst.
 *
 * <p>An application that polls with a timeout of zero gets only what is prefetched, and usually pauses if that is
 * nothing. Its next batch is therefore always prefetched, and its pauses are not busy time, up to a limit. Any other
 * application that stops asking counts as slow, because it loses only a round trip if its messages return to the group.
 */
final class PrefetchSizer {
    private static final int AUTOMATIC_SIZE_MAX = 4_000;

    /** A credit can wait for the broker's previous request, and then for its own commit and the read of the payload. */
    private static final int HORIZON_ROUND_TRIPS = 4;

    /** Larger responses are cheaper, so the horizon does not follow a very short round trip. */
    private static final long HORIZON_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(100);

    /** An overloaded broker must not make a consumer prefetch slow jobs. */
    private static final long HORIZON_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /** At a steady speed, a prefetched message waits for at most one horizon. */
    private static final int OVERDUE_HORIZONS = 3;

    private static final long ROUND_TRIP_AGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /** Batches that were taken within this time share an entry, which bounds the memory. */
    private static final long RESOLUTION_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** Doubling is too slow if each step takes the several commits of a key run, or the pause between two polls. */
    private static final int FAST_GROWTH = 16;

    /** An application that pauses longer may have stopped polling, and other consumers may be waiting for messages. */
    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    /** Messages that the application has taken together, at a point in busy time. */
    private record Batch(long takenAtNanos, long messages) {}

    /** The value of {@link QueueSettings#prefetch}. */
    private final int setting;

    private final boolean acceptsKeyRuns;

    /** Oldest first. There is at most one for each concurrent request. */
    private final Deque<Batch> inProgress = new ArrayDeque<>();

    /** Oldest first. */
    private final Deque<Batch> processed = new ArrayDeque<>();

    private long processedMessages;

    private long busyNanos;
    private long updatedAtNanos;
    private double busyFraction = 1;

    private boolean hasSpareRetry;
    private int polledMessages;
    private boolean isPaused;

    /** When the latest pause has ended or will end at the latest, in real time. */
    private long pauseEndNanos;

    private long horizonNanos = HORIZON_NANOS_MIN;
    private long lastRoundTripNanos;
    private long roundTripDueAtNanos;

    PrefetchSizer(int setting, boolean acceptsKeyRuns, long nowNanos) {
        this.setting = setting;
        this.acceptsKeyRuns = acceptsKeyRuns;
        this.pauseEndNanos = nowNanos;
        this.updatedAtNanos = nowNanos;
        this.roundTripDueAtNanos = nowNanos;
    }

    /** Sets whether the prefetched messages would survive a crash, instead of becoming dead letters. */
    void setHasSpareRetry(boolean hasSpareRetry) {
        this.hasSpareRetry = hasSpareRetry;
    }

    /** Sets how many messages the application holds, and how many of its requests wait, from now on. */
    void onLoad(int heldMessages, int waitingRequests, long nowNanos) {
        advance(nowNanos);
        busyFraction = waitingRequests == 0 ? 1 : (double) heldMessages / (heldMessages + waitingRequests);
        if (nowNanos - pauseEndNanos < 0) {
            pauseEndNanos = nowNanos;
        }
        isPaused = false;
    }

    /** Notes that the application has run out of messages and has stopped asking, until the next {@link #onLoad}. */
    void onPaused(long nowNanos) {
        advance(nowNanos);
        busyFraction = 1;
        if (!isPaused && reserve() > 0) {
            pauseEndNanos = nowNanos + PAUSE_NANOS_MAX;
        }
        isPaused = true;
    }

    void onTaken(int messages, long nowNanos) {
        advance(nowNanos);
        inProgress.add(new Batch(busyNanos, messages));
    }

    /**
     * Notes that the application asks for messages, which shows that it has processed an earlier batch.
     *
     * @param polledMessages how many it asks for with a timeout of zero, or 0 if it waits
     */
    void onRequest(int polledMessages) {
        this.polledMessages = polledMessages;
        Batch batch = inProgress.poll();
        if (batch == null) {
            return;
        }
        processedMessages += batch.messages();
        if (!processed.isEmpty() && batch.takenAtNanos() - processed.getLast().takenAtNanos() < RESOLUTION_NANOS) {
            Batch last = processed.removeLast();
            batch = new Batch(last.takenAtNanos(), last.messages() + batch.messages());
        }
        processed.add(batch);
    }

    /** Adds the duration of a request that has waited for a commit. A single slow one has no effect. */
    void onRoundTrip(long durationNanos, long nowNanos) {
        long roundTripNanos = Math.min(durationNanos, lastRoundTripNanos);
        horizonNanos = Math.clamp(HORIZON_ROUND_TRIPS * roundTripNanos, HORIZON_NANOS_MIN, HORIZON_NANOS_MAX);
        lastRoundTripNanos = durationNanos;
        roundTripDueAtNanos = nowNanos + ROUND_TRIP_AGE_NANOS_MAX;
    }

    /** Returns whether the round trip must be measured again. */
    boolean needsRoundTrip(long nowNanos) {
        return nowNanos - roundTripDueAtNanos >= 0;
    }

    /** Returns how many messages the consumer should have, or have requested, beyond the application's requests. */
    int size(long nowNanos) {
        advance(nowNanos);
        int reserve = reserve();
        if (processed.isEmpty()) {
            return reserve;
        }
        long observedNanos = Math.max(1, busyNanos - processed.getFirst().takenAtNanos());
        int growthMax = acceptsKeyRuns || reserve > 0 ? FAST_GROWTH : 1;
        long size = processedMessages * Math.clamp(horizonNanos / observedNanos, 1, growthMax);
        return Math.clamp(size, reserve, sizeMax());
    }

    private int sizeMax() {
        if (setting != QueueSettings.AUTOMATIC_PREFETCH) {
            return setting;
        }
        return hasSpareRetry ? AUTOMATIC_SIZE_MAX : 0;
    }

    /** Returns how many messages stay prefetched for the next poll, however slow the application is. */
    int reserve() {
        return Math.min(sizeMax(), polledMessages);
    }

    /** Returns whether a prefetched message should return to its group. Its wait is real time since the last pause. */
    boolean isOverdue(long bufferedAtNanos, long nowNanos) {
        return unpausedNanos(bufferedAtNanos, nowNanos) > OVERDUE_HORIZONS * horizonNanos;
    }

    /** Returns the part of an interval that is after the latest pause. */
    private long unpausedNanos(long fromNanos, long nowNanos) {
        return Math.max(0, Math.min(nowNanos - fromNanos, nowNanos - pauseEndNanos));
    }

    private void advance(long nowNanos) {
        busyNanos += (long) (busyFraction * unpausedNanos(updatedAtNanos, nowNanos));
        updatedAtNanos = nowNanos;
        while (!processed.isEmpty() && busyNanos - processed.getFirst().takenAtNanos() > horizonNanos) {
            processedMessages -= processed.removeFirst().messages();
        }
    }
}
