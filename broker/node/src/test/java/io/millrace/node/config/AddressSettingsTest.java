package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.typesafe.config.Config;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests for host and port settings. */
@Tag("slow")
class AddressSettingsTest {
    private static final List<String> HOST_SETTINGS = List.of(
            "cluster.host",
            "cluster.bind-host",
            "cluster.seeds-dns",
            "client.host",
            "client.advertised-host",
            "http.host",
            "http.advertised-host");

    @ParameterizedTest
    @ValueSource(
            strings = {
                "my_broker",
                "a_b.example.org",
                "a b",
                "-a",
                "a..b",
                "a.1b",
                "bücher",
                "a/b",
                "me@a",
                "a:1:2",
                "[a]",
                "[::1",
                "fe80::1%eth0",
                "300.1.1.1"
            })
    void invalidHostIsRejectedInEverySetting(String host) {
        HOST_SETTINGS.forEach(key -> assertRejected(key, host));
        assertRejected("cluster.seeds", host + ":9192");
        assertRejected("cluster.seeds-dns", host + ":9192");
    }

    @ParameterizedTest
    @ValueSource(strings = {"localhost", "3f2a9c", "Broker-0.millrace.svc.", "10.0.0.1"})
    void namesAndIpv4AddressesAreAccepted(String host) {
        HOST_SETTINGS.forEach(key -> load(key, host));
        assertThat(load("cluster.seeds", host + ":1").cluster().seeds()).containsExactly(new HostPort(host, 1));
    }

    @ParameterizedTest
    @ValueSource(strings = {"::1", "[::1]"})
    void ipv6AddressGetsExactlyOnePairOfBrackets(String host) {
        BrokerSettings settings =
                load("cluster.host", host, "client.host", host, "http.host", host, "cluster.seeds", "[::1]:9192");

        assertThat(settings.clientListener().advertised()).hasToString("[::1]:9092");
        Config akka = settings.akka().getConfig("akka");
        assertThat(akka.getString("remote.artery.canonical.hostname")).isEqualTo("[::1]");
        assertThat(akka.getString("management.http.hostname")).isEqualTo("[::1]");
        assertThat(settings.cluster().seeds()).containsExactly(new HostPort("::1", 9192));
    }

    @Test
    void ipv6SeedWithoutBracketsAndWildcardHostAreRejected() {
        assertRejected("cluster.seeds", "fd00::1:9192");
        assertRejected("client.host", "0:0:0:0:0:0:0:0");
    }

    @Test
    void advertisedPortDoesNotChangeBoundPort() {
        BrokerSettings settings = load("client.advertised-port", "19092", "http.advertised-port", "19192");

        assertThat(settings.clientListener().address().port()).isEqualTo(9092);
        assertThat(settings.clientListener().advertised().port()).isEqualTo(19092);
        assertThat(settings.akka().getInt("akka.management.http.bind-port")).isEqualTo(9192);
        assertThat(settings.akka().getInt("akka.management.http.port")).isEqualTo(19192);
    }

    @Test
    void replicationPortIsFixed() {
        assertThat(load().cluster().replicationBind()).hasToString("127.0.0.1:2651");
        assertRejected("cluster.replication-port", "0");
    }

    @Test
    void portMayBeSharedOnlyBetweenDifferentHosts() {
        assertThat(load("http.host", "127.0.0.2", "http.port", "2651").listenAddresses())
                .hasSize(4);
        assertThatExceptionOfType(InvalidSettingsException.class)
                .isThrownBy(() -> load("cluster.bind-host", "0.0.0.0", "http.port", "2651"))
                .withMessageContaining("millrace.http.port is 2651, which millrace.cluster.replication-port");
    }

    @Test
    void portLimitsAreRead() {
        BrokerSettings settings = load(
                "client.max-connections", "7",
                "client.max-connections-per-address", "3",
                "client.idle-timeout", "5 s",
                "client.receive-timeout", "2 s",
                "client.receive-memory", "8 MiB",
                "cluster.receive-timeout", "3 s",
                "cluster.receive-memory", "16 MiB");

        assertThat(settings.clientListener().limits())
                .isEqualTo(new BrokerSettings.PortLimits(7, 3, Duration.ofSeconds(5), Duration.ofSeconds(2), 8 << 20));
        assertThat(settings.cluster().receiveTimeout()).hasSeconds(3);
        assertThat(settings.cluster().receiveBytesMax()).isEqualTo(16 << 20);
    }

    @Test
    void portLimitsThatWouldRejectEveryClientOrALargeFrameAreRejected() {
        assertRejected("client.max-connections", "0");
        assertRejected("client.max-connections-per-address", "0");
        assertRejected("client.idle-timeout", "0");
        assertRejected("client.receive-timeout", "0");
        assertRejected("client.receive-memory", "1 MiB");
        assertRejected("cluster.receive-timeout", "0");
        assertRejected("cluster.receive-memory", "3 MiB");
    }

    @Test
    void allowedHostsAreNormalizedAndHaveNoPort() {
        assertThat(load().http().allowedHosts()).isEmpty();
        assertThat(load("http.allowed-hosts", "Queue.Example.org,[fd00::1],lb")
                        .http()
                        .allowedHosts())
                .containsExactly("queue.example.org", "fd00::1", "lb");
        assertRejected("http.allowed-hosts", "lb:9192");
    }

    private static void assertRejected(String key, String value) {
        assertThatExceptionOfType(InvalidSettingsException.class)
                .as("%s = %s", key, value)
                .isThrownBy(() -> load(key, value))
                .satisfies(thrown -> assertThat(thrown.problems().get(0)).startsWith("millrace." + key + " "));
    }

    private static BrokerSettings load(String... keysAndValues) {
        Map<String, String> overrides = new HashMap<>();
        for (int i = 0; i < keysAndValues.length; i += 2) {
            overrides.put("millrace." + keysAndValues[i], keysAndValues[i + 1]);
        }
        return SettingsLoader.load(Optional.empty(), Map.of(), overrides);
    }
}
