package io.millrace.node.security.authentication;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.crypto.factories.DefaultJWSVerifierFactory;
import com.nimbusds.jose.jwk.AsymmetricJWK;
import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.JWKMatcher;
import com.nimbusds.jose.jwk.JWKSelector;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.node.config.SecuritySettings;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.text.ParseException;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * The check of OAuth 2 bearer tokens, which must be signed JSON Web Tokens (RFC 7519, RFC 8725). Keys come only from
 * the configured key set, never from a token's header. Errors repeat no part of a token. Thread-safe.
 */
final class TokenVerifier {
    static final String MECHANISM = "token";

    /** Asymmetric only: with HMAC, the issuer's public key would be enough to sign a token. */
    private static final Set<JWSAlgorithm> ALGORITHMS = Set.of(
            JWSAlgorithm.RS256,
            JWSAlgorithm.RS384,
            JWSAlgorithm.RS512,
            JWSAlgorithm.PS256,
            JWSAlgorithm.PS384,
            JWSAlgorithm.PS512,
            JWSAlgorithm.ES256,
            JWSAlgorithm.ES384,
            JWSAlgorithm.ES512);

    private static final int RSA_BITS_MIN = 2_048;

    private final SecuritySettings.OAuth settings;
    private final JwksCache keys;
    private final Executor executor;
    private final LongSupplier wallClockMillis;
    private final AttemptQueue attempts;
    private final SessionCache cache = new SessionCache();

    /** Creates a verifier. The executor parses tokens and checks their signatures. */
    TokenVerifier(SecuritySettings.OAuth settings, JwksCache keys, Executor executor, LongSupplier wallClockMillis) {
        this.settings = settings;
        this.keys = keys;
        this.executor = executor;
        this.wallClockMillis = wallClockMillis;
        this.attempts = new AttemptQueue(executor);
    }

    /**
     * Checks a token.
     *
     * @throws ApiException AUTHENTICATION_UNAVAILABLE if too many attempts are waiting
     */
    CompletionStage<Session> verify(String token, InetAddress client) {
        String key = cache.keyOf(client, token);
        Optional<Session> cached = cache.get(key);
        return cached.isPresent()
                ? CompletableFuture.completedFuture(cached.get())
                : attempts.submit(client, key, () -> check(token).thenApply(session -> cache.put(key, session)));
    }

    /** Checks the claims first, so that a token for another service never causes a download of keys. */
    private CompletionStage<Session> check(String token) {
        SignedJWT jwt;
        JWTClaimsSet claims;
        try {
            jwt = SignedJWT.parse(token);
            claims = jwt.getJWTClaimsSet();
        } catch (ParseException | RuntimeException e) {
            throw invalid("is not a signed JSON Web Token");
        }
        if (!ALGORITHMS.contains(jwt.getHeader().getAlgorithm())) {
            throw invalid("must be signed with RSA or ECDSA");
        }
        long expiryMillis = checkClaims(claims);
        Principal principal = principalOf(claims);
        return keys.select(new JWKSelector(JWKMatcher.forJWSHeader(jwt.getHeader())))
                .thenApplyAsync(
                        candidates -> new TokenSession(principal, expiryMillis, signingKey(jwt, candidates)), executor);
    }

    /** Returns the time from which the token is no longer accepted. */
    private long checkClaims(JWTClaimsSet claims) {
        if (!settings.issuer().equals(claims.getIssuer())) {
            throw invalid("has the wrong issuer; its iss claim must equal millrace.security.oauth.issuer");
        }
        checkAudience(claims);
        Instant now = Instant.ofEpochMilli(wallClockMillis.getAsLong());
        Date notBefore = claims.getNotBeforeTime();
        if (notBefore != null && notBefore.toInstant().isAfter(now.plus(settings.clockSkew()))) {
            throw invalid("is not valid before " + notBefore.toInstant());
        }
        Date expiry = claims.getExpirationTime();
        if (expiry == null) {
            throw invalid("has no exp claim");
        }
        if (!expiry.toInstant().isAfter(now.minus(settings.clockSkew()))) {
            throw invalid("expired at " + expiry.toInstant());
        }
        return expiry.toInstant().toEpochMilli() + settings.clockSkew().toMillis();
    }

    /** A token with an aud claim is valid only for those services, whatever its other claims say (RFC 7519, 4.1.3). */
    private void checkAudience(JWTClaimsSet claims) {
        String name = claims.getAudience().isEmpty() ? settings.audienceClaim() : "aud";
        List<?> audiences = switch (claims.getClaim(name)) {
            case String scopes when name.equals("scope") -> List.of(scopes.split(" ", -1));
            case String single -> List.of(single);
            case List<?> several -> several;
            case null, default -> List.of();
        };
        if (!audiences.contains(settings.audience())) {
            throw invalid("has the wrong audience; its " + name + " claim must include millrace.security.oauth.audience"
                    + (claims.getClaim(name) == null
                            ? ". For a token without that claim, set millrace.security.oauth.audience-claim"
                            : ""));
        }
    }

    private Principal principalOf(JWTClaimsSet claims) {
        if (claims.getClaim(settings.principalClaim()) instanceof String name && UserNames.isValid(name)) {
            return Principal.user(name);
        }
        throw invalid("has no valid user name in the claim that millrace.security.oauth.principal-claim names");
    }

    private static JWK signingKey(SignedJWT jwt, List<JWK> candidates) {
        return candidates.stream()
                .filter(key -> isSignedWith(jwt, key))
                .findFirst()
                .orElseThrow(() -> invalid("is not signed with a key of the issuer"));
    }

    private static boolean isSignedWith(SignedJWT jwt, JWK key) {
        try {
            return key instanceof AsymmetricJWK asymmetric
                    && !(key instanceof RSAKey && key.size() < RSA_BITS_MIN)
                    && jwt.verify(new DefaultJWSVerifierFactory()
                            .createJWSVerifier(jwt.getHeader(), asymmetric.toPublicKey()));
        } catch (JOSEException e) {
            return false; // the key does not fit the algorithm
        }
    }

    private static ApiException invalid(String problem) {
        return new SecurityError.NotAuthenticated("the token " + problem).asException();
    }

    /** A session that is valid until the token expires or the issuer withdraws its key. */
    private final class TokenSession implements Session {
        private final Principal principal;
        private final long expiryMillis;
        private final JWK signingKey;
        private volatile WeakReference<JWKSet> validIn = new WeakReference<>(null);

        TokenSession(Principal principal, long expiryMillis, JWK signingKey) {
            this.principal = principal;
            this.expiryMillis = expiryMillis;
            this.signingKey = signingKey;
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
        public OptionalLong remainingMillis() {
            return OptionalLong.of(expiryMillis - wallClockMillis.getAsLong());
        }

        @Override
        public void checkValid() {
            if (wallClockMillis.getAsLong() >= expiryMillis) {
                throw new SecurityError.SessionExpired("the token has expired").asException();
            }
            JWKSet current = keys.current();
            if (!validIn.refersTo(current)) {
                if (!current.getKeys().contains(signingKey)) {
                    throw new SecurityError.SessionExpired("the issuer has withdrawn the token's signing key")
                            .asException();
                }
                validIn = new WeakReference<>(current);
            }
        }
    }
}
