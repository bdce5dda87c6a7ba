package io.millrace.node.cluster;

import io.millrace.controller.metadata.Endpoint;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.HostPort;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.StartupException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The probes that a broker exchanges before its HTTP server runs, so that {@code cluster.bootstrap-delay} can pass
 * during startup (docs/dev/membership.md#cluster-identity). Thread-safe.
 *
 * <p>A new broker without seeds waits only for the probe of a former peer. It listens on its HTTP port without
 * responding, and that time counts if no probe arrives. A member sends probes from the same point of its startup, so it
 * also reaches a wiped broker that starts at the same time.
 */
public final class EarlyProbes implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EarlyProbes.class);

    /** The lowest common kernel limit. A full backlog may have dropped a probe. */
    private static final int BACKLOG = 128;

    private volatile boolean closed;

    private @Nullable ServerSocketChannel port;
    private long listenStartNanos;

    /** Starts to send probes or to listen for them, depending on the data directory. */
    public synchronized void start(BrokerSettings settings, DataDirectory directory, Optional<BrokerTls> tls) {
        Optional<ClusterRecord> cluster = directory.cluster();
        if (cluster.isPresent()) {
            cluster.get().members().httpEndpoints().forEach((id, address) -> {
                if (id != settings.brokerId()) {
                    Thread sender = new Thread(() -> probe(settings, tls, id, address), "early-probe-" + id);
                    sender.setDaemon(true);
                    sender.start();
                }
            });
        } else if (!settings.cluster().hasSeeds()) {
            HostPort address = settings.http().address();
            try {
                port = ServerSocketChannel.open();
                port.bind(new InetSocketAddress(address.host(), address.port()), BACKLOG)
                        .configureBlocking(false);
                listenStartNanos = System.nanoTime();
            } catch (IOException e) {
                throw new StartupException("cannot open millrace.http (" + address + "): " + e.getMessage(), e);
            }
        }
    }

    private void probe(BrokerSettings settings, Optional<BrokerTls> tls, int brokerId, Endpoint address) {
        PeerClient client = new PeerClient(Runnable::run, tls);
        var request = BootstrapService.statusRequest(settings, OptionalInt.of(brokerId), false);
        while (!closed && client.status(address, request).join().isEmpty()) {
            LockSupport.parkNanos(ClusterFormation.PROBE_INTERVAL.toNanos());
        }
    }

    /** Frees the port for the HTTP server. Returns how long it was open, or zero if a probe may have arrived. */
    public synchronized Duration releasePort() {
        Duration listened = Duration.ofNanos(System.nanoTime() - listenStartNanos);
        try (ServerSocketChannel open = port) {
            port = null;
            return open == null || !open.socket().isBound() || mayHoldProbe(open) ? Duration.ZERO : listened;
        } catch (IOException e) {
            LOG.debug("Cannot inspect the early connections to the HTTP port", e);
            return Duration.ZERO;
        }
    }

    /** A probe is a POST, possibly within TLS. Only a plain GET, such as a readiness check, is certainly not one. */
    private static boolean mayHoldProbe(ServerSocketChannel port) throws IOException {
        for (int i = 0; i < BACKLOG; i++) {
            try (SocketChannel connection = port.accept()) {
                if (connection == null) {
                    return false;
                }
                ByteBuffer first = ByteBuffer.allocate(1);
                connection.configureBlocking(false);
                if (connection.read(first) < 1 || first.get(0) != 'G') {
                    return true;
                }
            }
        }
        return true;
    }

    @Override
    public void close() {
        closed = true;
        releasePort();
    }
}
