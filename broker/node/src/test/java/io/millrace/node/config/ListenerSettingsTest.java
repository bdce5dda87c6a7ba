package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.security.ListenerSecurity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ListenerSettingsTest {
    @Test
    void listenersComeFromTheFileTheEnvironmentAndOptions(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(
                directory.resolve("a.conf"), "millrace.listeners.in-docker { host = \"0.0.0.0\", port = 7000 }");
        BrokerSettings settings = SettingsLoader.load(
                Optional.of(file),
                Map.of(
                        "MILLRACE_LISTENERS_IN_DOCKER_ADVERTISED_HOST",
                        "broker",
                        "MILLRACE_LISTENERS_HOST_PORT",
                        "7001"),
                Map.of("millrace.listeners.host.advertised-port", "8001"));

        assertThat(settings.clientListener().named())
                .containsExactly(
                        new NamedListener(
                                "host",
                                new HostPort("127.0.0.1", 7001),
                                new HostPort("127.0.0.1", 8001),
                                ListenerSecurity.PLAINTEXT),
                        new NamedListener(
                                "in-docker",
                                new HostPort("0.0.0.0", 7000),
                                new HostPort("broker", 7000),
                                ListenerSecurity.PLAINTEXT));
        assertThatThrownBy(() -> ExposureCheck.check(settings)).hasMessageContaining("listeners.in-docker.host");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a.port = 9092                                       | millrace.client.port already uses
            a.port = 70, b.port = 70                            | millrace.listeners.a.port already uses
            a.host = localhost                                  | a.port is required
            a { port = 70, host = "0.0.0.0" }                   | set millrace.listeners.a.advertised-host
            a { port = 70, security-protocol = SASL_PLAINTEXT } | requires millrace.security.enabled
            a { port = 70, security-protocol = TLS }            | must be one of
            default.port = 70                                   | choose another name
            a.prot = 70                                         | NAME has the settings
            "A.b".port = 70                                     | starts with a letter
            a = 70                                              | NAME has the settings
            """)
    void errorsSayWhatToDo(String listeners, String problem, @TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("a.conf"), "millrace.listeners { " + listeners + " }");

        assertThatThrownBy(() -> SettingsLoader.load(Optional.of(file), Map.of(), Map.of()))
                .isInstanceOf(InvalidSettingsException.class)
                .hasMessageContaining(problem);
    }
}
