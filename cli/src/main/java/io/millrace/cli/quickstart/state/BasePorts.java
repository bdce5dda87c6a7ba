package io.millrace.cli.quickstart.state;

import io.millrace.client.common.HostPort;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The ports of broker 1. Each further broker uses the next ones, and the replication ports follow the cluster ports. */
public record BasePorts(int client, int http, int cluster) {
    public static final String HOST = "127.0.0.1";
    public static final int BROKERS_MAX = 5;
    public static final BasePorts DEFAULT = new BasePorts(9092, 9192, 9292);

    /** The highest base port that leaves enough ports for the cluster and replication ports of all brokers. */
    public static final int MAX = 65_536 - 2 * BROKERS_MAX;

    /** Returns the ids of a cluster with this number of brokers. */
    public static List<Integer> ids(int brokers) {
        return IntStream.rangeClosed(1, brokers).boxed().toList();
    }

    public int clientPort(int id) {
        return client + id - 1;
    }

    public int httpPort(int id) {
        return http + id - 1;
    }

    public int clusterPort(int id) {
        return cluster + id - 1;
    }

    public int replicationPort(int id) {
        return clusterPort(id) + BROKERS_MAX;
    }

    public HostPort clientAddress(int id) {
        return new HostPort(HOST, clientPort(id));
    }

    public HostPort httpAddress(int id) {
        return new HostPort(HOST, httpPort(id));
    }

    public List<HostPort> bootstrap(int brokers) {
        return ids(brokers).stream().map(this::clientAddress).toList();
    }

    /** Returns the lowest port that two listeners of this number of brokers would use. */
    public Optional<Integer> usedTwice(int brokers) {
        Set<Integer> seen = new HashSet<>();
        return ids(brokers).stream()
                .flatMap(id -> Stream.of(clientPort(id), httpPort(id), clusterPort(id), replicationPort(id)))
                .sorted()
                .filter(port -> !seen.add(port))
                .findFirst();
    }
}
