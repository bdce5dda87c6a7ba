package io.millrace.node.security.authentication;

import io.millrace.controller.metadata.AccessKey;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.errors.ApiException;
import io.millrace.errors.ClusterError;
import io.millrace.errors.SecurityError;
import io.millrace.node.config.SecuritySettings;
import io.millrace.node.security.Session;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.protocol.Base64Text;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** The authenticator of a broker with security. It selects the mechanism and reports failures. Thread-safe. */
public final class ClusterAuthenticator implements Authenticator {
    private static final String NO_MECHANISM = Session.ANONYMOUS.mechanism();

    /** The mechanisms that failures are reported under. */
    public static final List<String> MECHANISMS = List.of(
            PasswordVerifier.MECHANISM,
            AccessKeySession.MECHANISM,
            CertificateSession.MECHANISM,
            TokenVerifier.MECHANISM,
            NO_MECHANISM);

    private static final Duration JWKS_TIMEOUT = Duration.ofSeconds(5);
    private static final long THREAD_IDLE_SECONDS = 10;

    /** The receiver of rejected attempts. It must be thread-safe and must not block. */
    @FunctionalInterface
    public interface FailureListener {
        /**
         * Reports a failure.
         *
         * @param claimedName the unescaped user name, or the empty string
         */
        void onFailure(String claimedName, String mechanism, InetSocketAddress client, String problem);
    }

    /**
     * The dependencies of the authenticator.
     *
     * @param requireMetadata throws BROKER_NOT_READY until the broker has loaded the metadata
     * @param certificates returns the principal of a TLS session's certificate
     */
    public record Sources(
            Supplier<SecurityMetadata> metadata,
            IntSupplier featureLevel,
            Runnable requireMetadata,
            Function<SSLSession, Optional<Principal>> certificates,
            Predicate<CertificateId> isRevoked,
            LongSupplier wallClockMillis,
            FailureListener failures) {}

    private record Basic(String user, String password) {
        @Override
        public String toString() {
            return user;
        }
    }

    private final SecuritySettings settings;
    private final Sources sources;
    private final PasswordVerifier passwords;
    private final Optional<TokenVerifier> tokens;
    private final Supplier<CompletionStage<?>> failureDelay;

    /** Creates an authenticator whose checks use at most a quarter of the processors, or one. */
    public ClusterAuthenticator(SecuritySettings settings, Sources sources) {
        this(
                settings,
                sources,
                newExecutor("authentication", Math.max(1, Runtime.getRuntime().availableProcessors() / 4)),
                () -> new CompletableFuture<>()
                        .completeOnTimeout(true, PasswordVerifier.FAILURE_DELAY.toMillis(), TimeUnit.MILLISECONDS));
    }

    ClusterAuthenticator(
            SecuritySettings settings, Sources sources, Executor executor, Supplier<CompletionStage<?>> failureDelay) {
        this.settings = settings;
        this.sources = sources;
        this.failureDelay = failureDelay;
        this.passwords = new PasswordVerifier(sources.metadata(), executor, failureDelay);
        this.tokens = settings.oauth()
                .map(oauth -> new TokenVerifier(
                        oauth,
                        new JwksCache(
                                new JwksReader(oauth.jwksUrl(), JWKS_TIMEOUT),
                                newExecutor("jwks", 1),
                                System::nanoTime),
                        executor,
                        sources.wallClockMillis()));
    }

    /** Idle threads end, so the executor needs no shutdown. {@link AttemptQueue} limits the queued tasks. */
    private static Executor newExecutor(String name, int threads) {
        ThreadPoolExecutor executor = new ThreadPoolExecutor(
                threads,
                threads,
                THREAD_IDLE_SECONDS,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                Thread.ofPlatform().name("millrace-" + name).daemon().factory());
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }

    @Override
    public CompletionStage<Session> authenticate(
            String authorization, Optional<SSLSession> tls, InetSocketAddress client) {
        if (authorization.isEmpty()) {
            return byCertificate(tls, client);
        }
        int space = authorization.indexOf(' ');
        String credentials = authorization.substring(space + 1).strip();
        return switch (authorization.substring(0, Math.max(0, space)).toLowerCase(Locale.ROOT)) {
            case "basic" -> byPassword(credentials, client);
            case "bearer" -> attempt("", TokenVerifier.MECHANISM, client, () -> verifyToken(credentials, client));
            default -> reject(NO_MECHANISM, client, "the authorization must start with Basic or Bearer");
        };
    }

