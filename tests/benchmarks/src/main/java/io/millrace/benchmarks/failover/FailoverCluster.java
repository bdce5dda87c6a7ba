package io.millrace.benchmarks.failover;

import static java.util.Objects.requireNonNull;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.servers.BenchUser;
import io.millrace.benchmarks.servers.KafkaCluster;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.client.MillraceClient;
import io.millrace.testing.LoopDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The processes of a Millrace or Kafka cluster, which can be stopped and started individually. */
final class FailoverCluster implements AutoCloseable {
    static final int BASE_PORT = 9_892;
    private static final int STOP_SECONDS = 60;
    private static final long DISK_BYTES = 8L << 30;

    private final String launcher;
    private final BrokerNetwork network;
    private final Path data;
    private final boolean secure;
    private final ProcessGroup group = new ProcessGroup();
    private final Map<Integer, ProcessBuilder> commands = new HashMap<>();
    private final Map<Integer, Process> processes = new ConcurrentHashMap<>();
    private final Map<Integer, LoopDisk> disks = new HashMap<>();

    /**
     * Configures Kafka, or Millrace if {@code kafka} is null. The logs are written beside the data directory.
     *
     * @param onDisks whether each broker gets a loop device, which needs root
     */
    FailoverCluster(
            Path home, @Nullable KafkaCluster kafka, BrokerNetwork network, Path data, boolean secure, boolean onDisks)
            throws IOException {
        this.launcher = home.resolve("bin/millrace").toString();
        this.network = network;
        this.data = Files.createDirectories(data);
        this.secure = secure;
        List<String> hosts = network.ids().stream().map(network::host).toList();
        if (secure) {
            var init = new ProcessBuilder(launcher, "security", "init", data + "/security", "--no-context");
            network.ids().forEach(id -> init.command().add("--broker=" + id + "=" + network.host(id)));
            ProcessGroup.run(init, data.resolveSibling("security.log"));
        }
        for (int id : network.ids()) {
            if (onDisks) {
                LoopDisk disk = new LoopDisk(data.resolve((kafka == null ? "broker-" : "data-") + id), DISK_BYTES);
                disks.put(id, disk);
                Files.delete(disk.path().resolve("lost+found")); // Kafka does not start beside it.
            }
            ProcessBuilder command = kafka == null ? configureMillrace(id) : kafka.format(id, hosts);
            command.command().addAll(0, network.commandPrefix(id));
            commands.put(id, command);
        }
    }

    /** Prepares a cluster, which includes formatting Kafka's storage. Its data is deleted when this process exits. */
    static FailoverCluster onLoopback(Path home, Optional<String> kafkaVersion, int brokers, Path data)
            throws IOException {
        Optional<KafkaCluster> kafka = kafkaVersion.map(version -> new KafkaCluster(version, home, data, BASE_PORT));
        Optional<String> problem = kafka.flatMap(KafkaCluster::unavailableReason);
        if (problem.isPresent()) {
            throw new IOException(problem.get());
        }
        var network = new BrokerNetwork(brokers, false, data.resolveSibling("network.log"));
        var cluster = new FailoverCluster(home, kafka.orElse(null), network, data, false, false);
        Runtime.getRuntime().addShutdownHook(new Thread(cluster::close));
        return cluster;
    }

    /** Runs a command of Millrace's CLI against a cluster without security. */
    void runCommand(String... arguments) throws IOException {
        ProcessBuilder command = new ProcessBuilder(launcher);
        command.command().addAll(List.of(arguments));
        command.environment().put("MILLRACE_BOOTSTRAP", addresses(BASE_PORT));
        ProcessGroup.run(command, data.resolveSibling("commands.log"));
    }

    /** Returns a metric of a Millrace broker without security, summed over its labels. */
    double metric(int id, String name) throws IOException {
        Map<String, Double> sums = new HashMap<>();
        MillraceCluster.addMetrics(network.host(id) + ":" + (BASE_PORT + 10 + id - 1), sums);
        return requireNonNull(sums.get(name), name);
    }

