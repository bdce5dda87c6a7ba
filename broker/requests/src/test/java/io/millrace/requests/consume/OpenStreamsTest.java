package io.millrace.requests.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiException;
import io.millrace.node.error.RequestError;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class OpenStreamsTest {
    @Test
    void streamCountsAgainstTheLimitUntilItHasLeftItsGroup() {
        OpenStreams streams = new OpenStreams("streams", 1, any -> Owner.NONE);
        RequestContext caller = RequestContext.anonymous(ConnectionId.UNKNOWN);
        CompletableFuture<Void> left = new CompletableFuture<>();
        streams.add(caller, left, () -> {});

        assertThatThrownBy(() -> streams.add(caller, new CompletableFuture<>(), () -> {}))
                .isInstanceOfSatisfying(ApiException.class, thrown -> assertThat(thrown.error())
                        .isInstanceOf(RequestError.Overloaded.class));
        left.complete(null);
        assertThatCode(() -> streams.add(caller, new CompletableFuture<>(), () -> {}))
                .doesNotThrowAnyException();
    }
}
