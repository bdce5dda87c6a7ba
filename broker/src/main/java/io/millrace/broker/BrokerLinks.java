package io.millrace.broker;

import akka.actor.typed.Scheduler;
import akka.dispatch.ExecutionContexts;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.data.RefusedException;
import io.millrace.broker.health.FileDescriptors;
import io.millrace.broker.link.ClientLinks;
import io.millrace.broker.membership.ReplicationLinks;
import io.millrace.broker.network.ConnectionLimits;
import io.millrace.partition.link.PeerLinks;
import java.io.Closeable;
import java.time.Duration;
import java.util.function.Supplier;

/** The listeners that the broker runs itself. Akka manages all other ports. */
record BrokerLinks(PeerLinks peers, ClientLinks clients, ConnectionLimits limits) implements Closeable {
    /**
     * Opens the listeners for peers and native clients.
     *
     * @throws RefusedException if a port is unavailable
     */
    static BrokerLinks open(BrokerSettings settings, Supplier<String> clusterId) {
        ConnectionLimits limits =
                new ConnectionLimits(settings, FileDescriptors.ofProcess().max());
        PeerLinks peers = ReplicationLinks.open(settings, clusterId, limits::admitReplication);
        try {
            return new BrokerLinks(peers, ClientLinks.open(settings, limits::admitNativeClient), limits);
        } catch (RefusedException e) {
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
