package io.millrace.cluster.workload;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KafkaTransactionsTest {
    @ParameterizedTest
    @CsvSource({
        "ProducerFencedException,  14:18:50:557, true",
        "ProducerFencedException,  14:18:31:000, false",
        "InvalidTxnStateException, 14:18:50:557, false"
    })
    void fencingIsExpectedOnlyAfterTheTransactionTimeout(String exception, String exitTime, boolean isExpected) {
        String output = """
                {"stage":"ProcessLoop","time":"2027/01/09 14:17:32:165","totalProcessed":534}
                [main] ERROR TransactionalMessageCopier - Shutting down after unexpected error in event loop
                Shutting down after unexpected error %s: a message
                {"stage":"ShutdownComplete","time":"2027/01/09 %s","totalProcessed":534}
                """.formatted(exception, exitTime);

        assertThat(KafkaTransactions.isFencedByTimeout(output)).isEqualTo(isExpected);
    }
}
