package io.millrace.node.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.Endpoint;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SettingsLoader;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.KnownMembers;
import io.millrace.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EarlyProbesTest {
    private static final String HOST = "127.0.0.1";

    private final Path path;
    private final int port = Ports.reserveOne();

    EarlyProbesTest(@TempDir Path path) {
        this.path = path;
    }

    @Test
    void startupCountsTowardsTheDelayIfNoProbeArrives() throws IOException {
        assertThat(countedTime("")).isPositive();
        assertThat(countedTime("", "GET /ready")).isPositive();
    }

    @Test
    void connectionThatMayBeAProbeRestartsTheDelay() throws IOException {
        assertThat(countedTime("", "GET /ready", "POST /bootstrap")).isZero();
        assertThat(countedTime("", "\026")).as("a TLS handshake").isZero();
        assertThat(countedTime("", "")).as("no bytes yet").isZero();
    }

    @Test
    void brokerWithSeedsWaitsForTheWholeDelay() throws IOException {
        assertThat(countedTime(HOST + ":" + port)).isZero();
    }

    @Test
    void startingMemberProbesItsPeers() throws IOException {
        BrokerSettings settings = settings("");
        try (ServerSocket peer = listen(0);
                DataDirectory directory = DataDirectory.open(settings);
                EarlyProbes probes = new EarlyProbes()) {
            directory.bind(new ClusterRecord(
                    SampleStatuses.cluster("ours", 0, Set.of(1)).identity(),
                    new KnownMembers(0, Set.of(1), Set.of(1), Map.of(2, new Endpoint(HOST, peer.getLocalPort())))));
            probes.start(settings, directory, Optional.empty());

            peer.setSoTimeout(30_000);
            try (Socket probe = peer.accept()) {
                byte[] expected = "POST /bootstrap/v1/status".getBytes(US_ASCII);
                assertThat(probe.getInputStream().readNBytes(expected.length)).isEqualTo(expected);
            }
        }
    }

    private Duration countedTime(String seeds, String... requests) throws IOException {
        BrokerSettings settings = settings(seeds);
        try (DataDirectory directory = DataDirectory.open(settings);
                EarlyProbes probes = new EarlyProbes()) {
            probes.start(settings, directory, Optional.empty());
            for (String request : requests) {
                try (Socket client = new Socket(InetAddress.getLoopbackAddress(), port)) {
                    client.setSoLinger(true, 30); // Closing waits until the bytes have arrived.
                    client.getOutputStream().write(request.getBytes(US_ASCII));
                }
            }
            Duration counted = probes.releasePort();
            listen(port).close();
            return counted;
        }
    }

    private BrokerSettings settings(String seeds) {
        return SettingsLoader.load(
                Optional.empty(),
                Map.of(),
                Map.of(
                        "millrace.data-dir",
                        path.toString(),
                        "millrace.http.port",
                        Integer.toString(port),
                        "millrace.cluster.seeds",
                        seeds));
    }

    private static ServerSocket listen(int port) throws IOException {
        return new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
    }
}
