package io.millrace.requests.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.requests.memory.StateAllowance;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class OpenStreamsTest {
    @Test
    void streamCountsAgainstTheLimitUntilItHasLeftItsGroup() {
        OpenStreams streams = new OpenStreams();
        Capacity pool = new Capacity("connection_bytes", OpenStreams.STREAM_BYTES);
        Supplier<StateAllowance> allowance = () -> new StateAllowance(pool, () -> Owner.NONE);
        CompletableFuture<Void> left = new CompletableFuture<>();
        streams.add(allowance.get(), left, () -> {});

        assertThatThrownBy(() -> streams.add(allowance.get(), new CompletableFuture<>(), () -> {}))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error()).isInstanceOf(RequestError.Overloaded.class));
        left.complete(null);
        assertThatCode(() -> streams.add(allowance.get(), new CompletableFuture<>(), () -> {}))
                .doesNotThrowAnyException();
    }
}
