package io.millrace.requests.request;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.v1.Error;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class ErrorDescriptionsTest {
    private static final String HOSTILE = "a\n\u001b[2J" + "x".repeat(100_000);

    static Stream<ApiError> errors() {
        return Stream.of(
                new TopicError.UnknownTopic(HOSTILE),
                new TopicError.InvalidTopicName(HOSTILE, HOSTILE),
                new RequestError.InvalidRequest("pattern", HOSTILE),
                new GroupError.UnknownMember(HOSTILE, HOSTILE),
                new ClusterError.ReassignmentRefused(HOSTILE),
                new SecurityError.NotAuthorized("READ", "TOPIC", HOSTILE));
    }

    @ParameterizedTest
    @MethodSource("errors")
    void clientTextIsTruncatedAndEscaped(ApiError error) {
        Error message = error.toProto();

        assertThat(message.getSerializedSize()).isLessThan(2_500);
        assertThat(message.getMessage()).contains("u000a");
        assertThat(message.getMessage() + message.getMetadataMap() + error.asException())
                .doesNotContainPattern("\\p{Cntrl}");
    }

    @Test
    void repeatedExceptionSharesOneIncident() {
        ExceptionMapper mapper = new ExceptionMapper(reason -> {});

        List<ApiError> repeated = Stream.of("a", "b")
                .map(text -> mapper.toApiError(new IllegalStateException(text)))
                .toList();

        assertThat(repeated.get(1)).isEqualTo(repeated.get(0));
        assertThat(mapper.toApiError(new IllegalStateException("elsewhere"))).isNotEqualTo(repeated.get(0));
    }
}