    private ProcessBuilder configureMillrace(int id) throws IOException {
        int port = BASE_PORT + id - 1;
        String seeds = addresses(BASE_PORT + 10).replace(",", "\", \"");
        // A single broker does not look for an existing cluster. Kafka's format step, which is not timed, has that
        // role.
        String quorum = network.size() == 1
                ? "bootstrap-delay = 0"
                : "seeds = [\"" + seeds + "\"], metadata-voters = [1, 2, 3]";
        String settings = """
                millrace {
                  broker-id = %1$d, data-dir = "%2$s/broker-%1$d"
                  client { host = "%3$s", port = %4$d }
                  http { host = "%3$s", port = %5$d }
                  cluster { host = "%3$s", port = %6$d, replication-port = %7$d }
                  cluster { %8$s }
                }
                """.formatted(id, data, network.host(id), port, port + 10, port + 20, port + 30, quorum);
        String security = secure
                ? "include required(file(\"" + data + "/security/broker-" + id + "/security.conf\"))\n"
                : "millrace.security.allow-insecure = true\n";
        Path file = Files.writeString(data.resolve("broker-" + id + ".conf"), security + settings);
        return new ProcessBuilder(launcher, "broker", "start", "--config", file.toString());
    }

    private String addresses(int basePort) {
        return network.ids().stream()
                .map(id -> network.host(id) + ":" + (basePort + id - 1))
                .collect(Collectors.joining(","));
    }

    String address(int id) {
        return network.host(id) + ":" + (BASE_PORT + id - 1);
    }

    MillraceClient millraceClient() throws IOException {
        String bootstrap = addresses(BASE_PORT);
        return (secure
                        ? new BenchUser(data).client(bootstrap, "admin")
                        : MillraceClient.builder().bootstrap(bootstrap))
                .build();
    }

    /** Returns a mutable copy of the settings of Kafka's clients. */
    Map<String, Object> kafkaSettings() throws IOException {
        Map<String, Object> settings = new HashMap<>(secure ? new BenchUser(data).kafkaSettings("admin") : Map.of());
        settings.putAll(Map.of("bootstrap.servers", addresses(BASE_PORT), "request.timeout.ms", 1_500));
        return settings;
    }

    /** Starts the brokers that have no process. */
    void startMissing() throws IOException {
        for (var command : commands.entrySet()) {
            int id = command.getKey();
            if (!processes.containsKey(id) || !processes.get(id).isAlive()) {
                processes.put(id, group.start(command.getValue(), data.resolveSibling("broker-" + id + ".log")));
            }
        }
    }

    List<Long> pids() {
        return processes.values().stream().map(Process::pid).toList();
    }

    /** Sends all brokers a signal that ends them, and waits until they have exited. */
    void stop(String signal) throws IOException {
        ProcessGroup.signal(signal, pids());
        processes.values().forEach(process -> ProcessGroup.awaitExit(process, STOP_SECONDS));
        processes.keySet().forEach(this::kill);
    }

    void kill(int id) {
        requireNonNull(processes.get(id)).destroyForcibly().onExit().join();
    }

    void signal(String signal, int id) throws IOException {
        Process process = requireNonNull(processes.get(id));
        if (process.isAlive()) {
            ProcessGroup.signal(signal, List.of(process.pid()));
        }
    }

    void hangDisk(int id) throws IOException {
        requireNonNull(disks.get(id)).hang();
    }

    void resumeDisks() throws IOException {
        for (LoopDisk disk : disks.values()) {
            disk.resume();
        }
    }

    /** Kills the brokers and deletes their data. */
    @Override
    public void close() {
        processes.keySet().forEach(this::kill);
        disks.values().forEach(LoopDisk::close);
        if (Files.exists(data)) {
            BenchMain.delete(data);
        }
    }
}
