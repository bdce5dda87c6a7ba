package io.millrace.benchmarks.servers;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The three brokers of the quickstart, with its settings for brokers that share a machine
 * (the CLI's {@code BrokerConfig}).
 */
public final class MillraceCluster implements ServerCluster {
    private static final Pattern SAMPLE = Pattern.compile("(?m)^(\\w+).* (\\d\\S*)$");
    private static final Pattern HTTP_PORT = Pattern.compile("http \\{.* port = (\\d+)");

    private final Path home;
    private final String javaOptions;
    private final Path directory;
    private final int basePort;
    private final boolean secure;

    /**
     * Creates the cluster without starting it.
     *
     * @param home the directory of a built Millrace
     * @param javaOptions JVM options that override the defaults, separated by spaces
     */
    public MillraceCluster(Path home, String javaOptions, Path directory, int basePort, boolean secure) {
        this.home = home;
        this.javaOptions = javaOptions;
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
        builder.environment().merge("MILLRACE_JAVA_OPTS", javaOptions, (inherited, own) -> inherited + " " + own);
        return builder;
    }

    @Override
    public String bootstrap() {
        return ProcessGroup.addresses(basePort, "");
    }

    /** Returns the URLs of the HTTP listeners of a cluster without security. */
    public List<URI> httpEndpoints() {
        return IntStream.range(0, COUNT)
                .mapToObj(index -> URI.create("http://127.0.0.1:" + (basePort + COUNT + index)))
                .toList();
    }

    @Override
    public List<Long> pids() {
        return IntStream.rangeClosed(1, COUNT)
                .mapToObj(id -> read(directory.resolve("broker-" + id).resolve("broker.pid")))
                .map(Long::valueOf)
                .collect(Collectors.toList());
    }

    /** Returns the metrics of a plaintext quickstart, summed over brokers and labels. Other directories have none. */
    public static Map<String, Double> metrics(Path directory) throws IOException {
        Map<String, Double> sums = new HashMap<>();
        for (int id = 1; id <= COUNT; id++) {
            Path settings = directory.resolve("broker-" + id).resolve("broker.conf");
            Matcher port = HTTP_PORT.matcher(Files.exists(settings) ? read(settings) : "");
            if (port.find()) {
                addMetrics("127.0.0.1:" + port.group(1), sums);
            }
        }
        return sums;
    }

    /** Adds the metrics of the broker with this HTTP address to the sums by name. */
    public static void addMetrics(String address, Map<String, Double> sums) throws IOException {
        try (InputStream page =
                URI.create("http://" + address + "/metrics").toURL().openStream()) {
            SAMPLE.matcher(new String(page.readAllBytes(), StandardCharsets.UTF_8))
                    .results()
                    .forEach(sample -> sums.merge(sample.group(1), Double.valueOf(sample.group(2)), Double::sum));
        }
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
        return ("Millrace in " + home + (secure ? " with security " : " ") + javaOptions).strip();
    }

    @Override
    public void close() throws IOException {
        ProcessGroup.run(quickstart("stop"), directory.resolve("quickstart.out"));
    }
}
