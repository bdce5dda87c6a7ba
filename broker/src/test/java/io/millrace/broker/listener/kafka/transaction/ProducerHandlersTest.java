package io.millrace.broker.listener.kafka.transaction;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TransactionError;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.List;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class ProducerHandlersTest {
    /** Any other code would make some client fail, or report a committed transaction as aborted (KAFKA-14034). */
    @Test
    void unknownOutcomesAndTemporaryFailuresAreRetried() {
        assertThat(List.<ApiError>of(
                        new RequestError.OutcomeUnknown("__transactions", OptionalInt.of(0), "the leader has changed"),
                        new RequestError.CoordinatorUnavailable("it is loading"),
                        new ClusterError.ControllerUnavailable("there is no producer id"),
                        new RequestError.Overloaded("memory", 1),
                        new RequestError.InternalServerError("incident")))
                .map(error -> ProducerHandlers.code(error, true))
                .containsOnly(Errors.COORDINATOR_NOT_AVAILABLE);
    }

    @Test
    void timedOutTransactionIsReportedAsFencing() {
        var timedOut = new TransactionError.TransactionAborted("id", TransactionError.TransactionAborted.Cause.TIMEOUT);
        assertThat(ProducerHandlers.code(timedOut, true)).isEqualTo(Errors.PRODUCER_FENCED);
        assertThat(ProducerHandlers.code(timedOut, false)).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
    }
}
