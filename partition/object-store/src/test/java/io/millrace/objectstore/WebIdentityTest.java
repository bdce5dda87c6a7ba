package io.millrace.objectstore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the credentials of a pod on EKS. One server on loopback plays S3, STS and the node's metadata service. */
@Tag("slow")
class WebIdentityTest {
    private static final String ROLE = "arn:aws:iam::123456789012:role/broker";

    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final String endpoint = "http://127.0.0.1:" + server.getAddress().getPort();
    private final ObjectStore store = ObjectStores.openMarked("s3://bucket?endpoint=" + endpoint);
    private final Map<String, String> properties = new HashMap<>();
    private final Instant expiry = Instant.now().plus(Duration.ofHours(6));
    private final Path directory;

    /** The access key of each request to S3. */
    private final List<String> signers = new CopyOnWriteArrayList<>();

    private volatile boolean issuesCredentials;

    /** The SDK would remember AccessDenied for some seconds. */
    private volatile String stsError = "ExpiredTokenException";

    WebIdentityTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        set("aws.region", "eu-west-1");
        set("aws.endpointUrlSts", endpoint);
        set("aws.ec2MetadataServiceEndpoint", endpoint);
        set("aws.configFile", directory.resolve("none").toString());
        set("aws.sharedCredentialsFile", directory.resolve("none").toString());
        server.createContext("/bucket", exchange -> {
            String authorization = String.valueOf(exchange.getRequestHeaders().getFirst("Authorization"));
            signers.add(authorization.replaceFirst(".*Credential=(\\w+)/.*", "$1"));
            respond(exchange, 200, "");
        });
        server.createContext("/", this::assumeRole);
        server.createContext("/pod", exchange -> respond(exchange, issuesCredentials ? 200 : 400, json("ROLE")));
        server.createContext(
                "/latest",
                exchange -> respond(
                        exchange, 200, exchange.getRequestURI().getPath().endsWith("/node") ? json("NODE") : "node"));
        server.start();
    }

    @AfterEach
    void stop() throws IOException {
        store.close();
        server.stop(0);
        properties.keySet().forEach(System::clearProperty);
    }

    @Test
    void roleOfTheNodeNeverReplacesAWebIdentity() throws IOException {
        useWebIdentity();
        assertThatThrownBy(() -> store.delete("a")).hasMessageContaining("renew the token");
        issuesCredentials = true;

        store.delete("a");

        assertThat(signers).containsExactly("ROLE");
    }

    @Test
    void refusalOfStsIsReportedWithoutTheToken() throws IOException {
        useWebIdentity();
        stsError = "AccessDenied";

        assertThatThrownBy(() -> store.delete("a"))
                .hasMessageContainingAll("STS", ROLE, "HTTP 403 AccessDenied", "trust policy")
                .hasMessageNotContaining("hunter2")
                .hasNoCause();
    }

    @Test
    void accessKeysTakePrecedenceOverAWebIdentity() throws IOException {
        useWebIdentity();
        set("aws.accessKeyId", "KEY");
        set("aws.secretAccessKey", "secret");

        store.delete("a");

        assertThat(signers).containsExactly("KEY");
    }

    @Test
    void roleOfTheNodeNeverReplacesAPodIdentity() throws IOException {
        set("aws.containerCredentialsFullUri", endpoint + "/pod");
        assertThatThrownBy(() -> store.delete("a")).hasMessageContainingAll("HTTP 400", "Pod Identity");
        issuesCredentials = true;

        store.delete("a");

        assertThat(signers).containsExactly("ROLE");
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "missing"})
    void roleOfTheNodeNeverReplacesAProfile(String profile) throws IOException {
        useProfile(profile, "[default]\nrole_arn = " + ROLE + "\ncredential_source = Ec2InstanceMetadata\n");

        assertThatThrownBy(() -> store.delete("a"))
                .hasMessageContaining("profile '" + profile + "'")
                .hasMessageNotContaining("hunter2");
        assertThat(signers).isEmpty();
    }

    @Test
    void roleOfTheNodeNeverReplacesAnAccessKeyWithoutItsSecret() {
        set("aws.accessKeyId", "KEY");

        assertThatThrownBy(() -> store.delete("a")).hasMessageContaining("AWS_SECRET_ACCESS_KEY");
        assertThat(signers).isEmpty();
    }

    @Test
    void roleOfTheNodeIsUsedIfAProfileHasNoCredentials() throws IOException {
        useProfile("regional", "[profile regional]\nregion = eu-west-1\n");

        store.delete("a");

        assertThat(signers).containsExactly("NODE");
    }

    @Test
    void profileTakesPrecedenceOverAPodIdentity() throws IOException {
        useProfile("default", "[default]\naws_access_key_id = KEY\naws_secret_access_key = secret\n");
        set("aws.containerCredentialsFullUri", endpoint + "/pod");

        store.delete("a");

        assertThat(signers).containsExactly("KEY");
    }

    private void useProfile(String name, String config) throws IOException {
        set("aws.profile", name);
        set(
                "aws.configFile",
                Files.writeString(directory.resolve("config"), config).toString());
    }

    private void useWebIdentity() throws IOException {
        set("aws.roleArn", ROLE);
        set(
                "aws.webIdentityTokenFile",
                Files.writeString(directory.resolve("token"), "hunter2").toString());
    }

    private void set(String name, String value) {
        properties.put(name, value);
        System.setProperty(name, value);
    }

    private void assumeRole(HttpExchange exchange) throws IOException {
        if (issuesCredentials) {
            respond(exchange, 200, """
                <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>
                  <Credentials>
                    <AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
                    <SessionToken>token</SessionToken><Expiration>%s</Expiration>
                  </Credentials>
                  <AssumedRoleUser><Arn>arn:aws:sts::123456789012:assumed-role/broker/session</Arn></AssumedRoleUser>
                </AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
                """.formatted(expiry));
        } else {
            respond(exchange, 403, """
                <ErrorResponse><Error><Code>%s</Code><Message>hunter2</Message></Error></ErrorResponse>
                """.formatted(stsError));
        }
    }

    private String json(String accessKey) {
        return """
            {"AccessKeyId": "%s", "SecretAccessKey": "secret", "Token": "token", "Expiration": "%s"}
            """.formatted(accessKey, expiry);
    }

    private static void respond(HttpExchange exchange, int status, String body) throws IOException {
        try (exchange) {
            exchange.getRequestBody().readAllBytes();
            exchange.sendResponseHeaders(status, 0);
            exchange.getResponseBody().write(body.getBytes(UTF_8));
        }
    }
}
