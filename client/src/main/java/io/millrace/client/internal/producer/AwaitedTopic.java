package io.millrace.client.internal.producer;

import io.millrace.client.common.FailureReason;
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
 * A producer's patience with a topic that does not exist: applications are often started before whoever creates their topics. It is counted from the
 * first send, and not for each, so a wrong name costs it once. A topic that was written to and is gone is not waited for. Thread-safe.
 */
final class AwaitedTopic {
    private static final Logger LOG = LoggerFactory.getLogger(AwaitedTopic.class);

    private final String name;
    private final Duration patience;
    private final RetryPolicy retryPolicy;
    private final Timers timers;
    private final RandomGenerator random;
    private final long sinceNanos;
    private final AtomicInteger pauses = new AtomicInteger();
    private volatile boolean written;

    AwaitedTopic(String name, Duration patience, RetryPolicy retryPolicy, Timers timers, RandomGenerator random) {
        this.name = name;
        this.patience = patience;
        this.retryPolicy = retryPolicy;
        this.timers = timers;
        this.random = random;
        this.sinceNanos = timers.nanoTime();
    }

    /** A batch was acknowledged. */
    void written() {
        written = true;
    }

    /**
     * For one send or batch, when it begins: which of its failures only say that the topic is not there yet. That others are acknowledged meanwhile changes
     * nothing, since the broker that it asks may be behind.
     */
    Predicate<MillraceException> notYet() {
        return written ? failure -> false : this::isToCome;
    }

    private boolean isToCome(MillraceException failure) {
        return failure.reason() == FailureReason.UNKNOWN_TOPIC
                && !failure.isOutcomeUnknown()
                && timers.nanoTime() - sinceNanos < patience.toNanos();
    }

    /** Succeeds when it is time to ask again. */
    CompletableFuture<Boolean> pause() {
        int count = pauses.incrementAndGet();
        if (count == 1) {
            LOG.warn("There is no topic '{}': waiting up to {} ms for it to be created", name, patience.toMillis());
        }
        CompletableFuture<Boolean> over = new CompletableFuture<>();
        Duration pause = retryPolicy.backoff(count, random);
        timers.schedule(pause, () -> over.complete(true));
        // The timers end with the client: a send that waits then has to hear of that.
        return over.completeOnTimeout(true, pause.plusSeconds(1).toMillis(), TimeUnit.MILLISECONDS);
    }
}
