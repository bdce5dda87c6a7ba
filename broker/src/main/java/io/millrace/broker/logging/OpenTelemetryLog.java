package io.millrace.broker.logging;

import io.millrace.common.net.ClientText;
import io.millrace.common.net.RateLimitedLog;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import org.slf4j.LoggerFactory;

/**
 * The bridge from OpenTelemetry's {@code java.util.logging} output to the broker's log. Without it, every failed export
 * would print a stack trace in another format.
 */
final class OpenTelemetryLog extends Handler {
    /** A strong reference, because a logger loses its configuration when it is garbage collected. */
    private static final Logger SOURCE = Logger.getLogger("io.opentelemetry");

    private final RateLimitedLog log = new RateLimitedLog(LoggerFactory.getLogger(OpenTelemetryLog.class));

    static void install() {
        if (SOURCE.getUseParentHandlers()) {
            SOURCE.setUseParentHandlers(false);
            SOURCE.addHandler(new OpenTelemetryLog());
        }
    }

    @Override
    public void publish(LogRecord record) {
        String cause = record.getThrown() == null ? "" : " (" + record.getThrown() + ")";
        log.warn("millrace.tracing: {}", ClientText.escape(new SimpleFormatter().formatMessage(record) + cause, 500));
    }

    @Override
    public void flush() {}

    @Override
    public void close() {}
}
