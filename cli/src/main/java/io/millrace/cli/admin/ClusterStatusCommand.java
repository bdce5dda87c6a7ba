package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ErrorFormatter;
import io.millrace.cli.support.Json;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.common.MillraceException;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code millrace cluster status} command. */
@Command(
        name = "status",
        mixinStandardHelpOptions = true,
        description =
                "Check the health of every broker. Shows leaders, replicas, lag, and any problems with advice on fixing them."
                        + " With --wait, the exit code shows whether the status is OK.",
        footer = {
            "",
            "Columns:",
            "  LEADERS           partitions that the broker leads",
            "  REPLICAS          partitions of which the broker has a replica",
            "  UNDER-REPLICATED  partitions that it leads with a follower down or behind,",
            "                    plus partitions without a leader",
            "  MAX LAG           log entries by which its slowest follower is behind",
            "  ONLINE            partitions of the topic that have a leader",
            "  BROKER N          1/3 means that broker N leads 1 of the 3 partitions of",
            "                    the topic that it hosts"
        })
final class ClusterStatusCommand implements Runnable {
    /** The ANSI sequence that moves the cursor to the top left and clears the screen. */
    private static final String CLEAR = "\u001b[H\u001b[2J";

    private static final String DEFAULT_INTERVAL = "2s";

    private final Console console;

    @Mixin
    private final ConnectionOptions connection = new ConnectionOptions();

    @Option(names = "--json", description = "Print JSON instead of tables. With --watch, print one document per line.")
    private boolean json;

    @Nullable @Option(
            names = "--watch",
            paramLabel = "TIME",
            arity = "0..1",
            fallbackValue = DEFAULT_INTERVAL,
            converter = ConnectionOptions.DurationConverter.class,
            description = "Refresh at this interval until interrupted. Default interval: " + DEFAULT_INTERVAL + ".")
    private Duration watch;

    @Mixin
    private final WaitOption wait = new WaitOption();

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    ClusterStatusCommand(Console console) {
        this.console = console;
    }

    @Override
    public void run() {
        if (watch != null && wait.isSet()) {
            throw new ParameterException(spec.commandLine(), "--watch cannot be combined with --wait");
        }
        try (MillraceClient client = connection.client(console)) {
            if (watch == null) {
                ClusterStatus status = wait.check(console, () -> read(client.admin()), ClusterStatus::problemNames);
                console.print(render(client.admin(), status));
                if (wait.isSet() && !status.isHealthy()) {
                    throw new CliException("timed out waiting for the status OK; solve the problems above");
                }
                return;
            }
            while (true) {
                console.print((json ? "" : CLEAR) + renderOrError(client.admin()));
                Thread.sleep(watch.toMillis());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static ClusterStatus read(Admin admin) {
        ClusterDescription cluster = admin.describeCluster();
        return new ClusterStatus(
                cluster,
                admin.listBrokers(),
                admin.listTopics(true),
                admin.describeHealth(cluster.brokers()),
                Instant.now());
    }

    private String render(Admin admin, ClusterStatus status) {
        return json ? status.toJson().line() : status.text() + (status.isHealthy() ? rebalanceHint(admin) : "");
    }

    /** Returns a rebalancing hint for a healthy cluster. */
    private static String rebalanceHint(Admin admin) {
        try {
            return ClusterStatus.rebalanceHint(admin.rebalanceReplicas(true));
        } catch (MillraceException e) {
            return ""; // a new problem will show up in the next status
        }
    }

    /** Renders errors instead of throwing them, so that {@code --watch} keeps running until the cluster recovers. */
    private String renderOrError(Admin admin) {
        try {
            return render(admin, read(admin));
        } catch (MillraceException e) {
            String error = ErrorFormatter.describe(e);
            return json
                    ? Json.line(out -> {
                        out.writeStartObject();
                        out.writeStringField("error", error);
                        out.writeEndObject();
                    })
                    : "millrace: " + error + "\n";
        }
    }
}
