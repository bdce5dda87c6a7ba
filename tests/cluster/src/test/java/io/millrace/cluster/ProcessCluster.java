package io.millrace.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.broker.InProcessBroker;
import io.millrace.cli.Commands;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.TlsSettings;
import io.millrace.cluster.disk.WrongDisk;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.SecurityDirectory;
import io.millrace.protocol.security.TlsStores;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import io.millrace.testing.ClusterLayout;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * A test cluster of brokers 1 to n on free loopback ports, with data and logs in one directory. Each start of a broker
 * is either a separate process or <em>embedded</em> in this JVM.
 *
 * <p>A process needs several seconds of CPU time to start and to warm up. Embed a broker unless the test kills or
 * pauses it, or depends on its heap, its environment or its exit code.
 */
public final class ProcessCluster implements AutoCloseable {
    /** The super user of a secure cluster. */
    public static final String ADMIN = "admin";

    private static final String ADMIN_PASSWORD = "the password of a test";

    public static final String ADMIN_AUTHORIZATION = "Basic "
            + Base64.getEncoder().encodeToString((ADMIN + ":" + ADMIN_PASSWORD).getBytes(StandardCharsets.UTF_8));

    /** The hosts in the brokers' certificates. */
    public static final List<String> HOSTS = List.of("127.0.0.1");

    /** Disables the C2 compiler, which does not pay off for short-lived processes and slows their startup. */
    public static final String FAST_STARTUP_OPTIONS = "-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m";

    /** The brokers share this machine, so their heaps must not grow with it. They see as many cores as this JVM. */
    private static final String MACHINE_OPTIONS = "-XX:ErgoHeapSizeLimit=1g -XX:ActiveProcessorCount="
            + Runtime.getRuntime().availableProcessors();

    private static final ObjectMapper JSON = new ObjectMapper();
    public static final Path HOME = Checkout.ROOT;

    private final Path directory;
    private final ClusterLayout layout;
    private final IntFunction<String> more;
    private final List<String> http;
    private final Map<Integer, Process> brokers = new ConcurrentHashMap<>();
    private final Map<Integer, InProcessBroker> embedded = new ConcurrentHashMap<>();
    private final List<Process> processes = new ArrayList<>();
    private final Optional<SecurityDirectory> security;
    private final Map<String, String> environment = new HashMap<>();
    private boolean optimizing;
    private String extraOptions = "";
    private IntFunction<List<String>> wrappers = id -> List.of();
    private Path build = HOME;
    private IntFunction<String> clientHost = id -> "127.0.0.1";
    private final HttpClient httpClient;

    ProcessCluster(Path directory, int size) throws IOException {
        this(directory, size, id -> "");
    }

    /**
     * Creates the configuration files without starting any broker.
     *
     * @param more returns additional configuration for each broker
     */
    public ProcessCluster(Path directory, int size, IntFunction<String> more) throws IOException {
        this(directory, size, id -> ClusterLayout.HOST, OptionalInt.empty(), more, Optional.empty());
    }

    /** Creates a cluster with security. Its clients and HTTP requests act as {@link #ADMIN}; its commands do not. */
    public static ProcessCluster secure(Path directory, int size, IntFunction<String> more) throws IOException {
        Map<Integer, List<String>> hosts =
                IntStream.rangeClosed(1, size).boxed().collect(Collectors.toMap(id -> id, id -> HOSTS));
        SecurityDirectory files = SecurityDirectory.init(directory.resolve("security"), hosts, ADMIN, ADMIN_PASSWORD);
        return new ProcessCluster(
                directory,
                size,
                id -> ClusterLayout.HOST,
                OptionalInt.empty(),
                id -> "include required(file(\"" + files.brokerConfig(id) + "\"))\n" + more.apply(id),
                Optional.of(files));
    }

    /**
     * Creates a cluster in which all brokers use the same HTTP port on different loopback addresses: 127.0.0.1,
     * 127.0.0.2 and so on. Requires Linux.
     *
     * @param port the HTTP port
     */
    static ProcessCluster onOneHttpPort(Path directory, int size, int port, IntFunction<String> more)
            throws IOException {
        return new ProcessCluster(directory, size, id -> "127.0.0." + id, OptionalInt.of(port), more, Optional.empty());
    }

