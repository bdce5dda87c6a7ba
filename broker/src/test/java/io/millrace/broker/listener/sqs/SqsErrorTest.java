package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SqsErrorTest {
    /** These are the statuses in kombu's {@code AsyncAWSQueryConnection._on_list_ready}. */
    @ParameterizedTest
    @ValueSource(ints = {408, 429, 500, 503, 504})
    void temporaryRefusalHasAStatusThatACeleryWorkerSurvives(int refusal) {
        assertThat(SqsEndpoint.refusal(refusal, "Try again.").status().intValue())
                .isIn(408, 500, 502, 503, 504);
    }
}
