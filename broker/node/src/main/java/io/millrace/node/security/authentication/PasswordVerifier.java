package io.millrace.node.security.authentication;

import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.metadata.User;
import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The check of passwords against the SCRAM credentials in the metadata.
 *
 * <p>A wrong password and an unknown user cost the same work, and fail with the same error at the same time after the
 * check has started. Until then, the address cannot start another check. Cached credentials do not wait. Thread-safe.
 */
final class PasswordVerifier {
    static final String MECHANISM = "password";
    static final Duration FAILURE_DELAY = Duration.ofMillis(500);

    private final Supplier<SecurityMetadata> metadata;
    private final Executor executor;
    private final Supplier<CompletionStage<?>> failureDelay;
    private final AttemptQueue attempts;
    private final SessionCache cache = new SessionCache();

    /** Checked in place of the credential of an unknown user. */
    private final ScramCredential decoy = ScramCredential.create(
            ScramMechanism.SCRAM_SHA_256, UUID.randomUUID().toString());

    /**
     * Creates a verifier.
     *
     * @param executor computes the hashes
     * @param failureDelay returns a stage that completes after {@link #FAILURE_DELAY}
     */
    PasswordVerifier(
            Supplier<SecurityMetadata> metadata, Executor executor, Supplier<CompletionStage<?>> failureDelay) {
        this.metadata = metadata;
        this.executor = executor;
        this.failureDelay = failureDelay;
        this.attempts = new AttemptQueue(executor);
    }

    /** Checks a password. The user name must not contain a colon. */
    CompletionStage<Session> verify(String user, String password, InetAddress client) {
        String key = cache.keyOf(client, user + ":" + password);
        Optional<Session> cached = cache.get(key);
        if (cached.isPresent()) {
            return CompletableFuture.completedFuture(cached.get());
        }
        return submit(client, key, () -> check(user, password, key));
    }

    /**
     * Returns the credential for a SCRAM exchange. An unknown user gets a decoy that no password matches. Like a real
     * salt, its salt is the same on all brokers and cannot be predicted.
     */
    ScramCredential credentialOrDecoy(String user, ScramMechanism mechanism) {
        SecurityMetadata security = metadata.get();
        ScramCredential absent = ScramCredential.decoy(mechanism, security.secret() + " " + user);
        return credentialOf(user, mechanism, security).orElse(absent);
    }

    /** Checks the proof of a SCRAM exchange. A failure is delayed like that of a password. */
    CompletionStage<Session> verifyProof(
            String user, ScramCredential credential, byte[] authMessage, byte[] proof, InetAddress client) {
        return submit(client, UUID.randomUUID().toString(), () -> {
            Function<SecurityMetadata, Optional<ScramCredential>> stored =
                    security -> credentialOf(user, credential.mechanism(), security);
            return credential.matchesProof(authMessage, proof)
                            && stored.apply(metadata.get()).equals(Optional.of(credential))
                    ? CompletableFuture.completedFuture(new PasswordSession(user, credential, stored))
                    : failureDelay.get().thenCompose(elapsed -> CompletableFuture.failedFuture(wrongPassword()));
        });
    }

    private CompletionStage<Session> submit(InetAddress client, String key, Supplier<CompletionStage<Session>> check) {
        try {
            return attempts.submit(client, key, check);
        } catch (ApiException queueFull) {
            // This error also shows that the password is not in the cache, so it must not be faster.
            return failureDelay.get().thenCompose(elapsed -> CompletableFuture.failedFuture(queueFull));
        }
    }

    private CompletionStage<Session> check(String user, String password, String key) {
        CompletionStage<?> delay = failureDelay.get();
        Optional<ScramCredential> checked = credentialOf(user, metadata.get());
        Optional<Session> session = match(user, password, checked, key);
        if (session.isPresent()) {
            return CompletableFuture.completedFuture(session.get());
        }
        return delay.thenApplyAsync(
                elapsed -> {
                    // The user may have been created or changed through another broker just before the attempt.
                    Optional<ScramCredential> current = credentialOf(user, metadata.get());
                    return (current.equals(checked) ? Optional.<Session>empty() : match(user, password, current, key))
                            .orElseThrow(PasswordVerifier::wrongPassword);
                },
                executor);
    }

    private Optional<Session> match(String user, String password, Optional<ScramCredential> stored, String key) {
        boolean matches = stored.orElse(decoy).matches(password);
        return stored.filter(credential -> matches)
                .map(credential -> cache.put(
                        key, new PasswordSession(user, credential, security -> credentialOf(user, security))));
    }

    private static Optional<ScramCredential> credentialOf(String user, SecurityMetadata security) {
        return security.user(user).flatMap(User::latestCredential);
    }

    private static Optional<ScramCredential> credentialOf(
            String user, ScramMechanism mechanism, SecurityMetadata security) {
        return security.user(user).map(found -> found.credentials().get(mechanism));
    }

    private static ApiException wrongPassword() {
        return new SecurityError.NotAuthenticated("the user name or password is wrong").asException();
    }

    /** A session that is valid while the user's stored credential is unchanged. */
    private final class PasswordSession implements Session {
        private final Principal principal;
        private final ScramCredential credential;
        private final Function<SecurityMetadata, Optional<ScramCredential>> stored;

        /** Weak, so that idle sessions do not retain old versions of the metadata. */
        private volatile WeakReference<SecurityMetadata> validIn = new WeakReference<>(null);

        PasswordSession(
                String user, ScramCredential credential, Function<SecurityMetadata, Optional<ScramCredential>> stored) {
            this.principal = Principal.user(user);
            this.stored = stored;
            this.credential = credential;
        }

        @Override
        public Principal principal() {
            return principal;
        }

        @Override
        public String mechanism() {
            return MECHANISM;
        }

        @Override
        public void checkValid() {
            SecurityMetadata current = metadata.get();
            if (!validIn.refersTo(current)) {
                if (!stored.apply(current).equals(Optional.of(credential))) {
                    throw new SecurityError.SessionExpired("the user was deleted or the password was changed")
                            .asException();
                }
                validIn = new WeakReference<>(current);
            }
        }
    }
}
