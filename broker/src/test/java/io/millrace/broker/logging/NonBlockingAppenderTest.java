package io.millrace.broker.logging;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.AppenderBase;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;

class NonBlockingAppenderTest {
    private final LoggerContext context = new LoggerContext();
    private final CompletableFuture<Void> diskReturns = new CompletableFuture<>();
    private final Queue<String> written = new ConcurrentLinkedQueue<>();

    @Test
    void hungDestinationDropsAndCountsLinesButKeepsTheAuditOfChanges() {
        var file = new AppenderBase<ILoggingEvent>() {
            @Override
            protected void append(ILoggingEvent event) {
                diskReturns.join();
                written.add(event.getFormattedMessage());
            }
        };
        file.setName("broker.log");
        file.start();
        context.setMDCAdapter(new LogbackMDCAdapter());
        NonBlockingAppender queue = new NonBlockingAppender(file, context);
        Logger logger = context.getLogger("test");
        logger.addAppender(queue);
        AuditOutput audit = new AuditOutput(logger, List.of(queue), context::stop);

        for (int i = 0; i < 50_000; i++) {
            logger.info("ordinary");
        }
        Await.until("the stall is reported", () -> audit.stalledDestinations().contains("broker.log"));
        long dropped = queue.droppedLines();
        int changes = 0;
        for (; !audit.isFull(); changes++) {
            assertThat(audit.writeChange("change")).isCompleted();
        }
        diskReturns.complete(null);

        Await.until(
                "the loss is logged", () -> written.stream().anyMatch(line -> line.startsWith("Dropped " + dropped)));
        assertThat(written.stream().filter("ordinary"::equals).count())
                .isEqualTo(50_000 - dropped)
                .isLessThan(20_000);
        assertThat(written.stream().filter("change"::equals).count())
                .isEqualTo(changes)
                .isPositive();
        assertThat(audit.isFull()).isFalse();
        audit.close();
    }
}
