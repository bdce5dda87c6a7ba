package io.millrace.broker.logging;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Marker;
import org.slf4j.MarkerFactory;

/**
 * A queue in front of one destination of the log, so that a hung disk or an unread pipe blocks only the queue's own
 * thread. Thread-safe.
 *
 * <p>Logback's {@code AsyncAppender} limits its queue by count and not by size, drops lines silently, and cannot exempt
 * some of them.
 */
final class NonBlockingAppender extends UnsynchronizedAppenderBase<ILoggingEvent> {
    /** The marker of lines that are never dropped. Their source must stop when {@link #isFull} returns true. */
    static final Marker REQUIRED = MarkerFactory.getMarker("millraceRequired");

    static final long DROP_BYTES = 4 << 20;
    static final long FULL_BYTES = 16 << 20;
    private static final int EVENT_BYTES = 300;
    private static final int STACK_TRACE_BYTES = 8_000;

    /** How long a line may take before the destination counts as stalled. */
    private static final long STALL_MILLIS = 1_000;

    private final Appender<ILoggingEvent> destination;
    private final AtomicLong queuedBytes = new AtomicLong();
    private final AtomicLong dropped = new AtomicLong();
    private final ExecutorService writer;

    /** The start of the write in progress, or 0. */
    private volatile long writingSinceNanos;

    /** The dropped lines that the destination has been notified of. Confined to the writer. */
    private long reportedDropped;

    /** Starts the queue. It has the name of the destination. */
    NonBlockingAppender(Appender<ILoggingEvent> destination, LoggerContext context) {
        this.destination = destination;
        this.writer = Executors.newSingleThreadExecutor(Thread.ofPlatform()
                .name("logging-" + destination.getName())
                .daemon()
                .factory());
        setName(destination.getName());
        setContext(context);
        start();
    }

    @Override
    protected void append(ILoggingEvent event) {
        List<Marker> markers = event.getMarkerList();
        if (queuedBytes.get() >= DROP_BYTES && (markers == null || !markers.contains(REQUIRED))) {
            dropped.incrementAndGet();
            return;
        }
        event.prepareForDeferredProcessing();
        long bytes = EVENT_BYTES
                + 2L * String.valueOf(event.getFormattedMessage()).length()
                + (event.getThrowableProxy() == null ? 0 : STACK_TRACE_BYTES);
        queuedBytes.addAndGet(bytes);
        writer.execute(() -> {
            writingSinceNanos = System.nanoTime() | 1;
            destination.doAppend(event);
            if (queuedBytes.addAndGet(-bytes) == 0 && reportedDropped < dropped.get()) {
                reportDropped();
            }
            writingSinceNanos = 0;
        });
    }

    private void reportDropped() {
        long count = dropped.get() - reportedDropped;
        reportedDropped += count;
        String message = "Dropped " + count + " log lines, because they could not be written in time";
        var logger = ((LoggerContext) getContext()).getLogger(Logging.class);
        destination.doAppend(new LoggingEvent(Logging.class.getName(), logger, Level.WARN, message, null, null));
    }

    /** Completes when all earlier lines are written. It does not wait for a destination that has stalled. */
    CompletableFuture<Void> flush() {
        try {
            return isStalled()
                    ? CompletableFuture.completedFuture(null)
                    : CompletableFuture.runAsync(() -> {}, writer)
                            .completeOnTimeout(null, STALL_MILLIS, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException stopped) {
            return CompletableFuture.completedFuture(null);
        }
    }

    boolean isStalled() {
        long sinceNanos = writingSinceNanos;
        return sinceNanos != 0 && System.nanoTime() - sinceNanos >= TimeUnit.MILLISECONDS.toNanos(STALL_MILLIS);
    }

    boolean isFull() {
        return queuedBytes.get() >= FULL_BYTES;
    }

    long droppedLines() {
        return dropped.get();
    }

    @Override
    public void stop() {
        if (isStarted()) {
            super.stop();
            writer.execute(destination::stop);
            flush().join();
            writer.shutdown();
        }
    }
}
