package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.protobuf.CertificateConversions;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.SecurityDirectory;
import io.millrace.protocol.security.TlsStores;
import io.millrace.protocol.v1.RevokeCertificateRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("slow")
@Timeout(180)
class BrokerRevocationTest {
    @Test
    void revokedBrokerIsDisconnectedUntilItHasANewCertificate() throws Exception {
        try (EmbeddedCluster cluster =
                EmbeddedCluster.startSecure(3, Map.of("millrace.security.tls.reload-interval", "100 ms"))) {
            SecurityDirectory files = cluster.securityFiles();
            for (int id = 1; id <= 3; id++) {
                CertificateId inUse = certificateOf(files, id);
                assertThatThrownBy(() -> revoke(cluster, inUse, false)).hasMessageContaining("in use by broker " + id);
            }

            revoke(cluster, certificateOf(files, 3), true);
            awaitHealth(cluster, 3, health -> health.contains("CERTIFICATE_REVOKED"));
            awaitHealth(cluster, 1, health -> health.contains("BROKER_DOWN"));

            files.renewBroker(3, List.of("127.0.0.1", "localhost"), Duration.ofDays(100));
            awaitHealth(cluster, 3, health -> !health.contains("CERTIFICATE_REVOKED"));
            awaitHealth(cluster, 1, health -> !health.contains("BROKER_DOWN"));
        }
    }

    private static void revoke(EmbeddedCluster cluster, CertificateId certificate, boolean force) {
        var request = RevokeCertificateRequest.newBuilder()
                .setCertificate(CertificateConversions.toProto(certificate))
                .setForce(force);
        cluster.client().call(SecurityServiceGrpc.getRevokeCertificateMethod(), request.build());
    }

    private static CertificateId certificateOf(SecurityDirectory files, int brokerId) throws IOException {
        return CertificateId.of(
                Pem.readCertificates(files.brokerCertificateFile(brokerId)).get(0));
    }

    private static void awaitHealth(EmbeddedCluster cluster, int brokerId, Predicate<String> condition)
            throws Exception {
        var authorities = Pem.readCertificates(cluster.securityFiles().caFile());
        HttpClient client = HttpClient.newBuilder()
                .sslContext(TlsStores.context(Optional.empty(), authorities))
                .build();
        byte[] credentials = ("admin:" + cluster.adminCredentials().password()).getBytes(StandardCharsets.UTF_8);
        HttpRequest request = HttpRequest.newBuilder(cluster.http(brokerId).resolve("/api/v1/health"))
                .header("Authorization", "Basic " + Base64.getEncoder().encodeToString(credentials))
                .build();
        Await.until(
                "broker " + brokerId + " reports the expected health",
                () -> client.send(request, HttpResponse.BodyHandlers.ofString()).body(),
                condition);
    }
}
