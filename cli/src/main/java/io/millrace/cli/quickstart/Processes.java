package io.millrace.cli.quickstart;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.cli.quickstart.state.BasePorts;
import io.millrace.cli.quickstart.state.BrokerConfig;
import io.millrace.cli.quickstart.state.ClusterPlan;
import io.millrace.cli.quickstart.state.PidFile;
import io.millrace.cli.quickstart.state.QuickstartDirectory;
import io.millrace.cli.support.CliException;
import io.millrace.protocol.PlatformFiles;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The background processes of one data directory: the brokers, the demo and the training of the AOT cache. Windows has
 * no SIGTERM, so a stop kills them there. That is safe, because acknowledged records are on disk.
 */
final class Processes {
    /** A broker first transfers leadership, and exits after {@code millrace.shutdown-timeout} at the latest. */
    private static final Duration BROKER_STOP_TIMEOUT = Duration.ofSeconds(35);

    private static final Duration HELPER_STOP_TIMEOUT = Duration.ofSeconds(10);

    private static final String TRAINING_NOTICE = """
            'millrace class-archives' now runs once in the background, so that later starts and commands are faster.
            It takes a few minutes of idle CPU time and 1 GiB of memory. 'quickstart stop' also ends it.""";

    /** Only the C1 compiler. Its default code cache would be too small for a broker. */
    private static final String QUICK_COMPILER_OPTIONS = "-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m";

    private static final long POLL_MILLIS = 100;
    private static final int TAIL_LINES = 15;

    private final Launcher launcher;
    private final QuickstartDirectory directory;
    private final PrintStream out;

    Processes(Launcher launcher, QuickstartDirectory directory, PrintStream out) {
        this.launcher = launcher;
        this.directory = directory;
        this.out = out;
    }

    /** Starts the brokers of the plan that are not running, and returns the pids of all its brokers by id. */
    Map<Integer, Long> startBrokers(ClusterPlan plan, boolean fixedHeap, Map<String, String> environment)
            throws IOException {
        Map<String, String> variables = new HashMap<>(environment);
        variables.put("MILLRACE_QUICKSTART_HEAP", fixedHeap ? "fixed" : "shared");
        if (!fixedHeap && plan.prefersQuickCompiler(Runtime.getRuntime().availableProcessors())) {
            variables.merge("MILLRACE_JAVA_OPTS", QUICK_COMPILER_OPTIONS, (user, ours) -> ours + " " + user);
        }
        Map<Integer, Long> pids = new HashMap<>();
        for (int id : plan.ids()) {
            Optional<ProcessHandle> running = directory.pidFile(id).process();
            pids.put(id, (running.isPresent() ? running.get() : startBroker(plan, id, variables)).pid());
        }
        return pids;
    }

    private ProcessHandle startBroker(ClusterPlan plan, int id, Map<String, String> environment) throws IOException {
        Path home = directory.broker(id);
        if (!Files.isDirectory(home)) {
            // It will hold records and password hashes.
            Files.createDirectory(home, PlatformFiles.permissions(home, "rwx------"));
        }
        Path config = Files.writeString(
                directory.configFile(id), BrokerConfig.of(plan, id).text());
        ProcessHandle broker =
                launcher.start(environment, directory.consoleLog(id), "broker", "start", "--config", config.toString());
        directory.pidFile(id).write(broker);
        return broker;
    }