    @Override
    public CompletionStage<Session> admitAnonymous(InetSocketAddress client) {
        return attempt("", NO_MECHANISM, client, () -> CompletableFuture.completedFuture(Session.PLAINTEXT_CLIENT));
    }

    @Override
    public CompletionStage<Session> refuse(String problem, InetSocketAddress client) {
        return reject(NO_MECHANISM, client, problem);
    }

    private CompletionStage<Session> byPassword(String credentials, InetSocketAddress client) {
        Optional<Basic> parsed = parseBasic(credentials);
        if (parsed.isEmpty()) {
            return reject(PasswordVerifier.MECHANISM, client, "Basic credentials must be USER:PASSWORD in Base64");
        }
        Basic basic = parsed.get();
        return attempt(basic.user(), PasswordVerifier.MECHANISM, client, () -> verifyPassword(basic, client));
    }

    private CompletionStage<Session> verifyPassword(Basic basic, InetSocketAddress client) {
        requireUsers();
        if (basic.user().length() > Principal.NAME_LENGTH_MAX
                || basic.password().length() > ScramCredential.PASSWORD_LENGTH_MAX) {
            throw invalid("the user name or password is too long");
        }
        return passwords.verify(basic.user(), basic.password(), client.getAddress());
    }

    @Override
    public CompletionStage<Session> authenticateSessionToken(String user, String password, InetSocketAddress client) {
        return attempt(user, PasswordVerifier.MECHANISM, client, () -> {
            requireUsers();
            if (sources.featureLevel().getAsInt() >= FeatureRange.RELEASE_5_LEVEL) {
                throw invalid("a password is not accepted as a session token, because other AWS clients in the process"
                        + " send that token to Amazon; change the password");
            } else if (user.contains(":")) {
                throw invalid("the access key id is malformed");
            }
            return verifyPassword(new Basic(user, password), client);
        });
    }

    @Override
    public CompletionStage<SignatureChallenge> startSignature(String accessKeyId, InetSocketAddress client) {
        Supplier<Optional<AccessKey>> lookUp =
                () -> Optional.ofNullable(sources.metadata().get().accessKeys().get(accessKeyId));
        return CompletableFuture.completedFuture(accessKeyId)
                .thenCompose(_ -> {
                    requireUsers();
                    // The key may have been created through another broker just before the request.
                    return lookUp.get().isPresent()
                            ? CompletableFuture.completedFuture(lookUp.get())
                            : failureDelay.get().thenApply(_ -> lookUp.get());
                })
                .thenApply(key -> challengeOf(
                        key.orElseThrow(() -> refusedKey("", "no access key has the id " + accessKeyId, client)),
                        client));
    }

    private SignatureChallenge challengeOf(AccessKey key, InetSocketAddress client) {
        return new SignatureChallenge() {
            @Override
            public Principal claimedPrincipal() {
                return Principal.user(key.user());
            }

            @Override
            public Session verify(Function<String, Optional<String>> check) {
                Optional<String> problem = check.apply(key.secret());
                if (problem.isPresent()) {
                    throw refusedKey(key.user(), problem.get(), client);
                }
                return new AccessKeySession(key, sources.metadata());
            }
        };
    }

    /** Reports a failure, and returns its error. */
    private ApiException refusedKey(String user, String problem, InetSocketAddress client) {
        sources.failures().onFailure(user, AccessKeySession.MECHANISM, client, problem);
        return invalid(problem);
    }

    private void requireUsers() {
        sources.requireMetadata().run();
        if (!sources.metadata().get().initialized() && !settings.initialUsers().isEmpty()) {
            throw new ClusterError.BrokerNotReady(List.of("the initial users have not been created")).asException();
        }
    }

