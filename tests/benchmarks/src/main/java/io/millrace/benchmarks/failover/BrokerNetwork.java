package io.millrace.benchmarks.failover;

import io.millrace.benchmarks.servers.ProcessGroup;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The hosts of the brokers: one network namespace each, on a bridge, or else the loopback address. Namespaces require
 * the private network that {@code bin/bench} creates. Clients always reach all brokers.
 */
record BrokerNetwork(int size, boolean namespaces, Path log) {
    void create() throws IOException {
        run("ip link set lo up; ip link add br0 up type bridge; ip address add 10.55.0.254/24 dev br0");
        for (int id = 1; id <= size; id++) {
            run("""
                ip netns add broker#; ip link add veth# up master br0 type veth peer name eth0 netns broker#
                ip -n broker# address add 10.55.0.#/24 dev eth0
                ip -n broker# link set eth0 up; ip -n broker# link set lo up
                """.replace("#", "" + id));
        }
    }

    String host(int id) {
        return namespaces ? "10.55.0." + id : "127.0.0.1";
    }

    List<Integer> ids() {
        return IntStream.rangeClosed(1, size).boxed().toList();
    }

    List<String> commandPrefix(int id) {
        return namespaces ? List.of("nsenter", "--net=/run/netns/broker" + id) : List.of();
    }

    /** Drops packets by sending them to an unused MAC address. A blackhole route would return errors to the sender. */
    void drop(int from, int to) throws IOException {
        run("ip -n broker" + from + " neighbour replace " + host(to) + " dev eth0 lladdr 02:00:00:00:00:00");
    }

    void repair() throws IOException {
        run("ip -all netns exec ip neighbour flush dev eth0 nud permanent");
    }

    private void run(String script) throws IOException {
        if (namespaces) {
            ProcessGroup.run(new ProcessBuilder("sh", "-ec", script), log);
        }
    }
}