    /** Returns a cluster without security in which each broker has all its ports on its own address. */
    public static ProcessCluster onHosts(Path directory, int size, IntFunction<String> host, IntFunction<String> more)
            throws IOException {
        IntFunction<String> settings =
                id -> "millrace { cluster.host = \"%1$s\", client.host = \"%1$s\", security.allow-insecure = on }%n%2$s"
                        .formatted(host.apply(id), more.apply(id));
        ProcessCluster cluster =
                new ProcessCluster(directory, size, host, OptionalInt.empty(), settings, Optional.empty());
        cluster.clientHost = host;
        return cluster;
    }

    /**
     * Creates the configuration files.
     *
     * @param sharedHttpPort the HTTP port of all brokers, or empty if each has its own
     */
    private ProcessCluster(
            Path directory,
            int size,
            IntFunction<String> httpHost,
            OptionalInt sharedHttpPort,
            IntFunction<String> more,
            Optional<SecurityDirectory> security)
            throws IOException {
        this.directory = directory;
        this.layout = new ClusterLayout(size);
        this.more = more;
        this.security = security;
        HttpClient.Builder builder = HttpClient.newBuilder().connectTimeout(Duration.ofSeconds(2));
        security.ifPresent(files -> builder.sslContext(TlsStores.context(
                Optional.empty(), files.authority().certifiedKey().chain())));
        this.httpClient = builder.build();
        this.http = layout.ids().stream()
                .map(id -> httpHost.apply(id) + ":" + sharedHttpPort.orElse(layout.httpPort(id)))
                .toList();
        for (int id : layout.ids()) {
            Files.writeString(configOf(id), configuration(id));
        }
    }

    private String configuration(int id) {
        String seeds = http.stream().map(address -> '"' + address + '"').collect(Collectors.joining(", "));
        String[] address = http.get(id - 1).split(":", 2);
        return """
                millrace {
                  broker-id = %d
                  data-dir = "%s"
                  cluster { name = "test", host = "127.0.0.1", port = %d, seeds = [%s], metadata-voters = %s }
                  cluster.replication-port = %d
                  client { host = "127.0.0.1", port = %d }
                  http { host = "%s", port = %s }
                }
                """.formatted(
                                id,
                                dataOf(id),
                                layout.clusterPort(id),
                                seeds,
                                layout.ids(),
                                layout.replicationPort(id),
                                layout.clientPort(id),
                                address[0],
                                address[1])
                + more.apply(id);
    }

    public Path configOf(int id) {
        return directory.resolve("broker-" + id + ".conf");
    }

    public Path dataOf(int id) {
        return directory.resolve("broker-" + id);
    }

    /**
     * Returns the number of replica directories that a broker has for these topics, or -1 if one was deleted during the
     * listing.
     */
    public int replicaDirectories(int id, String... topics) {
        String pattern = "(" + String.join("|", topics) + ")-\\d+~\\d+";
        try (Stream<Path> replicas = Files.list(dataOf(id).resolve("replicas"))) {
            return (int)
                    replicas.filter(replica -> replica.getFileName().toString().matches(pattern))
                            .count();
        } catch (IOException | UncheckedIOException e) {
            return -1;
        }
    }

    public Path outputOf(int id) {
        return directory.resolve("broker-" + id + ".out");
    }

    /** Returns the client addresses of the brokers, in id order. */
    public List<String> addresses() {
        return layout.ids().stream()
                .map(id -> clientHost.apply(id) + ":" + clientPort(id))
                .toList();
    }

    /** Returns the port on 127.0.0.1 on which a broker receives Raft messages, unless its configuration overrides it. */
    public int replicationPort(int id) {
        return layout.replicationPort(id);
    }

    public int clientPort(int id) {
        return layout.clientPort(id);
    }

    public int clusterPort(int id) {
        return layout.clusterPort(id);
    }

    public int httpPort(int id) {
        return URI.create("http://" + http.get(id - 1)).getPort();
    }

    /** Returns a new client with default settings. */
    public MillraceClient client() {
        return clientBuilder().build();
    }

    public MillraceClient.Builder clientBuilder() {
        MillraceClient.Builder builder = MillraceClient.builder().bootstrap(String.join(",", addresses()));
        security.ifPresent(files -> builder.tls(TlsSettings.trusting(files.caFile()))
                .credentials(Credentials.password(ADMIN, ADMIN_PASSWORD)));
        return builder;
    }

