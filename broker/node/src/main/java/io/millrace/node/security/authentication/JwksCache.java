package io.millrace.node.security.authentication;

import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.JWKSelector;
import com.nimbusds.jose.jwk.JWKSet;
import io.millrace.common.net.ClientText;
import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The public keys of the token issuer. They are loaded on first use, again in the background when they are old, and
 * when a token names an unknown key. During an outage of the issuer, the last keys remain in use. Nimbus has similar
 * sources, but they block their callers. Thread-safe.
 */
final class JwksCache {
    static final Duration REFRESH_AFTER = Duration.ofMinutes(5);
    static final Duration LOAD_INTERVAL_MIN = Duration.ofSeconds(10);
    static final Duration OUTAGE_MAX = Duration.ofHours(24);

    private static final Logger LOG = LoggerFactory.getLogger(JwksCache.class);
    private static final int PROBLEM_LENGTH_MAX = 300;

    private record Loaded(JWKSet keys, long nanos) {}

    private final Callable<JWKSet> reader;
    private final Executor executor;
    private final LongSupplier nanoTime;

    private volatile Loaded loaded;
    private volatile long lastLoadStartNanos;

    /** Completes with whether the latest load has succeeded. */
    private CompletableFuture<Boolean> latestLoad = CompletableFuture.completedFuture(false);

    /**
     * Creates an empty cache.
     *
     * @param executor runs the reader, which blocks
     */
    JwksCache(Callable<JWKSet> reader, Executor executor, LongSupplier nanoTime) {
        this.reader = reader;
        this.executor = executor;
        this.nanoTime = nanoTime;
        this.lastLoadStartNanos = nanoTime.getAsLong() - REFRESH_AFTER.toNanos();
        this.loaded = new Loaded(new JWKSet(), lastLoadStartNanos);
    }

    /** Returns the keys without waiting. The instance stays the same until they are loaded again. */
    JWKSet current() {
        Loaded last = loaded;
        long now = nanoTime.getAsLong();
        if (now - last.nanos() >= REFRESH_AFTER.toNanos() && mayLoad(now)) {
            var _ = load();
        }
        return last.keys();
    }

    /**
     * Returns the matching keys, which are none if the issuer does not publish any. The stage fails with
     * AUTHENTICATION_UNAVAILABLE if that cannot be determined now.
     */
    CompletionStage<List<JWK>> select(JWKSelector selector) {
        boolean isUsable = nanoTime.getAsLong() - loaded.nanos() < OUTAGE_MAX.toNanos();
        if (isUsable && !selector.select(loaded.keys()).isEmpty()) {
            return CompletableFuture.completedFuture(selector.select(current()));
        }
        boolean isFresh;
        CompletionStage<Boolean> load;
        synchronized (this) {
            isFresh = !latestLoad.isDone() || mayLoad(nanoTime.getAsLong());
            load = load();
        }
        return load.thenApply(succeeded -> {
            if (!succeeded) {
                throw unavailable("the keys of the token issuer cannot be loaded; see the broker's log");
            }
            List<JWK> keys = selector.select(loaded.keys());
            if (keys.isEmpty() && !isFresh) {
                // The issuer may have added the key since the last load.
                throw unavailable("the token's signing key is unknown, and the issuer's keys are loaded at most every "
                        + LOAD_INTERVAL_MIN.toSeconds() + " s");
            }
            return keys;
        });
    }

    private boolean mayLoad(long nowNanos) {
        return nowNanos - lastLoadStartNanos >= LOAD_INTERVAL_MIN.toNanos();
    }

    /** Starts a load if the rate limit allows it, and returns the latest one. */
    private synchronized CompletionStage<Boolean> load() {
        long now = nanoTime.getAsLong();
        if (latestLoad.isDone() && mayLoad(now)) {
            lastLoadStartNanos = now;
            latestLoad = CompletableFuture.supplyAsync(this::read, executor);
        }
        return latestLoad;
    }

    private boolean read() {
        try {
            loaded = new Loaded(reader.call(), nanoTime.getAsLong());
            return true;
        } catch (Exception e) {
            LOG.warn(
                    "Cannot load the token issuer's keys from millrace.security.oauth.jwks-url: {}",
                    ClientText.escape(e.toString(), PROBLEM_LENGTH_MAX));
            return false;
        }
    }

    private static ApiException unavailable(String problem) {
        return new SecurityError.AuthenticationUnavailable(problem).asException();
    }
}
