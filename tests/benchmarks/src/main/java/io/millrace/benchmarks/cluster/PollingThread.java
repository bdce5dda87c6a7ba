package io.millrace.benchmarks.cluster;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A thread that polls a consumer until it is closed, and then closes the consumer. */
public final class PollingThread implements LoadClient.Receiver {
    /** One poll, including the processing of its records. */
    public interface Poll {
        void records(Duration waitMax) throws Exception;
    }

    private static final Duration POLL_TIMEOUT = Duration.ofMillis(100);

    private final Thread thread;
    private volatile @Nullable Exception failure;
    private volatile boolean stopping;

    /** Starts the thread. */
    public PollingThread(AutoCloseable consumer, Poll poll) {
        thread = new Thread(() -> run(consumer, poll), "consumer");
        thread.start();
    }

    private void run(AutoCloseable consumer, Poll poll) {
        try (consumer) {
            while (!stopping) {
                poll.records(POLL_TIMEOUT);
            }
        } catch (Exception e) {
            failure = e;
        }
    }

    /** Does not wait, so that many consumers can stop at once. */
    public void requestStop() {
        stopping = true;
    }

    @Override
    public void close() {
        requestStop();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Exception cause = failure;
        if (cause != null) {
            throw new IllegalStateException("a consumer failed", cause);
        }
    }
}