    @Override
    public ScramChallenge startScram(ScramMechanism mechanism, String user, InetSocketAddress client) {
        requireUsers();
        ScramCredential credential = passwords.credentialOrDecoy(user, mechanism);
        return new ScramChallenge() {
            @Override
            public String salt() {
                return credential.salt();
            }

            @Override
            public int iterations() {
                return credential.iterations();
            }

            @Override
            public CompletionStage<Session> verify(byte[] authMessage, byte[] clientProof) {
                return attempt(
                        user,
                        PasswordVerifier.MECHANISM,
                        client,
                        () -> passwords.verifyProof(user, credential, authMessage, clientProof, client.getAddress()));
            }

            @Override
            public byte[] serverSignature(byte[] authMessage) {
                return credential.serverSignature(authMessage);
            }
        };
    }

    /** Parses credentials as in RFC 7617, with UTF-8. */
    private static Optional<Basic> parseBasic(String credentials) {
        try {
            String[] parts = new String(Base64Text.decode(credentials), StandardCharsets.UTF_8).split(":", 2);
            return parts.length == 2 ? Optional.of(new Basic(parts[0], parts[1])) : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private CompletionStage<Session> verifyToken(String token, InetSocketAddress client) {
        return tokens.orElseThrow(
                        () -> invalid("bearer tokens are not accepted; millrace.security.oauth.jwks-url is not set"))
                .verify(token, client.getAddress());
    }

    private CompletionStage<Session> byCertificate(Optional<SSLSession> tls, InetSocketAddress client) {
        Optional<X509Certificate> certificate = tls.flatMap(BrokerTls::certificateOf);
        if (certificate.isEmpty()) {
            return reject(NO_MECHANISM, client, "no credentials; send a password, a token or a client certificate");
        }
        Optional<Principal> principal =
                tls.flatMap(sources.certificates()).filter(named -> isBroker(named) || UserNames.isValid(named.name()));
        return attempt(principal.map(Principal::name).orElse(""), CertificateSession.MECHANISM, client, () -> {
            CertificateId id = CertificateId.of(certificate.get());
            if (sources.isRevoked().test(id)) {
                throw invalid("the client certificate " + id.serialNumber() + " is revoked");
            }
            Session session = new CertificateSession(
                    principal.orElseThrow(() -> invalid("the client certificate has no valid user name as its CN")),
                    id,
                    certificate.get().getNotAfter().toInstant().toEpochMilli(),
                    sources.wallClockMillis(),
                    () -> sources.isRevoked().test(id));
            session.checkValid();
            return CompletableFuture.completedFuture(session);
        });
    }

    private CompletionStage<Session> reject(String mechanism, InetSocketAddress client, String problem) {
        return attempt("", mechanism, client, () -> CompletableFuture.failedFuture(invalid(problem)));
    }

    /** Runs a check, which may throw or fail, and reports its failure. */
    private CompletionStage<Session> attempt(
            String claimedName, String mechanism, InetSocketAddress client, Supplier<CompletionStage<Session>> check) {
        return CompletableFuture.completedFuture(check)
                .thenCompose(Supplier::get)
                .thenApply(this::requireRights)
                .whenComplete((session, thrown) -> problemOf(thrown)
                        .ifPresent(problem -> sources.failures().onFailure(claimedName, mechanism, client, problem)));
    }

    /**
     * Refuses a session whose rights are not known yet. Brokers and configured super users need no metadata, so they
     * can bootstrap and inspect a cluster that has none.
     */
    private Session requireRights(Session session) {
        if (!isBroker(session.principal()) && !settings.superUsers().contains(session.principal())) {
            sources.requireMetadata().run();
        }
        return session;
    }

    private static Optional<String> problemOf(@Nullable Throwable thrown) {
        if (thrown != null && ApiException.unwrap(thrown) instanceof ApiException failure) {
            if (failure.error() instanceof SecurityError.NotAuthenticated error) {
                return Optional.of(error.problem());
            } else if (failure.error() instanceof SecurityError.SessionExpired error) {
                return Optional.of(error.problem());
            } else if (failure.error() instanceof SecurityError.AuthenticationUnavailable error) {
                return Optional.of(error.problem());
            }
        }
        return Optional.empty();
    }

    private static boolean isBroker(Principal principal) {
        return principal.type().equals(Principal.BROKER);
    }

    private static ApiException invalid(String problem) {
        return new SecurityError.NotAuthenticated(problem).asException();
    }
}
