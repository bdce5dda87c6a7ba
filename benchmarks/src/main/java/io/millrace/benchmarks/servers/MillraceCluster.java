package io.millrace.benchmarks.servers;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The three brokers of the quickstart, with its settings for brokers that share a machine
 * ({@code bin/lib/quickstart.sh}).
 */
public final class MillraceCluster implements ServerCluster {
    private final Path home;
    private final Path directory;
    private final int basePort;
    private final boolean secure;

    /**
     * Creates the cluster without starting it.
     *
     * @param home the directory of a built Millrace
     */
    public MillraceCluster(Path home, Path directory, int basePort, boolean secure) {
        this.home = home;
        this.directory = directory;
        this.basePort = basePort;
        this.secure = secure;
    }

    @Override
    public Optional<String> unavailableReason() {
        return Optional.empty();
    }

    @Override
    public void start() throws Exception {
        ProcessGroup.run(quickstart("start"), directory.resolve("quickstart.out"));
        if (secure) {
            new BenchUser(directory).create(bootstrap());
        }
    }

    private ProcessBuilder quickstart(String command) throws IOException {
        List<String> arguments = new ArrayList<>(
                List.of(home.resolve("bin/millrace").toString(), "quickstart", command, "--data-dir", "" + directory));
        arguments.addAll(List.of("--base-port", "" + basePort, "--http-base-port", "" + (basePort + COUNT)));
        arguments.addAll(List.of("--cluster-base-port", "" + (basePort + 2 * COUNT)));
        arguments.add("--fixed-heap");
        if (secure && command.equals("start")) {
            arguments.add("--secure");
        }
        ProcessBuilder builder = new ProcessBuilder(arguments);
        builder.environment().put("MILLRACE_SKIP_BUILD", "1");
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        return builder;
    }

    @Override
    public String bootstrap() {
        return ProcessGroup.addresses(basePort, "");
    }

    @Override
    public List<Long> pids() {
        return IntStream.rangeClosed(1, COUNT)
                .mapToObj(id -> read(directory.resolve("broker-" + id).resolve("broker.pid")))
                .map(Long::valueOf)
                .collect(Collectors.toList());
    }

    private static String read(Path file) {
        try {
            return Files.readString(file).trim();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String description() {
        return secure ? "Millrace with security" : "Millrace";
    }

    @Override
    public void close() throws IOException {
        ProcessGroup.run(quickstart("stop"), directory.resolve("quickstart.out"));
    }
}
