package io.millrace.broker.api.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class OpenStreamsTest {
    @Test
    void streamCountsAgainstTheLimitUntilItHasLeftItsGroup() {
        OpenStreams streams = new OpenStreams("Consume", 1);
        CompletableFuture<Void> left = new CompletableFuture<>();
        streams.add(left, () -> {});

        assertThatThrownBy(streams::checkCapacity)
                .isInstanceOfSatisfying(ApiException.class, thrown -> assertThat(thrown.error())
                        .isInstanceOf(ApiError.Overloaded.class));
        left.complete(null);
        assertThatCode(streams::checkCapacity).doesNotThrowAnyException();
    }
}
