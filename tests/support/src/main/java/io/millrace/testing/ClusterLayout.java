package io.millrace.testing;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The reserved ports and the basic settings of brokers 1 to n on this machine. All brokers are seeds and metadata
 * voters. Broker 1 has the lowest address, which makes it the leader of the Akka cluster.
 */
public final class ClusterLayout implements AutoCloseable {
    public static final String HOST = "127.0.0.1";

    private static final int PORTS_PER_BROKER = 4;

    private final int size;
    private final Ports ports;

    /** Reserves the ports of this many brokers, until {@link #close} is called or this JVM exits. */
    public ClusterLayout(int size) {
        this.size = size;
        this.ports = Ports.reserve(PORTS_PER_BROKER * size);
    }

    /** Returns the broker ids in ascending order. */
    public List<Integer> ids() {
        return IntStream.rangeClosed(1, size).boxed().toList();
    }

    public int clientPort(int id) {
        return port(id, 0);
    }

    public int httpPort(int id) {
        return port(id, 1);
    }

    public int clusterPort(int id) {
        return port(id, 2);
    }

    public int replicationPort(int id) {
        return port(id, 3);
    }

    private int port(int id, int kind) {
        return ports.get((id - 1) * PORTS_PER_BROKER + kind);
    }

    /** Returns a broker's settings by key, in a new map that the caller may change. Lists are comma-separated. */
    public Map<String, String> settings(int id, Path dataDirectory) {
        Map<String, String> settings = new TreeMap<>();
        settings.put("millrace.broker-id", Integer.toString(id));
        settings.put("millrace.data-dir", dataDirectory.toString());
        settings.put("millrace.client.port", Integer.toString(clientPort(id)));
        settings.put("millrace.http.port", Integer.toString(httpPort(id)));
        settings.put("millrace.cluster.port", Integer.toString(clusterPort(id)));
        settings.put("millrace.cluster.replication-port", Integer.toString(replicationPort(id)));
        settings.put("millrace.cluster.seeds", size == 1 ? "" : ofAllBrokers(seed -> HOST + ":" + httpPort(seed)));
        settings.put("millrace.cluster.metadata-voters", ofAllBrokers(Integer::toString));
        return settings;
    }

    private String ofAllBrokers(IntFunction<String> value) {
        return ids().stream().map(value::apply).collect(Collectors.joining(","));
    }

    @Override
    public void close() {
        ports.close();
    }
}
