package io.millrace.cli.quickstart;

import io.millrace.cli.quickstart.state.BasePorts;
import io.millrace.cli.quickstart.state.ClusterPlan;
import io.millrace.cli.quickstart.state.QuickstartDirectory;
import io.millrace.cli.quickstart.state.QuickstartList;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ConnectionOptions.DurationConverter;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToIntBiFunction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace quickstart} command. It checks the options, and {@link Quickstart} performs the action. */
@Command(
        name = "quickstart",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        customSynopsis = "millrace quickstart [start|status|stop] [OPTION...]",
        description = "Start a local cluster of three brokers and send a file through it."
                + " Manage it with 'quickstart status' and 'quickstart stop'.",
        footer = {"", "Later starts with the same data directory reuse --secure, --tiered and the ports."})
public final class QuickstartCommand implements Callable<Integer> {
    private final Console console;
    private final ToIntBiFunction<Console, String[]> cli;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    @Parameters(
            arity = "0..1",
            paramLabel = "ACTION",
            description = {
                "start (the default): start brokers on 127.0.0.1, produce a file to a replicated topic and consume it"
                        + " again.",
                "status: show the running brokers.",
                "stop: stop the brokers and the demo. The data is kept for the next start."
            })
    private String action = "start";

    @Option(
            names = "--brokers",
            paramLabel = "N",
            description = "1 to " + BasePorts.BROKERS_MAX + ". A larger N grows the cluster. Default: as many as the"
                    + " data directory has, or 3.")
    private @Nullable Integer brokers;

    @Option(
            names = "--demo",
            description = "Also run 'millrace demo', an order-processing workload, in the background.")
    private boolean demo;

    @Option(names = "--secure", description = "Use TLS, authentication and ACLs, with the files in DIR/security.")
    private boolean secure;

    @Option(names = "--tiered", description = "Give the brokers an object store for tiered topics, in DIR/store.")
    private boolean tiered;

    @Option(
            names = "--fixed-heap",
            description = "For benchmarks: give each broker a fixed heap of 1 GiB and the optimizing compiler. By"
                    + " default, the heaps grow with the load, and a small machine uses only the quick compiler.")
    private boolean fixedHeap;

    @Option(names = "--file", paramLabel = "FILE", description = "The file to produce. Default: Millrace's README.md.")
    private @Nullable Path file;

    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "The directory for data, configuration and logs. Default: $MILLRACE_QUICKSTART_DATA_DIR if"
                    + " it is set; otherwise 'data' in a checkout, or ~/.local/state/millrace/data (on Windows,"
                    + " %%LOCALAPPDATA%%\\millrace\\data).")
    private @Nullable String dataDir;

    @Option(
            names = "--base-port",
            paramLabel = "N",
            description = "Use the client ports N, N+1, ... Default: $MILLRACE_QUICKSTART_BASE_PORT or 9092.")
    private @Nullable String basePort;

    @Option(
            names = "--http-base-port",
            paramLabel = "N",
            description = "Use the HTTP ports N, N+1, ... Default: $MILLRACE_QUICKSTART_HTTP_BASE_PORT or 9192.")
    private @Nullable String httpBasePort;

    @Option(
            names = "--cluster-base-port",
            paramLabel = "N",
            description = "Use the cluster ports N, N+1, ... The replication ports start at N+" + BasePorts.BROKERS_MAX
                    + ". Default: $MILLRACE_QUICKSTART_CLUSTER_BASE_PORT or 9292.")
    private @Nullable String clusterBasePort;

    @Option(
            names = "--timeout",
            paramLabel = "TIME",
            converter = DurationConverter.class,
            description = "How long to wait until the cluster is ready. Default: 120s.")
    private Duration timeout = Duration.ofMinutes(2);

    /**
     * Creates the command.
     *
     * @param cli runs another command of the CLI, and returns its exit status
     */
    public QuickstartCommand(Console console, ToIntBiFunction<Console, String[]> cli) {
        this.console = console;
        this.cli = cli;
    }

    @Override
    public Integer call() throws InterruptedException {
        Launcher launcher = Launcher.of(console.environment()).orElseThrow(this::missingLauncher);
        QuickstartList quickstarts = QuickstartList.of(console.environment()).orElseThrow(this::missingLauncher);
        Path path =
                orVariable(dataDir, "DATA_DIR").map(Path::of).orElseGet(() -> Quickstart.defaultDirectory(quickstarts));
        try {
            QuickstartDirectory directory = QuickstartDirectory.at(path);
            Quickstart quickstart = new Quickstart(console, cli, launcher, quickstarts, directory);
            switch (action) {
                case "start" -> quickstart.start(() -> plan(directory), startOptions(launcher));
                case "stop" -> quickstart.stop();
                case "status" -> {
                    return quickstart.status() ? ExitStatus.OK : ExitStatus.FAILED;
                }
                default -> throw usageError("unknown action '" + action + "'; use start, status or stop");
            }
            return ExitStatus.OK;
        } catch (Commands.Failure e) {
            return e.status();
        } catch (IOException | UncheckedIOException e) {
            throw new CliException("the quickstart in " + path + " failed: " + e);
        }
    }

    /** Combines the options, the variables and the last start of the directory, in this order of precedence. */
    ClusterPlan plan(QuickstartDirectory directory) {
        int existing = directory.brokers();
        int count = Objects.requireNonNullElse(brokers, existing > 0 ? existing : ClusterPlan.FAULT_TOLERANT_BROKERS);
        if (count < 1 || count > BasePorts.BROKERS_MAX) {
            throw usageError("--brokers is " + count + ", but must be 1 to " + BasePorts.BROKERS_MAX);
        }
        if (count < existing) {
            throw usageError("--brokers is " + count + ", but " + directory.root() + " has " + existing
                    + " brokers; use " + existing + " or more, or another --data-dir");
        }
        BasePorts previous = directory.config(existing).ports();
        BasePorts ports = new BasePorts(
                orVariable(basePort, "BASE_PORT").map(this::port).orElse(previous.client()),
                orVariable(httpBasePort, "HTTP_BASE_PORT").map(this::port).orElse(previous.http()),
                orVariable(clusterBasePort, "CLUSTER_BASE_PORT").map(this::port).orElse(previous.cluster()));
        ports.usedTwice(count).ifPresent(port -> {
            throw usageError("port " + port + " would be used twice; choose base ports that are at least 10 apart");
        });
        return ClusterPlan.of(directory, count, ports, secure, tiered);
    }

    private Quickstart.StartOptions startOptions(Launcher launcher) {
        Path produced = Objects.requireNonNullElse(file, launcher.home().resolve("README.md"));
        if (!Files.isRegularFile(produced) || !Files.isReadable(produced)) {
            throw usageError("cannot read the file '" + produced + "'");
        }
        return new Quickstart.StartOptions(produced, demo, fixedHeap, timeout);
    }

    private Optional<String> orVariable(@Nullable String option, String name) {
        return Optional.ofNullable(option)
                .or(() -> Optional.ofNullable(console.environment().get("MILLRACE_QUICKSTART_" + name)))
                .filter(value -> !value.isEmpty());
    }

    private int port(String text) {
        int port = text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : 0;
        if (port < 1 || port > BasePorts.MAX) {
            throw usageError("'" + text + "' is not a port from 1 to " + BasePorts.MAX);
        }
        return port;
    }

    private ParameterException missingLauncher() {
        return usageError("the quickstart starts its brokers through the launcher; run it with bin/millrace, or with"
                + " bin\\millrace.cmd on Windows");
    }

    private ParameterException usageError(String problem) {
        return new ParameterException(spec.commandLine(), problem);
    }
}
