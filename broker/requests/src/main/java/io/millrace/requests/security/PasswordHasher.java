package io.millrace.requests.security;

import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.ScramCredential;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * The thread that hashes new passwords, which takes too long for an event loop or a dispatcher. The thread ends when it
 * is idle, so it needs no shutdown. Thread-safe.
 */
final class PasswordHasher {
    private static final int WAITING_MAX = 128;
    private static final long IDLE_SECONDS = 5;

    final Capacity waiting = new Capacity("password_hashes", WAITING_MAX);

    private final ThreadPoolExecutor executor = new ThreadPoolExecutor(
            1,
            1,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(WAITING_MAX),
            Thread.ofPlatform().name("password-hasher").daemon().factory());

    PasswordHasher() {
        executor.allowCoreThreadTimeOut(true);
    }

    /**
     * Returns the credentials for all mechanisms.
     *
     * @throws io.millrace.errors.ApiException if the password is not valid, or if too many are waiting
     */
    CompletionStage<List<ScramCredential>> hash(String password, Owner owner) {
        try {
            ScramCredential.requireValidPassword(password);

        } catch (IllegalArgumentException e) {
            throw new RequestError.InvalidRequest("password", String.valueOf(e.getMessage())).asException();
        }
        waiting.acquire(owner, 1);
        return CompletableFuture.supplyAsync(
                () -> {
                    waiting.add(owner, -1);
                    return ScramCredential.createAll(password);
                },
                executor);
    }
}