    /** Returns the files of a secure cluster. */
    public SecurityDirectory security() {
        return security.orElseThrow();
    }

    /** Returns a new context that trusts the brokers of a secure cluster. */
    public SSLContext sslContext(Optional<CertifiedKey> identity) {
        return TlsStores.context(identity, security().authority().certifiedKey().chain());
    }

    public void start(int id) throws IOException {
        startThrough(id, wrappers.apply(id), "");
    }

    /**
     * Starts a broker with additional JVM options.
     *
     * @param javaOptions the options, separated by spaces
     */
    public void start(int id, String javaOptions) throws IOException {
        startThrough(id, List.of(), javaOptions);
    }

    /** Returns a relative path, because the launcher splits its JVM options at spaces, also those of the checkout. */
    public static Path forJavaOptions(Path path) {
        return Path.of("").toAbsolutePath().relativize(path);
    }

    /**
     * Starts a broker through a wrapper command.
     *
     * @param wrapper a command that executes its arguments, such as {@code env}
     */
    public void startThrough(int id, List<String> wrapper, String javaOptions) throws IOException {
        ProcessBuilder builder = broker(configOf(id), outputOf(id));
        builder.command().addAll(0, wrapper);
        builder.environment().merge("MILLRACE_JAVA_OPTS", javaOptions, (usual, more) -> usual + " " + more);
        brokers.put(id, started(builder));
    }

    public void startAll() throws IOException, InterruptedException {
        startAll(layout.ids());
    }

    /** Starts these brokers together and waits until they are ready. */
    public void startAll(List<Integer> ids) throws IOException, InterruptedException {
        for (int id : ids) {
            start(id);
        }
        ids.forEach(this::awaitReady);
    }

    /** Starts all brokers and waits until they are ready. The given ones are processes, the others embedded. */
    public void startAllWithProcesses(List<Integer> processIds) throws IOException, InterruptedException {
        for (int id : processIds) {
            start(id);
        }
        layout.ids().stream().filter(id -> !processIds.contains(id)).forEach(this::startEmbedded);
        layout.ids().forEach(this::awaitReady);
    }

    /** Starts a broker in this JVM. It can be stopped, but not killed or paused, and JVM options do not apply to it. */
    public void startEmbedded(int id) {
        embedded.put(id, InProcessBroker.start(configOf(id), outputOf(id)));
    }

    /** Starts all brokers in this JVM and waits until they are ready. */
    public void startAllEmbedded() {
        startAllEmbedded(layout.ids());
    }

    /** Starts these brokers in this JVM and waits until they are ready. */
    public void startAllEmbedded(List<Integer> ids) {
        ids.forEach(this::startEmbedded);
        ids.forEach(this::awaitReady);
    }

    /** Restarts those of the given brokers that are embedded as processes, so that a test can kill or pause them. */
    public void moveToProcesses(List<Integer> ids) throws IOException, InterruptedException {
        List<Integer> moved = ids.stream().filter(embedded::containsKey).toList();
        stopEmbedded(moved);
        startAll(moved);
    }

    /** Starts a broker process with the given configuration and appends its output to a file. */
    Process spawnBroker(Path config, Path output, String... more) throws IOException {
        return started(broker(config, output, more));
    }

