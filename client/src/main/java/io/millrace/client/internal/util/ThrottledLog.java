package io.millrace.client.internal.util;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The log of a problem that can repeat. It warns at most once in 30 seconds, and logs the repetitions at DEBUG. Like
 * all logging in the client, it uses only methods that SLF4J 1.7 has too. Thread-safe.
 */
public final class ThrottledLog {
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Logger logger;
    private final Timers timers;
    private long nextWarningNanos;
    private long suppressed;

    public ThrottledLog(Class<?> owner, Timers timers) {
        this.logger = LoggerFactory.getLogger(owner);
        this.timers = timers;
        this.nextWarningNanos = timers.nanoTime();
    }

    /** Logs a line in SLF4J's format, and returns whether it became a warning. */
    @CanIgnoreReturnValue
    public synchronized boolean warn(String format, @Nullable Object... arguments) {
        long nowNanos = timers.nanoTime();
        if (nowNanos - nextWarningNanos < 0) {
            suppressed++;
            logger.debug(format, arguments);
            return false;
        }
        logger.warn(suppressed == 0 ? format : format + " (and " + suppressed + " more at DEBUG)", arguments);
        suppressed = 0;
        nextWarningNanos = nowNanos + INTERVAL_NANOS;
        return true;
    }
}