    /**
     * Starts the demo unless it is running, and returns when it has created its topics. Each of its requests has a
     * timeout, so it either starts or exits.
     */
    void startDemo(Map<String, String> environment) throws IOException, InterruptedException {
        PidFile pidFile = directory.demoPidFile();
        if (pidFile.process().isPresent()) {
            return;
        }
        out.println("$ millrace demo &");
        Map<String, String> variables = new HashMap<>(environment);
        variables.put("MILLRACE_JAVA_OPTS", "-Xmx256m " + environment.getOrDefault("MILLRACE_JAVA_OPTS", ""));
        pidFile.write(launcher.start(variables, directory.demoLog(), "demo"));
        while (true) {
            boolean exited = pidFile.process().isEmpty();
            Optional<String> started = new String(Files.readAllBytes(directory.demoLog()), UTF_8)
                    .lines()
                    .filter(line -> line.contains("demo is running"))
                    .findFirst();
            if (started.isPresent()) {
                out.println(started.get());
                return;
            }
            if (exited) {
                throw new CliException("the brokers are running, but the demo failed: " + tail(directory.demoLog()));
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /**
     * Runs {@code millrace class-archives} in the background, unless it is still running. It exits at once if the
     * caches are up to date. Otherwise it runs a training cluster, so the user gets a notice.
     */
    void startTraining(Map<String, String> environment) {
        PidFile pidFile = directory.trainingPidFile();
        if (PlatformFiles.IS_WINDOWS || pidFile.process().isPresent()) {
            return;
        }
        try {
            pidFile.write(launcher.startAtLowPriority(environment, directory.trainingLog(), "class-archives"));
            if (environment.containsKey("MILLRACE_QUICKSTART_CACHES_MISSING")) {
                out.println();
                out.println(TRAINING_NOTICE);
            }
        } catch (IOException e) {
            out.println("cannot run 'millrace class-archives', so later starts will not be faster: " + e.getMessage());
        }
    }

    /** Stops the demo before the brokers, so that it can leave its groups. */
    void stop() throws IOException, InterruptedException {
        stopHelper("class-archives", directory.trainingPidFile());
        stopHelper("demo", directory.demoPidFile());

        // Stop all brokers at once. Otherwise the last ones would hold useless elections.
        List<Integer> running = directory.runningIds();
        running.forEach(id -> directory.pidFile(id).process().ifPresent(ProcessHandle::destroy));
        for (int id : running) {
            if (!awaitExit(directory.pidFile(id), BROKER_STOP_TIMEOUT)) {
                out.println(
                        "broker " + id + " did not stop within " + BROKER_STOP_TIMEOUT.toSeconds() + " s; killing it");
                kill(directory.pidFile(id));
            }
            out.println("broker " + id + " stopped");
        }
        for (int id : BasePorts.ids(directory.brokers())) {
            directory.pidFile(id).delete();
        }
        out.println(running.isEmpty() ? "nothing is running" : "the data is kept in " + directory.root());
    }

    private void stopHelper(String name, PidFile pidFile) throws IOException, InterruptedException {
        if (pidFile.process().isPresent()) {
            pidFile.process().ifPresent(ProcessHandle::destroy);
            if (!awaitExit(pidFile, HELPER_STOP_TIMEOUT)) {
                kill(pidFile);
            }
            out.println(name + " stopped");
        }
        pidFile.delete();
    }

    private static void kill(PidFile pidFile) {
        pidFile.process().ifPresent(ProcessHandle::destroyForcibly);
    }

    private static boolean awaitExit(PidFile pidFile, Duration timeout) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        while (pidFile.process().isPresent()) {
            if (System.nanoTime() - deadlineNanos > 0) {
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return true;
    }

    /** Returns the end of a broker's log, or of its console output if it has not logged anything. */
    String lastOutput(int id) {
        Path log = directory.log(id).toFile().length() > 0 ? directory.log(id) : directory.consoleLog(id);
        return "--- last lines of " + log + "\n" + tail(log);
    }

    private static String tail(Path file) {
        Deque<String> lines = new ArrayDeque<>();
        try (BufferedReader reader = new BufferedReader(new InputStreamReader(Files.newInputStream(file), UTF_8))) {
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                lines.add(line);
                if (lines.size() > TAIL_LINES) {
                    lines.remove();
                }
            }
        } catch (IOException e) {
            return "cannot read " + file + ": " + e;
        }
        return String.join("\n", lines);
    }
}
