package io.millrace.requests.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class RequestMemoryPoolTest {
    private final RequestMemoryPool memory = new RequestMemoryPool(() -> 100);

    @Test
    void eachConnectionHasItsOwnLimit() {
        memory.reserve("a", 60);
        assertOverloaded(() -> memory.reserve("a", 41), 100);
        memory.reserve("a", 40);
        memory.reserve("b", 100);

        memory.release("a", 60);
        assertOverloaded(() -> memory.reserve("a", 61), 100);
        memory.reserve("a", 60);
    }

    @Test
    void concurrentUseDoesNotLeak() throws Exception {
        ExecutorService clients = Executors.newFixedThreadPool(8);
        List<CompletableFuture<Void>> done = new ArrayList<>();
        for (int client = 0; client < 8; client++) {
            Random random = new Random(client);
            String connection = "client-" + client % 3;
            done.add(CompletableFuture.runAsync(
                    () -> {
                        for (int i = 0; i < 20_000; i++) {
                            int bytes = 1 + random.nextInt(60);
                            try {
                                memory.reserve(connection, bytes);
                                memory.release(connection, bytes);
                            } catch (ApiException e) {
                                assertThat(e.error()).isInstanceOf(RequestError.Overloaded.class);
                            }
                        }
                    },
                    clients));
        }
        CompletableFuture.allOf(done.toArray(CompletableFuture<?>[]::new)).get();
        clients.shutdown();
        memory.reserve("client-0", 100);
        assertOverloaded(() -> memory.reserve("client-0", 1), 100);
    }

    private static void assertOverloaded(ThrowingCallable call, long limit) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error())
                                .isInstanceOfSatisfying(
                                        RequestError.Overloaded.class,
                                        overloaded -> assertThat(overloaded.limitBytes())
                                                .isEqualTo(limit)));
    }
}
