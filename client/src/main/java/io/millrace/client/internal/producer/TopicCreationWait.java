package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.internal.util.Timers;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A producer's wait for a topic that does not exist yet. Applications often start before their topics are created. The
 * timeout runs from the first send to the topic, not per send, so a misspelled name delays the application only once.
 * The producer does not wait for a topic that was deleted after a successful write. After some idle minutes, it may
 * forget a topic that does not exist, and then waits for it like for a new one. Thread-safe.
 */
final class TopicCreationWait {
    private static final Logger LOG = LoggerFactory.getLogger(TopicCreationWait.class);

    private final String topic;
    private final Duration timeout;
    private final RetryPolicy retryPolicy;
    private final Timers timers;
    private final RandomGenerator random;
    private final long startNanos;
    private final AtomicInteger retries = new AtomicInteger();
    private volatile boolean written;

    TopicCreationWait(String topic, Duration timeout, RetryPolicy retryPolicy, Timers timers, RandomGenerator random) {
        this.topic = topic;
        this.timeout = timeout;
        this.retryPolicy = retryPolicy;
        this.timers = timers;
        this.random = random;
        this.startNanos = timers.nanoTime();
    }

    /** Records that a batch was acknowledged, which proves that the topic existed. */
    void markWritten() {
        written = true;
    }

    /**
     * Returns a predicate for the errors that only mean that the topic has not been created yet. Call it when a send or
     * batch starts. Later acknowledgements of other batches do not affect the predicate, because the broker that
     * receives this request may have stale metadata.
     */
    Predicate<MillraceException> notYetCreated() {
        return written ? failure -> false : this::isAwaitingCreation;
    }

    private boolean isAwaitingCreation(MillraceException failure) {
        return failure.errorCode() == ErrorCode.UNKNOWN_TOPIC
                && !failure.isOutcomeUnknown()
                && timers.nanoTime() - startNanos < timeout.toNanos();
    }

    /** Returns a future that completes when it is time to retry. */
    CompletableFuture<Boolean> backOff() {
        int count = retries.incrementAndGet();
        if (count == 1) {
            LOG.warn("Topic '{}' does not exist; waiting up to {} ms for it to be created", topic, timeout.toMillis());
        }
        CompletableFuture<Boolean> elapsed = new CompletableFuture<>();
        Duration delay = retryPolicy.backoff(count, random);
        timers.schedule(delay, () -> elapsed.complete(true));
        // Closing the client cancels its timers. The fallback timeout lets a waiting send notice that.
        return elapsed.completeOnTimeout(true, delay.plusSeconds(1).toMillis(), TimeUnit.MILLISECONDS);
    }
}
