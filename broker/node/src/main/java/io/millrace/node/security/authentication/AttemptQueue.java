package io.millrace.node.security.authentication;

import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * The expensive checks of credentials that are waiting or running. Each source address has one attempt in progress at a
 * time. A slow failure therefore also delays the parallel attempts of that address, and the executor serves addresses
 * in turn. Attempts with the same credentials share one check. Thread-safe.
 */
final class AttemptQueue {
    static final int ATTEMPTS_PER_SOURCE_MAX = 32;

    /** Limits the sources. It also limits the attempts, except that each source may have one. */
    static final int SOURCES_MAX = 4_096;

    /** A host usually controls a whole /64 network of IPv6 addresses. */
    private static final int SOURCE_BYTES_MAX = 8;

    private record Attempt(String key, Supplier<CompletionStage<Session>> check, CompletableFuture<Session> result) {}

    private final Executor executor;

    /** The head of each queue is in progress. No queue is empty. */
    private final Map<String, Queue<Attempt>> bySource = new HashMap<>();

    private final Map<String, Attempt> byKey = new HashMap<>();

    AttemptQueue(Executor executor) {
        this.executor = executor;
    }

    /**
     * Runs a check on the executor, after the stages of the source's earlier checks have completed.
     *
     * @param key identifies the credentials and the address
     * @throws io.millrace.errors.ApiException AUTHENTICATION_UNAVAILABLE if too many attempts are waiting
     */
    CompletionStage<Session> submit(InetAddress address, String key, Supplier<CompletionStage<Session>> check) {
        byte[] bytes = address.getAddress();
        String source = HexFormat.of().formatHex(bytes, 0, Math.min(bytes.length, SOURCE_BYTES_MAX));
        Attempt attempt = new Attempt(key, check, new CompletableFuture<>());
        boolean isFirst;
        synchronized (this) {
            Attempt same = byKey.get(key);
            if (same != null) {
                return same.result();
            }
            Queue<Attempt> queue = bySource.getOrDefault(source, new ArrayDeque<>());
            isFirst = queue.isEmpty();
            if (queue.size() >= ATTEMPTS_PER_SOURCE_MAX || (isFirst ? bySource : byKey).size() >= SOURCES_MAX) {
                throw new SecurityError.AuthenticationUnavailable("too many attempts are waiting").asException();
            }
            queue.add(attempt);
            bySource.put(source, queue);
            byKey.put(key, attempt);
        }
        if (isFirst) {
            start(source, attempt);
        }
        return attempt.result();
    }

    private void start(String source, Attempt attempt) {
        var _ = CompletableFuture.supplyAsync(attempt.check(), executor)
                .thenCompose(stage -> stage)
                .whenComplete((session, thrown) -> {
                    startNext(source, attempt);
                    if (thrown == null) {
                        attempt.result().complete(session);
                    } else {
                        attempt.result().completeExceptionally(thrown);
                    }
                });
    }

    private void startNext(String source, Attempt finished) {
        Attempt next;
        synchronized (this) {
            byKey.remove(finished.key());
            Queue<Attempt> queue = bySource.computeIfPresent(source, (key, attempts) -> {
                attempts.remove();
                return attempts.isEmpty() ? null : attempts;
            });
            next = queue == null ? null : queue.peek();
        }
        if (next != null) {
            start(source, next);
        }
    }
}
