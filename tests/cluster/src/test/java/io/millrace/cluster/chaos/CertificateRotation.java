package io.millrace.cluster.chaos;

import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.SecurityDirectory;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLSocket;

/** The replacement of the keys and certificates of running brokers. */
final class CertificateRotation {
    private CertificateRotation() {}

    /**
     * Renews the certificates of all brokers, and waits until new handshakes on all ports show them.
     *
     * @param ports the ports of each broker, starting with broker 1
     */
    static void run(ProcessCluster cluster, List<List<Integer>> ports) throws IOException {
        CertifiedKey[] renewed = new CertifiedKey[ports.size()];
        for (int i = 0; i < renewed.length; i++) {
            renewed[i] =
                    cluster.security().renewBroker(i + 1, ProcessCluster.HOSTS, SecurityDirectory.DEFAULT_VALIDITY);
        }
        for (int i = 0; i < renewed.length; i++) {
            CertifiedKey key = renewed[i];
            for (int port : ports.get(i)) {
                Await.until(
                        "port " + port + " of broker " + (i + 1) + " has the new certificate",
                        () -> presents(cluster, port, key));
            }
        }
    }

    private static boolean presents(ProcessCluster cluster, int port, CertifiedKey key) {
        try (SSLSocket socket = (SSLSocket) cluster.sslContext(Optional.of(key))
                .getSocketFactory()
                .createSocket(InetAddress.getLoopbackAddress(), port)) {
            socket.setSoTimeout(10_000);
            X509Certificate presented = (X509Certificate) socket.getSession().getPeerCertificates()[0];
            socket.setSoTimeout(0); // With a timeout, close() may wait that long for the broker's close_notify.
            return presented.getSerialNumber().equals(key.certificate().getSerialNumber());
        } catch (IOException e) {
            return false;
        }
    }
}
