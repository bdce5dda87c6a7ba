package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.security.tls.TlsFixture;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.requests.health.Finding;
import io.millrace.requests.health.Problem;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.SocketFactory;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests TLS on the client and HTTP ports of a real broker. */
@Tag("slow")
@Timeout(120)
class TlsInBrokerTest {
    private static TestBroker broker;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.startSecure(
                directory,
                Map.of(
                        "millrace.partition.cache-size", "1 KiB",
                        "millrace.security.super-users", "User:ops",
                        "millrace.security.tls.reload-interval", "100 ms"));
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static SocketFactory sockets() throws IOException {
        return broker.sslContext(Optional.of(broker.issueClient("ops"))).getSocketFactory();
    }

    private static int clientPort() {
        return broker.settings().clientListener().address().port();
    }

    private static int httpPort() {
        return broker.settings().http().address().port();
    }

    private static void awaitMetric(String line) throws Exception {
        HttpClient client = broker.httpClient(Optional.of(broker.issueClient("ops")));
        HttpRequest scrape = HttpRequest.newBuilder(broker.httpUri("/metrics")).build();
        Await.until(
                "the metrics have " + line,
                () -> client.send(scrape, BodyHandlers.ofString()).body().contains(line));
    }

    @Test
    void batchesInSegmentFilesAreSentThroughTls() throws Exception {
        var created = AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName("old")
                        .setPartitions(1)
                        .setReplicationFactor(1)
                        .build());
        assertThat(created.getTopic().getPartitions(0).hasLeader()).isTrue();
        var messages = MessageServiceGrpc.newBlockingStub(broker.channel());
        int count = 8;
        for (int i = 0; i < count; i++) {
            var request =
                    SingleBrokerTestBase.batches("old", SingleBrokerTestBase.batch((i + "abcdef").repeat(13_000)));
            assertThat(messages.produce(request).getBaseOffset()).isEqualTo(i);
        }
        FetchRequest request = SingleBrokerTestBase.fetch("old", 0, 0)
                .setFormat(FetchRequest.Format.RECORD_BATCHES)
                .build();
        ByteString whole = messages.fetch(request).getRecordBatches();

        try (RawGrpcStream connection = RawGrpcStream.openAs(broker, "ops", "FetchStream")) {
            assertThat(connection.isAccepted()).isTrue();
            for (int id = 1; id <= count; id++) {
                connection.send(FetchStreamRequest.newBuilder()
                        .setCorrelationId(id)
                        .setRequest(request)
                        .build());
            }
            for (int id = 1; id <= count; id++) {
                byte[] frame = connection.receive();
                ByteString sent =
                        FetchStreamResponse.parseFrom(frame).getResponse().getRecordBatches();
                assertThat(sent.size()).as("several frames").isGreaterThan(300_000);
                assertThat(whole.startsWith(sent)).isTrue();
                assertThat(ByteString.copyFrom(frame).endsWith(sent))
                        .as("read from the file")
                        .isTrue();
            }
        }
    }

    @Test
    void reloadAffectsOnlyNewConnectionsAndIsMonitored() throws Exception {
        try (RawGrpcStream established = RawGrpcStream.openAs(broker, "ops", "FetchStream")) {
            assertThat(established.isAccepted()).isTrue();

            Files.writeString(broker.security().brokerCertificateFile(1), "broken");
            awaitMetric("millrace_tls_reload_failed 1");
            assertThat(broker.http("/api/v1/health").body()).contains("TLS_RELOAD_FAILED");

            CertifiedKey renewed = broker.security().renewBroker(1, List.of("127.0.0.1"), Duration.ofDays(2));
            awaitMetric("millrace_tls_reload_failed 0");
            assertThat(broker.http("/api/v1/health").body())
                    .contains("CERTIFICATE_EXPIRING")
                    .doesNotContain("TLS_RELOAD_FAILED");
            awaitMetric("millrace_tls_expiry_timestamp_seconds{file=\"certificate\"} "
                    + (double) renewed.certificate().getNotAfter().toInstant().getEpochSecond());
            for (int port : List.of(clientPort(), httpPort())) {
                try (SSLSocket socket = (SSLSocket) sockets().createSocket("127.0.0.1", port)) {
                    assertThat(BrokerTls.certificateOf(socket.getSession())).contains(renewed.certificate());
                }
            }
            established.send(FetchStreamRequest.newBuilder().setCorrelationId(7).build());
            assertThat(established.receive(FetchStreamResponse.parser()).getCorrelationId())
                    .isEqualTo(7);
        }
    }

    @Test
    void plaintextHttpGetsAnErrorThatPointsToHttps() throws Exception {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), httpPort())) {
            socket.getOutputStream()
                    .write("GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(StandardCharsets.US_ASCII));

            assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII))
                    .startsWith("HTTP/1.1 400 ")
                    .contains("TLS_REQUIRED", "use https://");
        }
    }

    @Test
    void expiredClientCertificateIsRefusedOverHttps() throws Exception {
        CertifiedKey expired =
                broker.security().authority().issueClient("ops", TlsFixture.FROM, TlsFixture.FROM.plusSeconds(1));

        assertThat(broker.http("GET", "/metrics", Optional.empty(), Optional.of(broker.issueClient("ops")))
                        .statusCode())
                .isEqualTo(200);
        assertThatThrownBy(() -> broker.http("GET", "/metrics", Optional.empty(), Optional.of(expired)))
                .isInstanceOf(IOException.class);
    }

    @Test
    void onlyTheBrokersOwnExpiredCertificateIsCritical(@TempDir Path directory) throws IOException {
        TlsFixture files = new TlsFixture(directory);
        try (BrokerTls tls = files.open()) {
            TlsMonitoring monitoring = new TlsMonitoring(files.settings, Optional.of(tls));

            assertThat(monitoring.findings(TlsFixture.FROM)).isEmpty();
            assertThat(monitoring.findings(TlsFixture.FROM.plus(Duration.ofDays(290))))
                    .map(Finding::problem)
                    .containsExactly(
                            Problem.CERTIFICATE_EXPIRED, Problem.CERTIFICATE_EXPIRING, Problem.CERTIFICATE_EXPIRING);
        }
    }
}
