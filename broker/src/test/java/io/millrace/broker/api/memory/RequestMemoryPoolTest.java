package io.millrace.broker.api.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class RequestMemoryPoolTest {
    private final RequestMemoryPool memory = new RequestMemoryPool(() -> 100, () -> 150);

    @Test
    void perConnectionAndTotalLimitsAreEnforced() {
        RequestMemoryPool.Lease first = memory.open("a");
        first.reserve(60);
        first.onMessageComplete();
        RequestMemoryPool.Lease second = memory.open("a");
        assertOverloaded(() -> second.reserve(41), 100);
        second.reserve(40);
        RequestMemoryPool.Lease other = memory.open("b");
        assertOverloaded(() -> other.reserve(51), 150);
        other.reserve(50);
        assertThat(memory.bytes()).isEqualTo(150);

        first.onResponse();
        memory.open("a").reserve(60);
        assertThat(memory.bytes()).isEqualTo(150);
    }

    @Test
    void rejectedMessageIsNotAccounted() {
        RequestMemoryPool.Lease lease = memory.open("a");
        assertOverloaded(() -> lease.reserve(101), 100);
        lease.onInputEnd();
        lease.onResponse();
        assertThat(memory.bytes()).isZero();
        memory.open("a").reserve(100);
    }

    @Test
    void concurrentUseNeverExceedsLimitOrLeaks() throws Exception {
        ExecutorService clients = Executors.newFixedThreadPool(8);
        List<CompletableFuture<Void>> done = new ArrayList<>();
        for (int client = 0; client < 8; client++) {
            Random random = new Random(client);
            String connection = "client-" + client % 3;
            done.add(CompletableFuture.runAsync(
                    () -> {
                        for (int i = 0; i < 20_000; i++) {
                            RequestMemoryPool.Lease lease = memory.open(connection);
                            try {
                                lease.reserve(1 + random.nextInt(60));
                                if (random.nextBoolean()) {
                                    lease.onMessageComplete();
                                }
                            } catch (ApiException e) {
                                assertThat(e.error()).isInstanceOf(ApiError.Overloaded.class);
                            }
                            assertThat(memory.bytes()).isBetween(0L, 150L);
                            lease.onInputEnd();
                            lease.onResponse();
                        }
                    },
                    clients));
        }
        CompletableFuture.allOf(done.toArray(CompletableFuture<?>[]::new)).get();
        clients.shutdown();
        assertThat(memory.bytes()).isZero();
        memory.open("client-0").reserve(100);
    }

    private static void assertOverloaded(ThrowingCallable call, long limit) {
        assertThatThrownBy(call).isInstanceOfSatisfying(ApiException.class, thrown -> assertThat(thrown.error())
                .isInstanceOfSatisfying(ApiError.Overloaded.class, overloaded -> assertThat(overloaded.limitBytes())
                        .isEqualTo(limit)));
    }
}