    private ProcessBuilder broker(Path config, Path output, String... more) {
        List<String> arguments = new ArrayList<>(List.of("broker", "start", "--config", config.toString()));
        arguments.addAll(List.of(more));
        return millrace(arguments.toArray(String[]::new))
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()));
    }

    private Process started(ProcessBuilder builder) throws IOException {
        Process process = builder.start();
        processes.add(process);
        return process;
    }

    /** Enables the C2 compiler in processes that start later. Without it, TLS encrypts only about 10 MB/s. */
    public void useOptimizingCompiler() {
        optimizing = true;
    }

    /** Makes later processes start faster, with a small heap. */
    public void useSmallProcesses() {
        addJavaOptions("-Xmx384m -Xmn48m -XX:+UseSerialGC");
    }

    /** Adds JVM options, separated by spaces, for the processes that start later. */
    public void addJavaOptions(String options) {
        extraOptions += " " + options;
    }

    /** Makes {@link #start(int)} use a wrapper command for each broker. See {@link #startThrough}. */
    public void useWrappers(IntFunction<List<String>> commands) {
        wrappers = commands;
    }

    /** Sets environment variables for the processes that start later. */
    public void addEnvironment(Map<String, String> variables) {
        environment.putAll(variables);
    }

    /** Selects the built checkout for the processes that start later. The default is {@link #HOME}. */
    public void useBuild(Path checkout) {
        build = checkout;
    }

    /** Returns a process builder for the {@code bin/millrace} of the selected build. */
    ProcessBuilder millrace(String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(build.resolve("bin").resolve("millrace").toString());
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().putAll(environment);
        builder.environment().put("MILLRACE_SKIP_BUILD", "1");
        builder.environment().put("MILLRACE_BOOTSTRAP", String.join(",", addresses()));
        builder.environment()
                .put(
                        "MILLRACE_JAVA_OPTS",
                        ProcessCoverage.addAgent(
                                MACHINE_OPTIONS + extraOptions + (optimizing ? "" : " " + FAST_STARTUP_OPTIONS)));
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        return builder;
    }

    /**
     * Starts a long-running command. Standard output goes to the given file, and standard error to a sibling with the
     * suffix {@code .err}.
     */
    public Process spawn(Path output, String... arguments) throws IOException {
        Process process = millrace(arguments)
                .redirectOutput(output.toFile())
                .redirectError(
                        output.resolveSibling(output.getFileName() + ".err").toFile())
                .start();
        processes.add(process);
        return process;
    }

    /** The exit code and output of a finished command. */
    public record Result(int exitCode, String out, String err) {}

    /** Runs a command to completion in a new process. */
    public Result run(String... arguments) throws IOException, InterruptedException {
        Path out = Files.createTempFile(directory, "out", ".txt");
        Path err = Files.createTempFile(directory, "err", ".txt");
        Process process = millrace(arguments)
                .redirectOutput(out.toFile())
                .redirectError(err.toFile())
                .start();
        processes.add(process);
        if (!process.waitFor(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
            throw new AssertionError("millrace " + List.of(arguments) + " timed out; stderr: " + Files.readString(err));
        }
        return new Result(process.exitValue(), Files.readString(out), Files.readString(err));
    }

    /**
     * Runs a command in this JVM. Use this when only its effect and output matter, because a process takes two seconds
     * to start.
     */
    public Result administer(String... arguments) {
        Map<String, String> variables = new HashMap<>(Map.of("MILLRACE_BOOTSTRAP", String.join(",", addresses())));
        security.ifPresent(files -> variables.putAll(Map.of(
                "MILLRACE_TLS_CA",
                files.caFile().toString(),
                "MILLRACE_USER",
                ADMIN,
                "MILLRACE_PASSWORD",
                ADMIN_PASSWORD)));
        return Commands.run(variables, arguments);
    }

    /** Writes the text to a temporary file, as input for a command. */
    public Path write(String text) throws IOException {
        return Files.writeString(Files.createTempFile(directory, "in", ".txt"), text);
    }

    /** Kills a broker with SIGKILL, so that no shutdown hook runs and the process flushes nothing. */
    public void kill(int id) throws InterruptedException {
        Process process = Objects.requireNonNull(brokers.remove(id));
        process.destroyForcibly();
        process.waitFor();
    }

    /** Kills a broker and empties its data directory, which may be a mount point. */
    public void killAndWipe(int id) throws IOException, InterruptedException {
        kill(id);
        WrongDisk.deleteContents(dataOf(id));
    }

    /** Returns everything that a broker has logged so far, across restarts. */
    public String log(int id) {
        try {
            return Files.readString(outputOf(id));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Stops a broker gracefully, with SIGTERM if it is a process. Returns its exit code, or 0 if it is embedded. */
    public int stop(int id) throws InterruptedException {
        if (embedded.containsKey(id)) {
            stopEmbedded(List.of(id));
            return 0;
        }
        Process process = Objects.requireNonNull(brokers.remove(id));
        process.destroy();
        return awaitExit(process);
    }

    /** Stops all embedded brokers gracefully, at the same time. */
    public void stopEmbedded() {
        stopEmbedded(List.copyOf(embedded.keySet()));
    }

    private void stopEmbedded(List<Integer> ids) {
        ids.stream()
                .map(id -> CompletableFuture.runAsync(
                        Objects.requireNonNull(embedded.remove(id))::close, Thread.ofPlatform()::start))
                .toList()
                .forEach(CompletableFuture::join);
    }

    /** Pauses the process with SIGSTOP until {@link #resume} is called. */
    public void pause(int id) throws IOException, InterruptedException {
        signal(id, "STOP");
    }

    public void resume(int id) throws IOException, InterruptedException {
        signal(id, "CONT");
    }

    /** Sends a signal to the broker's current process, if it is running. */
    private void signal(int id, String name) throws IOException, InterruptedException {
        if (embedded.containsKey(id)) {
            throw new IllegalStateException("Broker " + id + " is embedded, so it cannot receive SIG" + name);
        }
        Process process = brokers.get(id);
        if (process != null && process.isAlive()) {
            new ProcessBuilder("kill", "-" + name, Long.toString(process.pid()))
                    .inheritIO()
                    .start()
                    .waitFor();
        }
    }

    /** Kills all broker processes at the same time. Embedded brokers keep running. */
    public void killAll() throws InterruptedException {
        for (int id : List.copyOf(brokers.keySet())) {
            Objects.requireNonNull(brokers.get(id)).destroyForcibly();
        }
        for (int id : List.copyOf(brokers.keySet())) {
            kill(id);
        }
    }

    /** Waits for a process to exit and returns its exit code. */
    public static int awaitExit(Process process) throws InterruptedException {
        if (!process.waitFor(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
            throw new AssertionError("still running after " + Await.TIMEOUT + ": " + process.info());
        }
        return process.exitValue();
    }

    /** Returns the value of {@code millrace.cluster.seeds} for brokers that join this cluster. */
    public String seeds() {
        return String.join(",", http);
    }

    /** Returns the process of a broker that was started and not killed or stopped. It may have exited on its own. */
    public Optional<Process> process(int id) {
        return Optional.ofNullable(brokers.get(id));
    }

    public long pid(int id) {
        return Objects.requireNonNull(brokers.get(id)).pid();
    }

    /** Waits until a broker serves clients. Its replicas may still be catching up, or be unable to. */
    public void awaitReady(int id) {
        try {
            Await.until("broker " + id + " is ready", () -> {
                brokers.forEach((other, process) -> requireAlive(other, process.isAlive()));
                embedded.forEach((other, broker) -> requireAlive(other, broker.isAlive()));
                return isServing(id);
            });
        } catch (AssertionError e) {
            String ready = get(id, "/ready").map(HttpResponse::body).orElse("no response");
            String logs = startedIds().stream()
                    .map(other -> "--- broker " + other + ":\n" + tail(outputOf(other)))
                    .collect(Collectors.joining("\n"));
            throw new AssertionError(e.getMessage() + "; /ready returned: " + ready + "; last log lines:\n" + logs, e);
        }
    }

    private static void requireAlive(int id, boolean isAlive) {
        if (!isAlive) {
            throw new AssertionError("broker " + id + " has exited");
        }
    }

    /** Returns the brokers that were started and not killed or stopped. */
    private List<Integer> startedIds() {
        return layout.ids().stream()
                .filter(id -> brokers.containsKey(id) || embedded.containsKey(id))
                .toList();
    }

    public boolean isServing(int id) {
        return get(id, "/ready")
                .filter(response ->
                        response.statusCode() == 200 || response.body().contains("CATCHING_UP"))
                .isPresent();
    }

    /** Waits until any broker reports a controller over HTTP, and returns the controller's broker id. */
    public int awaitController() {
        Callable<Optional<Integer>> controller = () -> startedIds().stream()
                .flatMap(id -> page(id, "/api/v1/controller").stream())
                .map(page -> page.path("brokerId").asInt())
                .filter(id -> id != 0)
                .findFirst();
        return Await.until("there is a controller", controller, Optional::isPresent)
                .orElseThrow();
    }

    /** Waits until a broker reports a running leader for the partition over HTTP, and returns the leader's id. */
    public int awaitLeader(String topic, int partition) {
        String what = "partition " + topic + "-" + partition + " has a leader";
        return Await.until(what, () -> leader(topic, partition), Optional::isPresent)
                .orElseThrow();
    }

    private Optional<Integer> leader(String topic, int partition) {
        for (int id : startedIds()) {
            Optional<Integer> leader = partition(id, topic, partition)
                    .map(json -> json.path("leader"))
                    .filter(JsonNode::isInt)
                    .map(JsonNode::intValue)
                    .filter(startedIds()::contains);
            if (leader.isPresent()) {
                return leader;
            }
        }
        return Optional.empty();
    }

    /** Returns a broker's HTTP status page for a partition. */
    public Optional<JsonNode> partition(int broker, String topic, int partition) {
        return page(broker, "/api/v1/topics/" + topic + "/partitions/" + partition);
    }

    /** Returns a broker's JSON response for the path, or empty if the request fails. */
    public Optional<JsonNode> page(int broker, String path) {
        return get(broker, path)
                .filter(response -> response.statusCode() == 200)
                .map(response -> json(response.body()));
    }

    private static JsonNode json(String text) {
        try {
            return JSON.readTree(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public Optional<HttpResponse<String>> get(int id, String path) {
        return send(id, path, HttpRequest.newBuilder().timeout(Duration.ofSeconds(5)));
    }

    /** Calls an action of the HTTP API, such as {@code create-user}. Returns empty if the broker does not respond. */
    public Optional<HttpResponse<String>> post(int id, String action, Map<String, ?> fields) {
        HttpRequest.Builder request = HttpRequest.newBuilder()
                .timeout(Await.TIMEOUT)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(
                        JSON.valueToTree(fields).toString()));
        return send(id, "/api/v1/actions/" + action, request);
    }

    private Optional<HttpResponse<String>> send(int id, String path, HttpRequest.Builder request) {
        request.uri(URI.create((security.isPresent() ? "https://" : "http://") + http.get(id - 1) + path));
        security.ifPresent(files -> request.header("Authorization", ADMIN_AUTHORIZATION));
        try {
            return Optional.of(httpClient.send(request.build(), HttpResponse.BodyHandlers.ofString()));
        } catch (IOException e) {
            return Optional.empty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    public static String tail(Path file) {
        try {
            List<String> lines = Files.readAllLines(file);
            return String.join("\n", lines.subList(Math.max(0, lines.size() - 40), lines.size()));
        } catch (IOException e) {
            return "(no " + file + ")";
        }
    }

    /** Kills only the processes that this cluster started, stops its embedded brokers, and releases its ports. */
    @Override
    public void close() {
        ProcessCoverage.save(processes);
        for (Process process : processes) {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
        stopEmbedded();
        layout.close();
    }

    /** Declares stopped brokers lost, and starts them. They then join even if a partition needs their data. */
    public void startAsLost(List<Integer> ids) throws IOException, InterruptedException {
        declareLost(ids);
        startAll(ids);
    }

    /** Declares stopped brokers lost. */
    public void declareLost(List<Integer> ids) {
        for (int id : ids) {
            // The controller may not have noticed yet that the broker is down.
            Await.until(
                    "broker " + id + " is declared lost",
                    () -> administer("broker", "declare-lost", "" + id),
                    result -> result.exitCode() == 0);
        }
    }

    /** Runs {@code millrace cluster recover} and confirms its plan. Returns the output of the confirmation. */
    public String recoverPartitions(String... options) {
        List<String> command = new ArrayList<>(List.of("cluster", "recover"));
        command.addAll(List.of(options));
        // A plan changes while replicas are still opening, and its code is then refused.
        return Await.untilReturned(() -> {
            Result plan = administer(command.toArray(String[]::new));
            int code = plan.out().lastIndexOf(" --confirm ");
            Result result = code < 0 || plan.exitCode() != 0 || plan.out().contains("able to elect a leader")
                    ? plan
                    : administer(Stream.concat(
                                    command.stream(),
                                    Stream.of(plan.out().substring(code).strip().split(" ", -1)))
                            .toArray(String[]::new));
            if (result.exitCode() != 0 || !result.out().contains("\nRecovered ")) {
                throw new AssertionError("the recovery has not completed: " + result);
            }
            return result.out();
        });
    }
}
