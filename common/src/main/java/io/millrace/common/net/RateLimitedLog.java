package io.millrace.common.net;

import java.time.Duration;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.event.Level;

/**
 * A log for events that a remote party can cause at will. It writes at most one line per interval, and reports the
 * number of suppressed lines with the next one. Use one instance for each kind of event, and pass remote text through
 * {@link ClientText#escape}.
 *
 * <p>Thread-safe.
 */
public final class RateLimitedLog {
    private static final Duration DEFAULT_INTERVAL = Duration.ofSeconds(10);

    private final Logger logger;
    private final long intervalNanos;
    private final LongSupplier nanoClock;
    private long nextLineNanos;
    private long suppressed;

    /** Creates a log that writes at most one line every 10 seconds. */
    public RateLimitedLog(Logger logger) {
        this(logger, DEFAULT_INTERVAL, System::nanoTime);
    }

    public RateLimitedLog(Logger logger, Duration interval, LongSupplier nanoClock) {
        this.logger = logger;
        this.intervalNanos = interval.toNanos();
        this.nanoClock = nanoClock;
        this.nextLineNanos = nanoClock.getAsLong();
    }

    public void info(String format, @Nullable Object... arguments) {
        log(Level.INFO, format, arguments);
    }

    public void warn(String format, @Nullable Object... arguments) {
        log(Level.WARN, format, arguments);
    }

    /** Logs a line in SLF4J format, unless the previous line is too recent. */
    public void log(Level level, String format, @Nullable Object... arguments) {
        long skipped;
        synchronized (this) {
            long now = nanoClock.getAsLong();
            if (now - nextLineNanos < 0) {
                suppressed++;
                return;
            }
            nextLineNanos = now + intervalNanos;
            skipped = suppressed;
            suppressed = 0;
        }
        logger.atLevel(level)
                .log(skipped == 0 ? format : format + " (" + skipped + " similar messages suppressed)", arguments);
    }
}
