package io.millrace.cli.quickstart;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.millrace.cli.admin.WaitReadyCommand;
import io.millrace.cli.quickstart.state.BasePorts;
import io.millrace.cli.quickstart.state.ClusterPlan;
import io.millrace.cli.quickstart.state.QuickstartDirectory;
import io.millrace.cli.quickstart.state.QuickstartList;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Contexts;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.ShutdownHooks;
import io.millrace.protocol.PlatformFiles;
import io.millrace.protocol.text.TerminalText;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.ToIntBiFunction;
import java.util.stream.Stream;
import picocli.CommandLine;

/** The actions of the quickstart on one data directory. */
final class Quickstart {
    private static final int EXIT_INTERRUPTED = 130;

    /** Windows takes two seconds to refuse a connection. A listener on this machine accepts one at once. */
    private static final int CONNECT_TIMEOUT_MILLIS = 200;

    private final Console console;
    private final ToIntBiFunction<Console, String[]> cli;
    private final Launcher launcher;
    private final QuickstartList quickstarts;
    private final QuickstartDirectory directory;
    private final Processes processes;

    /** It ignores write errors, so the brokers are stopped even if the terminal is gone. */
    private final PrintStream out;

    /** The options of a start that the data directory does not keep. */
    record StartOptions(Path file, boolean demo, boolean fixedHeap, Duration timeout) {}

    Quickstart(
            Console console,
            ToIntBiFunction<Console, String[]> cli,
            Launcher launcher,
            QuickstartList quickstarts,
            QuickstartDirectory directory) {
        this.console = console;
        this.cli = cli;
        this.launcher = launcher;
        this.quickstarts = quickstarts;
        this.directory = directory;
        this.out = TerminalText.escaping(new PrintStream(console.out(), true, UTF_8));
        this.processes = new Processes(launcher, directory, out);
    }

    static Path defaultDirectory(QuickstartList quickstarts) {
        return quickstarts.stateDirectory().resolve("data");
    }

    /**
     * Waits for any other start in this directory, and then starts the cluster. Two starts at once would start the same
     * broker twice, and each would consume the file of the other.
     *
     * @param planner reads the directory, which the other start changes
     */
    void start(Supplier<ClusterPlan> planner, StartOptions options) throws IOException, InterruptedException {
        if (!Files.isDirectory(directory.root())) {
            checkPorts(planner.get(), List.of());
            createDirectory();
        }
        try (FileChannel lock = FileChannel.open(directory.startLock(), CREATE, WRITE)) {
            if (lock.tryLock() == null) {
                out.println("waiting for another quickstart in " + directory.root());
                var _ = lock.lock();
            }
            startExclusively(planner.get(), options);
        }
    }

    private void createDirectory() {
        try {
            Files.createDirectories(directory.root());
        } catch (IOException e) {
            throw new CliException("cannot create " + directory.root() + "; choose another directory with --data-dir");
        }
    }

    private void startExclusively(ClusterPlan plan, StartOptions options) throws IOException, InterruptedException {
        int brokersBefore = directory.brokers();
        List<Integer> running = directory.runningIds();
        Map<String, String> clientEnvironment = Commands.environmentFor(plan, console.environment());
        Commands commands = new Commands(cli, console, clientEnvironment);
        checkPorts(plan, running);
        if (plan.tiered() && !directory.isTiered() && !running.isEmpty()) {
            throw new CliException("the cluster is running without an object store; first run " + stopCommand());
        }
        if (plan.secure() && !Files.isDirectory(directory.security())) {
            createSecurityFiles(commands, running);
        }
        out.println((running.size() == plan.brokers() ? "already running" : "starting brokers on " + BasePorts.HOST)
                + ", with data in " + directory.root());
        if (running.isEmpty()) {
            startBrokersOrStopOnSignal(plan, options);
        } else {
            startBrokers(plan, options);
        }
        new RoundTrip(plan, commands, out, console.err()).run(options.file(), brokersBefore);
        if (options.demo()) {
            processes.startDemo(clientEnvironment);
        }
        boolean isDefaultDirectory = directory.equals(QuickstartDirectory.at(defaultDirectory(quickstarts)));
        Shell shell = PlatformFiles.IS_WINDOWS ? Shell.CMD : Shell.POSIX;
        NextSteps.of(plan, shell, launcher.typedName(), isDefaultCluster(), isDefaultDirectory)
                .forEach(out::println);
        processes.startTraining(console.environment());
    }

    void stop() throws IOException, InterruptedException {
        processes.stop();
    }

    /** Prints the processes, and returns whether all brokers are running and ready. */
    boolean status() throws InterruptedException {
        if (directory.runningIds().isEmpty()) {
            out.println("nothing is running; start a cluster with 'millrace quickstart'");
            return false;
        }
        Map<Integer, Long> pids = new TreeMap<>();
        for (int id : BasePorts.ids(directory.brokers())) {
            Optional<Long> pid = directory.pidFile(id).process().map(ProcessHandle::pid);
            if (pid.isPresent()) {
                pids.put(id, pid.get());
                out.println("broker " + id + ": process " + pid.get() + ", client port "
                        + directory.config(id).ports().clientPort(id) + ", log " + directory.log(id));
            } else {
                out.println("broker " + id + ": not running");
            }
        }
        directory
                .demoPidFile()
                .process()
                .ifPresent(demo -> out.println("demo: process " + demo.pid() + ", log " + directory.demoLog()));
        directory
                .trainingPidFile()
                .process()
                .ifPresent(training ->
                        out.println("class-archives: process " + training.pid() + ", log " + directory.trainingLog()));
        return !pids.isEmpty() && waitReady(pids, "--once") && pids.size() == directory.brokers();
    }

