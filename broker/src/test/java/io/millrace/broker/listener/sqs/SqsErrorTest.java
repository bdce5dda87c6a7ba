package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.listener.net.http1.Http1Text;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SqsErrorTest {
    /** These are the statuses in kombu's {@code AsyncAWSQueryConnection._on_list_ready}. */
    @ParameterizedTest
    @ValueSource(ints = {408, 429, 500, 503, 504})
    void temporaryRefusalHasAStatusThatACeleryWorkerSurvives(int refusal) {
        var request = Http1Text.request("POST /", "X-Amz-Target: AmazonSQS.ReceiveMessage");

        assertThat(SqsEndpoint.refusal(request, refusal, "Try again.").status()).isIn(408, 500, 502, 503, 504);
    }

    @Test
    void temporaryErrorsGetTypesThatSdksRetry() {
        assertThat(SqsError.of(new RequestError.Overloaded("full", 1).describe()))
                .isEqualTo(SqsError.REQUEST_THROTTLED);
        assertThat(SqsError.of(ClusterError.BrokerNotReady.ROLE_CHANGING.describe())
                        .status())
                .isEqualTo(503);
        assertThat(SqsError.of(new RequestError.InvalidRequest("a", "b").describe())
                        .isSenderFault())
                .isTrue();
    }
}
