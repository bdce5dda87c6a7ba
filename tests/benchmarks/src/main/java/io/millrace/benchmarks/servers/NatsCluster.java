package io.millrace.benchmarks.servers;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** A JetStream cluster of the locally installed {@code nats-server}. */
public final class NatsCluster implements ServerCluster {
    private final Path directory;
    private final int basePort;
    private final boolean flushed;
    private final ProcessGroup processes = new ProcessGroup();

    /**
     * Creates the cluster without starting it.
     *
     * @param flushed whether each write is flushed to disk before it is acknowledged
     */
    public NatsCluster(Path directory, int basePort, boolean flushed) {
        this.flushed = flushed;
        this.directory = directory;
        this.basePort = basePort;
    }

    @Override
    public Optional<String> unavailableReason() {
        Optional<Path> program = program();
        if (program.isEmpty()) {
            return Optional.of("nats-server is not on the PATH (Debian has a package of that name)");
        }
        try {
            Path settings = writeSettings(1);
            ProcessGroup.run(
                    new ProcessBuilder(program.get().toString(), "-t", "-c", settings.toString()),
                    directory.resolve("settings.out"));
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of("nats-server rejects the configuration: " + e.getMessage());
        }
    }

    /** Finds the executable on the PATH or in Debian's location, which is not on every user's PATH. */
    private static Optional<Path> program() {
        return Stream.concat(
                        Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1)),
                        Stream.of("/usr/sbin"))
                .map(folder -> Path.of(folder, "nats-server"))
                .filter(Files::isExecutable)
                .findFirst();
    }

    @Override
    public void start() throws Exception {
        for (int id = 1; id <= COUNT; id++) {
            processes.start(
                    new ProcessBuilder(
                            program().orElseThrow().toString(),
                            "-c",
                            writeSettings(id).toString()),
                    directory.resolve("server-" + id + ".out"));
        }
    }

    private Path writeSettings(int id) throws IOException {
        return Files.writeString(directory.resolve("server-" + id + ".conf"), settings(id));
    }

    private String settings(int id) {
        return """
                server_name: server-%d
                listen: "127.0.0.1:%d"
                # The default of 64 MB disconnects a client that reads 12 streams at once.
                max_pending: 1GB
                jetstream { store_dir: "%s"%s }
                cluster { name: bench, listen: "127.0.0.1:%d", routes: [%s] }
                """.formatted(
                        id,
                        basePort + id - 1,
                        directory.resolve("data-" + id),
                        flushed ? ", sync_interval: always" : "",
                        basePort + COUNT + id - 1,
                        ProcessGroup.addresses(basePort + COUNT, "nats://"));
    }

    @Override
    public String bootstrap() {
        return ProcessGroup.addresses(basePort, "nats://");
    }

    @Override
    public List<Long> pids() {
        return processes.pids();
    }

    @Override
    public String description() {
        try {
            Process process = new ProcessBuilder(program().orElseThrow().toString(), "--version").start();
            return "NATS, "
                    + new String(process.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8)
                            .trim();
        } catch (IOException e) {
            return "NATS";
        }
    }

    @Override
    public void close() {
        processes.close();
    }
}
