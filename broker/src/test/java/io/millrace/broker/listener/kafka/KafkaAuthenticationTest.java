package io.millrace.broker.listener.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import io.millrace.broker.TestBroker;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.shaded.kafka.common.message.SaslAuthenticateRequestData;
import io.millrace.shaded.kafka.common.message.SaslAuthenticateResponseData;
import io.millrace.shaded.kafka.common.message.SaslHandshakeRequestData;
import io.millrace.shaded.kafka.common.message.SaslHandshakeResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.security.oauthbearer.internals.secured.BasicOAuthBearerToken;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** SASL and client certificates on a real broker, with Kafka's Java client and with single requests. */
@Tag("slow")
class KafkaAuthenticationTest {
    private static final String PASSWORD = "a:password,with=signs";

    private static Path directory;
    private static ECKey issuerKey;
    private static TestBroker broker;

    @BeforeAll
    static void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        issuerKey = new ECKeyGenerator(Curve.P_256).generate();
        Path keys = Files.writeString(directory.resolve("jwks.json"), new JWKSet(issuerKey).toString());
        broker = TestBroker.startSecure(
                directory,
                Map.of(
                        "millrace.security.oauth.jwks-url",
                        keys.toUri().toString(),
                        "millrace.security.audit-file",
                        directory.resolve("audit.log").toString(),
                        "millrace.security.oauth.issuer",
                        "issuer",
                        "millrace.security.oauth.audience",
                        "millrace"));
        createUser("alice");
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"})
    void javaClientAuthenticatesWithAPassword(String mechanism) throws Exception {
        assertThat(clusterId(withPassword(mechanism, "alice", PASSWORD))).isNotEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"alice", "unknown"})
    void wrongPasswordAndUnknownUserFailAlikeAfterADelay(String user) {
        long start = System.nanoTime();
        assertThatThrownBy(() -> clusterId(withPassword("SCRAM-SHA-512", user, "wrong")))
                .cause()
                .isInstanceOf(SaslAuthenticationException.class)
                .hasMessageContaining("the user name or password is wrong");
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(500));
    }

    @Test
    void javaClientAuthenticatesWithAToken() throws Exception {
        Properties properties = properties("SASL_SSL");
        properties.put("sasl.mechanism", "OAUTHBEARER");
        properties.put(
                "sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;");
        properties.put("sasl.login.callback.handler.class", TokenLogin.class);

        assertThat(clusterId(properties)).isNotEmpty();
    }

    /** The source of the Java client's token. Kafka's own handler needs a JWT library that is not a dependency. */
    public static final class TokenLogin implements AuthenticateCallbackHandler {
        @Override
        public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {}

        @Override
        public void handle(Callback[] callbacks) {
            for (Callback callback : callbacks) {
                if (callback instanceof OAuthBearerTokenCallback login) {
                    long now = System.currentTimeMillis();
                    login.token(
                            new BasicOAuthBearerToken(token("carol", 3_600), Set.of(), now + 3_600_000, "carol", now));
                }
            }
        }

        @Override
        public void close() {}
    }

    @Test
    void invalidTokenGetsTheErrorChallengeAndNoSecondAttempt() throws Exception {
        for (String next : List.of("\1", bearer("carol", 600))) {
            try (KafkaTestClient client = connect()) {
                var challenge = authenticate(client, "OAUTHBEARER", bearer("carol", -600));
                assertThat(challenge.errorCode()).isZero();
                assertThat(new String(challenge.authBytes(), UTF_8)).isEqualTo("{\"status\":\"invalid_token\"}");
                assertThat(evaluate(client, next).errorCode()).isEqualTo(Errors.SASL_AUTHENTICATION_FAILED.code());
                assertThat(client.isClosedByBroker()).isTrue();
            }
        }
    }

    @Test
    void extensionsAreAccepted() throws Exception {
        try (KafkaTestClient client = connect()) {
            String message = bearer("carol", 600).replace("\1\1", "\1traceId=7\1\1");
            assertThat(authenticate(client, "OAUTHBEARER", message).sessionLifetimeMs())
                    .isPositive();
        }
    }

    @Test
    void requestsAreCountedByApi() throws Exception {
        try (KafkaTestClient client = connect()) {
            authenticate(client, "PLAIN", "malformed");
        }
        assertThat(broker.http("/metrics").body())
                .contains("millrace_client_connections{protocol=\"kafka\"}")
                .containsPattern("millrace_kafka_request_seconds_count\\{api=\"SaslHandshake\"} [1-9]")
                .containsPattern("millrace_kafka_request_errors_total\\{api=\"SaslAuthenticate\"} [1-9]");
    }

    @Test
    void javaClientAuthenticatesWithACertificate() throws Exception {
        CertifiedKey key = broker.issueClient("dave");
        Pem.writePrivateKey(directory.resolve("dave.key"), key.key());
        Pem.writeCertificates(directory.resolve("dave.crt"), key.chain());
        Properties properties = properties("SSL");
        properties.put("ssl.keystore.type", "PEM");
        properties.put("ssl.keystore.key", Files.readString(directory.resolve("dave.key")));
        properties.put("ssl.keystore.certificate.chain", Files.readString(directory.resolve("dave.crt")));

        assertThat(clusterId(properties)).isNotEmpty();
    }

    @Test
    void clientWithoutCredentialsIsDisconnected() throws Exception {
        try (KafkaTestClient client = connect()) {
            client.send(new MetadataRequestData(), 12);
            assertThat(client.isClosedByBroker()).isTrue();
        }
    }

    @Test
    void challengeOfAnUnknownUserLooksLikeARealOne() throws Exception {
        assertThat(saltAndIterations("unknown"))
                .isEqualTo(saltAndIterations("unknown"))
                .isNotEqualTo(saltAndIterations("other"))
                .hasSameSizeAs(saltAndIterations("alice"));
    }

    @Test
    void scramRejectsTheNonceOfAnotherExchange() throws Exception {
        try (KafkaTestClient client = connect()) {
            authenticate(client, "SCRAM-SHA-256", "n,,n=alice,r=nonce");
            assertThat(evaluate(client, "c=biws,r=nonceOther,p=AAAA").errorMessage())
                    .contains("wrong nonce");
            assertThat(client.isClosedByBroker()).isTrue();
        }
    }

    @Test
    void userCannotActAsAnother() throws Exception {
        try (KafkaTestClient client = connect()) {
            assertThat(authenticate(client, "PLAIN", "admin\0alice\0" + PASSWORD)
                            .errorCode())
                    .isEqualTo(Errors.SASL_AUTHENTICATION_FAILED.code());
        }
    }

    @Test
    void deletingAUserEndsItsConnection() throws Exception {
        createUser("bob");
        try (KafkaTestClient client = connect()) {
            assertThat(authenticate(client, "PLAIN", "\0bob\0" + PASSWORD).sessionLifetimeMs())
                    .isZero();
            client.call(new MetadataRequestData(), 12, MetadataResponseData.class);

            SecurityServiceGrpc.newBlockingStub(broker.channel())
                    .deleteUser(DeleteUserRequest.newBuilder().setName("bob").build());
            client.send(new MetadataRequestData(), 12);
            assertThat(client.isClosedByBroker()).isTrue();
        }
    }

    @Test
    void reauthenticationRenewsTheTokenButCannotChangeThePrincipal() throws Exception {
        try (KafkaTestClient client = connect()) {
            assertThat(authenticate(client, "OAUTHBEARER", bearer("carol", 600)).sessionLifetimeMs())
                    .isBetween(1L, 630_000L);
            assertThat(authenticate(client, "OAUTHBEARER", bearer("carol", 7_200))
                            .sessionLifetimeMs())
                    .isGreaterThan(3_600_000);
            client.call(new MetadataRequestData(), 12, MetadataResponseData.class);

            assertThat(authenticate(client, "OAUTHBEARER", bearer("admin", 600)).errorMessage())
                    .contains("cannot change the principal");
            assertThat(client.isClosedByBroker()).isTrue();
        }
    }

    @Test
    void connectionAboveTheQuotaIsClosedWithoutASaslError() throws Exception {
        SecurityServiceGrpc.newBlockingStub(broker.channel())
                .alterQuota(AlterQuotaRequest.newBuilder()
                        .setPrincipal("User:erin")
                        .setConnections(1)
                        .build());
        try (KafkaTestClient first = connect();
                KafkaTestClient second = connect()) {
            for (int i = 0; i < 2; i++) { // re-authentication does not count as another connection
                assertThat(authenticate(first, "OAUTHBEARER", bearer("erin", 600))
                                .errorCode())
                        .isZero();
            }

            assertThatThrownBy(() -> authenticate(second, "OAUTHBEARER", bearer("erin", 600)))
                    .isInstanceOf(IOException.class)
                    .isNotInstanceOf(SocketTimeoutException.class);
            first.call(new MetadataRequestData(), 12, MetadataResponseData.class);
        }
    }

    @Test
    void failedLoginAndDenialAreAudited() throws Exception {
        try (KafkaTestClient failing = connect();
                KafkaTestClient denied = connect()) {
            authenticate(failing, "PLAIN", "\0intruder\0guess");
            authenticate(denied, "OAUTHBEARER", bearer("frank", 600));
            var topic = new MetadataRequestData.MetadataRequestTopic().setName("payroll");
            denied.call(new MetadataRequestData().setTopics(List.of(topic)), 12, MetadataResponseData.class);
        }

        Await.untilAsserted(() -> assertThat(Files.readAllLines(directory.resolve("audit.log")))
                .anySatisfy(line -> assertThat(line)
                        .contains("authentication", "intruder", "127.0.0.1")
                        .doesNotContain("guess"))
                .anySatisfy(line -> assertThat(line).contains("denied", "User:frank", "payroll", "127.0.0.1")));
    }

    private static String saltAndIterations(String user) throws IOException {
        try (KafkaTestClient client = connect()) {
            byte[] serverFirst = authenticate(client, "SCRAM-SHA-256", "n,,n=" + user + ",r=nonce")
                    .authBytes();
            return new String(serverFirst, UTF_8).split(",", 2)[1];
        }
    }

    private static KafkaTestClient connect() throws IOException {
        return new KafkaTestClient(
                broker.sslContext(Optional.empty()).getSocketFactory().createSocket("127.0.0.1", broker.clientPort()));
    }

    private static SaslAuthenticateResponseData authenticate(KafkaTestClient client, String mechanism, String message)
            throws IOException {
        var handshake = new SaslHandshakeRequestData().setMechanism(mechanism);
        assertThat(client.call(handshake, 1, SaslHandshakeResponseData.class).errorCode())
                .isZero();
        return evaluate(client, message);
    }

    private static SaslAuthenticateResponseData evaluate(KafkaTestClient client, String message) throws IOException {
        var request = new SaslAuthenticateRequestData().setAuthBytes(message.getBytes(UTF_8));
        return client.call(request, 2, SaslAuthenticateResponseData.class);
    }

    private static Properties properties(String protocol) {
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.put("security.protocol", protocol);
        properties.put("ssl.truststore.type", "PEM");
        properties.put(
                "ssl.truststore.location",
                broker.settings().security().tls().orElseThrow().ca().toString());
        return properties;
    }

    private static Properties withPassword(String mechanism, String user, String password) {
        String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        Properties properties = properties("SASL_SSL");
        properties.put("sasl.mechanism", mechanism);
        properties.put(
                "sasl.jaas.config",
                "org.apache.kafka.common.security.%s required username=\"%s\" password=\"%s\";"
                        .formatted(module, user, password));
        return properties;
    }

    private static String clusterId(Properties properties) throws Exception {
        try (Admin admin = Admin.create(properties)) {
            return admin.describeCluster().clusterId().get();
        }
    }

    private static void createUser(String name) {
        SecurityServiceGrpc.newBlockingStub(broker.channel())
                .createUser(CreateUserRequest.newBuilder()
                        .setName(name)
                        .setPassword(PASSWORD)
                        .build());
    }

    private static String bearer(String name, int seconds) {
        return "n,,\1auth=Bearer " + token(name, seconds) + "\1\1";
    }

    private static String token(String name, int seconds) {
        SignedJWT jwt = new SignedJWT(
                new JWSHeader(JWSAlgorithm.ES256),
                new JWTClaimsSet.Builder()
                        .issuer("issuer")
                        .audience("millrace")
                        .subject(name)
                        .claim("exp", Instant.now().getEpochSecond() + seconds)
                        .build());
        try {
            jwt.sign(new ECDSASigner(issuerKey));
        } catch (JOSEException e) {
            throw new AssertionError(e);
        }
        return jwt.serialize();
    }
}