    /** Runs before any broker starts, so that a port conflict gives a clear error. */
    private void checkPorts(ClusterPlan plan, List<Integer> running) {
        BasePorts ports = plan.ports();
        Map<Integer, String> options = new TreeMap<>();
        for (int id : plan.ids()) {
            if (!running.contains(id)) {
                options.put(ports.clientPort(id), "--base-port");
                options.put(ports.httpPort(id), "--http-base-port");
                options.put(ports.clusterPort(id), "--cluster-base-port");
                options.put(ports.replicationPort(id), "--cluster-base-port");
            }
        }
        options.keySet().removeIf(port -> !isInUse(port));
        options.forEach((port, option) -> console.err()
                .println(
                        "millrace: port " + port + " is in use by another program; choose other ports with " + option));
        if (!options.isEmpty()) {
            throw new Commands.Failure(ExitStatus.FAILED);
        }
    }

    @SuppressWarnings("AddressSelection") // The host is an IP address.
    private static boolean isInUse(int port) {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(new InetSocketAddress(BasePorts.HOST, port), CONNECT_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Creates the certificates of all brokers at once, so that the cluster can grow. An interrupted attempt leaves no
     * security directory.
     */
    private void createSecurityFiles(Commands commands, List<Integer> running) throws IOException {
        if (directory.isSecure()) {
            throw new CliException(
                    directory.security() + " is missing; restore it, or start again with another --data-dir");
        }
        if (!running.isEmpty()) {
            throw new CliException("the cluster is running without security; first run " + stopCommand());
        }
        out.println("creating a CA, certificates and the user 'admin' in " + directory.security());
        Path partial = Path.of(directory.security() + ".new");
        if (Files.exists(partial)) {
            try (Stream<Path> files = Files.walk(partial)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
        OutputStream quiet = OutputStream.nullOutputStream();
        String path = partial.toString();
        String validity = "--days=3000";
        commands.runTo(quiet, "security", "init", path, "--brokers=" + BasePorts.BROKERS_MAX, validity, "--no-context");
        commands.runTo(quiet, "security", "issue-client", path, QuickstartDirectory.ADMIN, validity);
        Files.move(partial, directory.security());
    }

    /** On Ctrl-C, waits for the starting thread to end and then stops the brokers, so that none starts afterwards. */
    private void startBrokersOrStopOnSignal(ClusterPlan plan, StartOptions options) {
        Thread starter = Thread.currentThread();
        CompletableFuture<Boolean> ended = new CompletableFuture<>();
        Runnable onSignal = () -> {
            starter.interrupt();
            ended.join();
            out.println();
            out.println("interrupted");
            try {
                processes.stop();
            } catch (IOException | InterruptedException e) {
                console.err().println("millrace: cannot stop the brokers: " + e + "; run " + stopCommand());
            }
            Runtime.getRuntime().halt(EXIT_INTERRUPTED);
        };
        ShutdownHooks.run(onSignal, () -> {
            try {
                startBrokers(plan, options);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (InterruptedException e) {
                throw new CliException("interrupted; stop the brokers with " + stopCommand());
            } finally {
                ended.complete(true);
            }
        });
    }

    private void startBrokers(ClusterPlan plan, StartOptions options) throws IOException, InterruptedException {
        Map<Integer, Long> pids = processes.startBrokers(plan, options.fixedHeap(), console.environment());
        quickstarts.add(directory);
        Duration timeout = options.timeout();
        if (!waitReady(pids, "--timeout=" + Math.max(1, timeout.toSeconds()))) {
            plan.ids().forEach(id -> console.err().println(processes.lastOutput(id)));
            throw new CliException("the cluster is not ready; stop it with " + stopCommand());
        }
    }

    private boolean waitReady(Map<Integer, Long> pids, String option) throws InterruptedException {
        List<String> arguments = new ArrayList<>(List.of(option));
        pids.forEach((id, pid) -> arguments.add(
                "--broker=" + id + "," + directory.config(id).ports().httpAddress(id) + "," + pid));
        if (directory.isSecure()) {
            arguments.add("--tls-ca=" + directory.caFile());
        }
        // Called directly, so that an interrupt reaches the caller.
        return CommandLine.populateCommand(new WaitReadyCommand(console), arguments.toArray(String[]::new))
                        .call()
                == ExitStatus.OK;
    }

    /** Returns whether a command without connection options uses this cluster. */
    boolean isDefaultCluster() {
        Map<String, String> environment = console.environment();
        try {
            return environment
                            .getOrDefault(ConnectionOptions.BOOTSTRAP_VARIABLE, "")
                            .isBlank()
                    && Contexts.load(environment).current().isEmpty()
                    && quickstarts.oldestRunning().equals(Optional.of(directory));
        } catch (CliException corruptContexts) {
            return false;
        }
    }

    private String stopCommand() {
        return "'millrace quickstart stop --data-dir " + directory.root() + "'";
    }
}
