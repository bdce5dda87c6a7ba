package io.millrace.coordinator.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.format.TransactionReply.TypeCase;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.errors.TransactionError;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

@Isolated("It checks the log, to which other classes also write")
class TransactionCoordinatorTest {
    @Test
    void damagedIdIsLoggedAgainAfterACheckpoint() {
        var coordinator = new TransactionCoordinator(
                TransactionStateMachine.Limits.withIdExpiration(1), 1, () -> 0, ended -> {}, () -> {});
        var first = coordinator.newLoader();
        first.replay(TransactionTable.RECORDS.damaged("billing"));
        var second = coordinator.newLoader();
        first.finish(0).snapshot("billing").forEach(second::replay);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        Logger logger = (Logger) LoggerFactory.getLogger(TransactionCoordinator.class);
        logger.addAppender(lines);

        var _ = second.finish(0);

        logger.detachAppender(lines);
        assertThat(lines.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .singleElement()
                .asString()
                .contains("'billing'", "orphaned", "millrace transaction abort");
    }

    @Test
    void replyOfAnotherTypeIsNotTakenForACommit() {
        var needsId = TransactionReply.newBuilder().setProducerIdNeeded(true).build();
        for (TransactionReply reply : List.of(needsId, TransactionReply.getDefaultInstance())) {
            assertThatThrownBy(() -> TransactionCoordinatorClient.expect(TypeCase.ENDED, reply))
                    .isInstanceOf(IllegalStateException.class);
        }
    }

    @Test
    void pausedCommitIsRepeatedOnlyIfItsEpochIdentifiesTheTransaction() {
        assertThat(attemptsOfPausedCommit(/* bumpEpoch= */ true)).isEqualTo(2);
        assertThat(attemptsOfPausedCommit(/* bumpEpoch= */ false)).isEqualTo(1);
    }

    private static int attemptsOfPausedCommit(boolean bumpEpoch) {
        var end = TransactionCommand.End.newBuilder().setCommit(true).setBumpEpoch(bumpEpoch);
        AtomicInteger attempts = new AtomicInteger();
        var result = TransactionCoordinatorClient.repeatAfterPause(end.build(), () -> {
            attempts.incrementAndGet();
            return CompletableFuture.failedFuture(new TransactionError.ConcurrentTransactions("billing").asException());
        });
        assertThat(result).isCompletedExceptionally();
        return attempts.get();
    }
}
