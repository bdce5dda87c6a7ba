package io.millrace.broker;

import io.millrace.broker.cluster.ReplicationNetwork;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.listener.net.ConnectionLimits;
import io.millrace.broker.listener.stream.NativeProtocolServer;
import io.millrace.broker.observability.health.FileDescriptors;
import io.millrace.broker.storage.StartupException;
import io.millrace.partition.raft.transport.PeerConnections;
import java.io.Closeable;
import java.util.function.Supplier;

/** The listeners that the broker runs itself. Akka manages all other ports. */
record BrokerListeners(PeerConnections peers, NativeProtocolServer clients, ConnectionLimits limits)
        implements Closeable {
    /**
     * Opens the listeners for peers and native clients.
     *
     * @throws StartupException if a port is unavailable
     */
    static BrokerListeners open(BrokerSettings settings, Supplier<String> clusterId) {
        ConnectionLimits limits =
                new ConnectionLimits(settings, FileDescriptors.ofProcess().max());
        PeerConnections peers = ReplicationNetwork.open(settings, clusterId, limits::admitReplication);
        try {
            return new BrokerListeners(peers, NativeProtocolServer.open(settings, limits::admitNativeClient), limits);
        } catch (StartupException e) {
            peers.close();
            throw e;
        }
    }

    @Override
    public void close() {
        peers.close();
        clients.close();
    }
}
