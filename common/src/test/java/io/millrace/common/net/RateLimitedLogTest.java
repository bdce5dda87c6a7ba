package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RateLimitedLogTest {
    @Test
    void writesOneLinePerIntervalAndCountsTheRest() {
        Logger logger = new LoggerContext().getLogger("test");
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        AtomicLong nanos = new AtomicLong();
        RateLimitedLog log = new RateLimitedLog(logger, Duration.ofNanos(3), nanos::get);

        for (int i = 0; i < 5; i++) {
            log.warn("event {}", nanos.get());
            nanos.incrementAndGet();
        }

        assertThat(lines.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .containsExactly("event 0", "event 3 (2 similar messages suppressed)");
    }
}
