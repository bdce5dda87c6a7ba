package io.millrace.coordinator.transaction;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.millrace.coordinator.transaction.state.TransactionRecord;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class TransactionCoordinatorTest {
    @Test
    void damagedIdIsLoggedAgainAfterACheckpoint() {
        var coordinator =
                new TransactionCoordinator(TransactionStateMachine.Limits.withIdExpiration(1), 1, () -> 0, ended -> {});
        var first = coordinator.newLoader();
        first.replay(new TransactionRecord.Damaged("billing"));
        var second = coordinator.newLoader();
        first.finish(0).snapshot("billing").forEach(second::replay);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        Logger logger = (Logger) LoggerFactory.getLogger(TransactionCoordinator.class);
        logger.addAppender(lines);

        var unused = second.finish(0);

        logger.detachAppender(lines);
        assertThat(lines.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .singleElement()
                .asString()
                .contains("'billing'", "orphaned", "millrace transaction abort");
    }
}
