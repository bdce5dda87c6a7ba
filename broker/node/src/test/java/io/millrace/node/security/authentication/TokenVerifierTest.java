package io.millrace.node.security.authentication;

import static io.millrace.node.security.authentication.PasswordVerifierTest.errorOf;
import static org.assertj.core.api.Assertions.assertThat;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.JWSSigner;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.crypto.MACSigner;
import com.nimbusds.jose.crypto.RSASSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jose.jwk.gen.RSAKeyGenerator;
import com.nimbusds.jose.util.Base64URL;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.PlainJWT;
import com.nimbusds.jwt.SignedJWT;
import io.millrace.errors.SecurityError;
import io.millrace.node.config.SecuritySettings;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TokenVerifierTest {
    private static final long START_SECONDS = 1_800_000_000;
    private static final long LIFETIME_SECONDS = Duration.ofDays(2).toSeconds();

    private final ECKey key = newKey("first");
    private List<JWK> published = List.of(key);
    private boolean issuerDown;
    private int loads;
    private Duration elapsed = Duration.ZERO;
    private TokenVerifier verifier = newVerifier("aud");

    TokenVerifierTest() throws JOSEException {}

    @Test
    void sessionLastsUntilTheExpiryPlusTheClockSkew() throws JOSEException {
        String token = sign(claims(), key);
        Session session = verify(token).join();
        assertThat(session.principal()).isEqualTo(Principal.user("alice"));
        assertThat(verify(token).join()).isSameAs(session);

        elapsed = Duration.ofSeconds(LIFETIME_SECONDS + 29);
        assertThat(session.isValid()).isTrue();
        elapsed = elapsed.plusSeconds(1);
        assertThat(session.isValid()).isFalse();
        assertRejected(token, "expired at");
    }

    @Test
    void invalidClaimsAreRejectedWithoutLoadingKeys() throws JOSEException {
        assertRejected(sign(claims().issuer("other"), key), "wrong issuer");
        assertRejected(sign(claims().issuer(null), key), "wrong issuer");
        assertRejected(sign(claims().audience("other"), key), "wrong audience");
        assertRejected(sign(claims().claim("aud", null), key), "wrong audience");
        assertRejected(sign(claims().claim("exp", null), key), "no exp claim");
        assertRejected(sign(claims().claim("exp", START_SECONDS - 30), key), "expired at");
        assertRejected(sign(claims().claim("nbf", START_SECONDS + 31), key), "not valid before");
        for (String name : new String[] {null, "", "*", "ANONYMOUS", "a\nb", "x".repeat(257)}) {
            assertRejected(sign(claims().subject(name), key), "no valid user name");
        }
        assertThat(loads).isZero();
    }

    /** An access token of Amazon Cognito has these claims, and no aud unless it is bound to a resource. */
    @ParameterizedTest
    @CsvSource({"client_id, millrace, millrace other", "scope, openid millrace, openid millrace2"})
    void tokenWithoutAudIsAcceptedOnlyForThisApplication(String claim, String own, String other) throws JOSEException {
        String token = sign(claims().claim("aud", null).claim(claim, own), key);
        assertRejected(token, "set millrace.security.oauth.audience-claim");

        verifier = newVerifier(claim);

        assertThat(verify(token).join().principal()).isEqualTo(Principal.user("alice"));
        assertRejected(sign(claims().claim("aud", null).claim(claim, other), key), "its " + claim + " claim");
        assertRejected(sign(claims().claim("aud", null), key), "its " + claim + " claim");
        assertRejected(sign(claims().audience("billing").claim(claim, own), key), "its aud claim");
    }

    @Test
    void scopeMayBeAnArray() throws JOSEException {
        verifier = newVerifier("scope");

        assertThat(verify(sign(claims().claim("aud", null).claim("scope", List.of("openid", "millrace")), key)))
                .isCompleted();
        assertRejected(sign(claims().claim("aud", null).claim("scope", List.of("openid", 1)), key), "its scope claim");
    }

    @Test
    void tokenCannotNameABroker() throws JOSEException {
        Session session = verify(sign(claims().subject("Broker:1"), key)).join();

        assertThat(session.principal().type()).isEqualTo(Principal.USER);
    }

    @Test
    void unsignedForgedAndMalformedTokensAreRejected() throws JOSEException {
        RSAKey rsa = new RSAKeyGenerator(2_048).keyID("rsa").generate();
        published = List.of(key, rsa);
        assertThat(verify(sign(claims(), JWSAlgorithm.RS256, "rsa", new RSASSASigner(rsa))))
                .isCompleted();

        MACSigner publicKeyAsSecret = new MACSigner(rsa.toPublicKey().getEncoded());
        assertRejected(sign(claims(), JWSAlgorithm.HS256, "rsa", publicKeyAsSecret), "RSA or ECDSA");
        assertRejected(new PlainJWT(claims().build()).serialize(), "not a signed");
        assertRejected(sign(claims(), newKey("first")), "not signed with a key of the issuer");
        String valid = sign(claims(), key);
        String unsigned = valid.substring(0, valid.lastIndexOf('.') + 1);
        assertRejected(unsigned, "not a signed");
        assertRejected(unsigned + Base64URL.encode(new byte[64]), "not signed with a key"); // CVE-2022-21449
        assertRejected(Base64URL.encode("{\"a\":" + "[".repeat(10_000)) + ".e30.AA", "not a signed");
        assertRejected("", "not a signed");
    }

    @Test
    void unknownKeyReloadsAtALimitedRate() throws JOSEException {
        assertThat(verify(sign(claims(), key))).isCompleted();
        ECKey rotated = newKey("second");
        published = List.of(key, rotated);

        assertThat(errorOf(verify(sign(claims(), rotated))))
                .isInstanceOf(SecurityError.AuthenticationUnavailable.class);
        assertThat(loads).isEqualTo(1);
        elapsed = JwksCache.LOAD_INTERVAL_MIN;
        assertThat(verify(sign(claims(), rotated))).isCompleted();
        elapsed = elapsed.multipliedBy(2);
        assertRejected(sign(claims(), newKey("foreign")), "not signed with a key of the issuer");
        assertThat(loads).isEqualTo(3);
    }

    @Test
    void keysOutlastAnOutageButNotTheirWithdrawal() throws JOSEException {
        Session session = verify(sign(claims(), key)).join();
        issuerDown = true;
        elapsed = Duration.ofHours(1);
        assertThat(verify(sign(claims().subject("bob"), key))).isCompleted();
        elapsed = JwksCache.OUTAGE_MAX;
        assertThat(errorOf(verify(sign(claims().subject("carol"), key))))
                .isInstanceOf(SecurityError.AuthenticationUnavailable.class);
        assertThat(session.isValid()).isTrue();

        issuerDown = false;
        published = List.of();
        elapsed = elapsed.plus(JwksCache.LOAD_INTERVAL_MIN);
        assertThat(session.isValid()).as("starts the reload without waiting").isTrue();
        assertThat(session.isValid()).isFalse();
    }

    private TokenVerifier newVerifier(String audienceClaim) {
        return new TokenVerifier(
                new SecuritySettings.OAuth(
                        URI.create("file:/unused"), "issuer", "millrace", audienceClaim, "sub", Duration.ofSeconds(30)),
                new JwksCache(this::load, Runnable::run, () -> elapsed.toNanos()),
                Runnable::run,
                () -> elapsed.plusSeconds(START_SECONDS).toMillis());
    }

    private JWKSet load() throws IOException {
        loads++;
        if (issuerDown) {
            throw new IOException("the issuer is down");
        }
        return new JWKSet(published).toPublicJWKSet();
    }

    private void assertRejected(String token, String problem) {
        assertThat(errorOf(verify(token)))
                .isInstanceOfSatisfying(
                        SecurityError.NotAuthenticated.class,
                        error -> assertThat(error.problem()).contains(problem));
    }

    private CompletableFuture<Session> verify(String token) {
        return verifier.verify(token, InetAddress.getLoopbackAddress()).toCompletableFuture();
    }

    private static JWTClaimsSet.Builder claims() {
        return new JWTClaimsSet.Builder()
                .issuer("issuer")
                .audience(List.of("billing", "millrace"))
                .subject("alice")
                .claim("exp", START_SECONDS + LIFETIME_SECONDS);
    }

    private static ECKey newKey(String id) throws JOSEException {
        return new ECKeyGenerator(Curve.P_256).keyID(id).generate();
    }

    private static String sign(JWTClaimsSet.Builder claims, ECKey key) throws JOSEException {
        return sign(claims, JWSAlgorithm.ES256, key.getKeyID(), new ECDSASigner(key));
    }

    private static String sign(JWTClaimsSet.Builder claims, JWSAlgorithm algorithm, String keyId, JWSSigner signer)
            throws JOSEException {
        SignedJWT jwt =
                new SignedJWT(new JWSHeader.Builder(algorithm).keyID(keyId).build(), claims.build());
        jwt.sign(signer);
        return jwt.serialize();
    }
}
