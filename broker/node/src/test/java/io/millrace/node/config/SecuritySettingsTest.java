package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.node.storage.DataDirectory;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SecuritySettingsTest {
    private static final Map<String, String> SECURE = Map.of(
            "security.enabled", "true",
            "security.tls.certificate", "cert.pem",
            "security.tls.key", "key.pem",
            "security.tls.ca", "ca.pem",
            "security.super-users", "User:ops");
    private static final String CREDENTIAL = ScramCredential.create(ScramMechanism.SCRAM_SHA_256, "a long password")
            .encode();

    private static BrokerSettings load(Map<String, String> base, String... keysAndValues) {
        Map<String, String> all = new HashMap<>();
        base.forEach((key, value) -> all.put("millrace." + key, value));
        for (int i = 0; i < keysAndValues.length; i += 2) {
            all.put("millrace." + keysAndValues[i], keysAndValues[i + 1]);
        }
        return SettingsLoader.load(Optional.empty(), Map.of(), all);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    tls.key        | ''                                         | tls.key is empty
                    tls.key        | -----BEGIN PRIVATE KEY-----hunter2         | contains PEM text
                    super-users    | ''                                         | has no super user
                    super-users    | User:*                                     | does not name one user
                    super-users    | Broker:1                                   | does not name one user
                    initial-users  | [{name = a, credentials = [hunter2]}]      | not a valid SCRAM credential
                    initial-users  | [{name = a, password = hunter2}]           | may have only the fields
                    initial-users  | [{name = a, credentials = hunter2}]        | must have the form
                    initial-users  | [{name = a, credentials = []}]             | at least one credential
                    initial-users  | [{name = a, hunter2 $}]                    | must be a list of objects
                    initial-users  | [hunter2]                                  | must be a list of objects
                    oauth.jwks-url | https://idp.example/keys                   | oauth.audience is empty
                    oauth.jwks-url | http://127.0.0.1.example/keys              | must be an https: URL
                    oauth.jwks-url | https://user:hunter2@idp.example/keys      | must be an https: URL
                    enabled        | false                                      | tls.ca is set, but has no effect
                    """)
    void invalidValueIsExplainedWithoutItsSecret(String key, String value, String expected) {
        assertThatThrownBy(() -> load(SECURE, "security." + key, value))
                .isInstanceOf(InvalidSettingsException.class)
                .hasMessageContaining(expected)
                .hasMessageNotContaining("hunter2");
    }

    @Test
    void initialUsersAreHiddenInTheEffectiveConfiguration() {
        String users = "[{name = admin, super-user = true, credentials = [\"" + CREDENTIAL + "\"]}]";
        BrokerSettings settings = load(SECURE, "security.super-users", "", "security.initial-users", users);

        assertThat(settings.security().initialUsers()).singleElement().hasToString("admin (super user)");
        assertThat(ConfiguredValue.allOf(settings.akka()).toString()).doesNotContain(CREDENTIAL);
    }

    @Test
    void tlsFilesAreRelativeToTheFileThatNamesThem(@TempDir Path directory) throws IOException {
        Path included = Files.createDirectory(directory.resolve("tls")).resolve("security.conf");
        Files.writeString(
                included,
                "millrace.security { enabled = on, super-users = [\"User:a\"], tls { certificate = c, key = k, ca = a } }");
        Path main = Files.writeString(directory.resolve("main.conf"), "include required(file(\"" + included + "\"))");

        BrokerSettings settings = SettingsLoader.load(Optional.of(main), Map.of(), Map.of());

        assertThat(settings.security().tls().orElseThrow().key()).isEqualTo(included.resolveSibling("k"));
    }

    @ParameterizedTest
    @CsvSource({"client.host,192.0.2.1", "http.host,2001:db8::1", "cluster.host,192.0.2.1", "cluster.bind-host,0.0.0.0"
    })
    void listeningBeyondLoopbackNeedsSecurityOrConsent(String key, String host) {
        assertThatThrownBy(() -> ExposureCheck.check(load(Map.of(), key, host)))
                .hasMessageContainingAll("millrace." + key + " is " + host, "millrace.security.allow-insecure");
        ExposureCheck.check(load(SECURE, key, host));
        ExposureCheck.check(load(Map.of(), key, host, "security.allow-insecure", "true"));
        ExposureCheck.check(load(Map.of(), key, "localhost"));
    }

    @Test
    void securedDataDirectoryIsNotOpenedWithoutSecurity(@TempDir Path directory) {
        String path = directory.toString();
        DataDirectory.open(load(Map.of(), "data-dir", path)).close();
        DataDirectory.open(load(SECURE, "data-dir", path)).close();
        DataDirectory.open(load(Map.of(), "data-dir", path, "security.allow-insecure", "true"))
                .close();

        assertThatThrownBy(() -> DataDirectory.open(load(Map.of(), "data-dir", path)))
                .isInstanceOf(InvalidSettingsException.class)
                .hasMessageContaining("belongs to a cluster with security");
    }
}
