package io.millrace.cluster.proxy;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Ports;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * A {@link ProcessCluster} whose cluster and replication ports are behind a {@link NetworkProxy}, so that a test can
 * cut links. Client and HTTP ports are never cut. Broker 1 has the lowest cluster address. Requires Linux.
 */
public final class ProxiedCluster implements AutoCloseable {
    private final int[] clusterPorts;
    private final int[] replicationPorts;
    private final NetworkProxy network;
    private final ProcessCluster brokers;

    /**
     * Opens the proxy and creates the configuration files, without starting any broker.
     *
     * @param more returns additional configuration for each broker
     */
    public ProxiedCluster(Path directory, int size, boolean secure, IntFunction<String> more) throws IOException {
        clusterPorts = IntStream.generate(Ports::reserveOne).limit(size).toArray();
        replicationPorts = IntStream.generate(Ports::reserveOne).limit(size).toArray();
        network = new NetworkProxy(size);
        int[] clusterProxies = network.open(clusterPorts);
        int[] replicationProxies = network.open(replicationPorts);
        IntFunction<String> settings = id -> """
                millrace.cluster { port = %d, bind-port = %d, replication-port = %d, bind-replication-port = %d }
                akka.remote.artery.advanced.tcp.outbound-client-hostname = "%s"
                %s
                """.formatted(
                        clusterProxies[id - 1],
                        clusterPorts[id - 1],
                        replicationProxies[id - 1],
                        replicationPorts[id - 1],
                        NetworkProxy.hostOf(id),
                        more.apply(id));
        brokers = secure
                ? ProcessCluster.secure(directory, size, settings)
                : new ProcessCluster(directory, size, settings);
    }

    public ProcessCluster brokers() {
        return brokers;
    }

    /** Holds back all traffic between two brokers. */
    public void cut(int one, int other) {
        cutOneWay(one, other);
        cutOneWay(other, one);
    }

    /** Holds back the traffic in one direction, on the connections that either broker opens. */
    public void cutOneWay(int from, int to) {
        network.cut(from, to);
    }

    /** Undoes one cut in each direction that has one, and delivers the traffic that was held back. */
    public void heal(int one, int other) {
        network.heal(one, other, false);
        network.heal(other, one, false);
    }

    public NetworkProxy network() {
        return network;
    }

    /** Returns the four ports on which a broker listens, without the proxy. */
    public List<Integer> boundPorts(int id) {
        return List.of(brokers.clientPort(id), brokers.httpPort(id), clusterPorts[id - 1], replicationPorts[id - 1]);
    }

    @Override
    public void close() throws IOException {
        brokers.close();
        network.close();
    }
}
