package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.MillraceLoadClient;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.client.MillraceClient;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Three brokers on their own loopback address. Local clients connect directly. Those of another region use a second
 * listener, which is behind a {@link DelayProxy}.
 */
final class Region implements AutoCloseable {
    private enum Port {
        CLIENT,
        HTTP,
        CLUSTER,
        REPLICATION,
        REMOTE,
        PROXY
    }

    private final String launcher;
    private final String host;
    private final int basePort;
    private final Path logs;
    private final ProcessGroup processes = new ProcessGroup();
    private final MillraceLoadClient load;

    Region(Path home, String host, int basePort, Path logs) throws IOException {
        this.launcher = home.resolve("bin/millrace").toString();
        this.host = host;
        this.basePort = basePort;
        this.logs = Files.createDirectories(logs.resolve(host));
        this.load = new MillraceLoadClient(addresses(Port.CLIENT));
    }

    /** Starts the brokers without waiting for them. */
    void start(Path data, DelayProxy proxy) throws IOException {
        for (int id = 1; id <= ServerCluster.COUNT; id++) {
            String settings = """
                    millrace {
                      broker-id = %1$d, data-dir = "%2$s/broker-%1$d"
                      client { host = "%3$s", port = %4$d }
                      http { host = "%3$s", port = %5$d }
                      cluster { host = "%3$s", port = %6$d, replication-port = %7$d }
                      cluster { seeds = ["%8$s"], metadata-voters = [1, 2, 3], bootstrap-delay = 0 }
                      listeners.remote { port = %9$d, advertised-port = %10$d }
                    }
                    """.formatted(
                            id,
                            data,
                            host,
                            port(Port.CLIENT, id),
                            port(Port.HTTP, id),
                            port(Port.CLUSTER, id),
                            port(Port.REPLICATION, id),
                            addresses(Port.HTTP).replace(",", "\", \""),
                            port(Port.REMOTE, id),
                            port(Port.PROXY, id));
            Path file = Files.writeString(data.resolve(id + ".conf"), settings);
            processes.start(command("broker", "start", "--config=" + file), logs.resolve("broker-" + id + ".log"));
            proxy.forward(
                    new InetSocketAddress(host, port(Port.PROXY, id)),
                    new InetSocketAddress(host, port(Port.REMOTE, id)));
        }
    }

    MillraceLoadClient load() {
        return load;
    }

    MillraceClient client() {
        return load.client();
    }

    /** Returns the option with which a command of the other region names this one. */
    String asSource() {
        return "--from=" + addresses(Port.PROXY);
    }

    /** Starts a subcommand of {@code millrace standby} for this cluster. */
    Process standby(String subcommand, String... options) throws IOException {
        return standby(Map.of(), subcommand, options);
    }

    Process standby(Map<String, String> environment, String subcommand, String... options) throws IOException {
        ProcessBuilder builder = command("standby", subcommand, "-b", addresses(Port.CLIENT));
        builder.command().addAll(List.of(options));
        builder.environment().putAll(environment);
        return processes.start(builder, logs.resolve(subcommand + ".log"));
    }

    private ProcessBuilder command(String... arguments) {
        ProcessBuilder builder = new ProcessBuilder(launcher);
        builder.command().addAll(List.of(arguments));
        builder.environment().put("MILLRACE_SKIP_BUILD", "1");
        return builder;
    }

    private int port(Port kind, int id) {
        return basePort + List.of(Port.values()).indexOf(kind) * ServerCluster.COUNT + id - 1;
    }

    private String addresses(Port kind) {
        return IntStream.rangeClosed(1, ServerCluster.COUNT)
                .mapToObj(id -> host + ":" + port(kind, id))
                .collect(Collectors.joining(","));
    }

    @Override
    public void close() {
        load.close();
        processes.close();
    }
}
