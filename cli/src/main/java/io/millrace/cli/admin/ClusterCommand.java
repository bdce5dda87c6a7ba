package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.admin.ClusterDescription.BrokerDescription;
import io.millrace.client.admin.LeaderRebalancePlan;
import io.millrace.client.admin.ReplicaRebalancePlan;
import java.util.OptionalInt;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code millrace cluster} command and its rebalancing subcommands. */
@Command(
        name = "cluster",
        mixinStandardHelpOptions = true,
        description = "Show the brokers and the controller, check the cluster's health, and rebalance it.")
public final class ClusterCommand extends ClientCommand {
    @Option(names = "--json", description = "Print JSON instead of a table.")
    private boolean json;

    private ClusterCommand(Console console) {
        super(console);
    }

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new ClusterCommand(console))
                .addSubcommand(new ClusterStatusCommand(console))
                .addSubcommand(VoterCommands.commandLine(console))
                .addSubcommand(FeaturesCommand.commandLine(console))
                .addSubcommand(StalledWritesCommand.commandLine(console))
                .addSubcommand(new RecoverPartitionsCommand(console))
                .addSubcommand(new RebalanceLeaders(console))
                .addSubcommand(new RebalanceReplicas(console));
    }

    @Override
    protected void run(MillraceClient client) {
        ClusterDescription cluster = client.admin().describeCluster();
        console.print(json ? toJson(cluster).line() : table(cluster));
    }

    private static String table(ClusterDescription cluster) {
        Table table = new Table("BROKER", "ADDRESS", "HTTP", "STATE");
        Table listeners = new Table("BROKER", "LISTENER", "ADDRESS", "SECURITY");
        for (BrokerDescription broker : cluster.brokers()) {
            boolean isController = cluster.controllerId().equals(OptionalInt.of(broker.id()));
            String state = (broker.alive() ? "up" : "down") + (isController ? ", controller" : "");
            table.row(broker.id(), broker.address(), broker.httpAddress(), state);
            broker.listeners()
                    .forEach(one -> listeners.row(broker.id(), one.name(), one.address(), one.securityProtocol()));
        }
        boolean hasListeners = cluster.brokers().stream()
                .anyMatch(broker -> !broker.listeners().isEmpty());
        return "cluster " + cluster.clusterId() + "\n" + table + (hasListeners ? "\n" + listeners : "");
    }

    @Command(
            name = "rebalance-leaders",
            mixinStandardHelpOptions = true,
            description = "Balance partition leaders across the brokers by count and load."
                    + " Lists the first 1,000 transfers.",
            footer = {"", "Load is relative to the mean of all brokers, which is 100 %%."})
    static final class RebalanceLeaders extends ClientCommand {
        @Option(names = "--dry-run", description = "Show the planned leadership transfers without starting them.")
        private boolean dryRun;

        RebalanceLeaders(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            console.print(format(client.admin().rebalanceLeaders(dryRun), dryRun));
        }

        static String format(LeaderRebalancePlan plan, boolean dryRun) {
            Table transfers = new Table("PARTITION", "FROM", "TO", "REASON");
            plan.transfers()
                    .forEach(transfer -> transfers.row(
                            transfer.topic() + "-" + transfer.partition(),
                            transfer.from(),
                            transfer.to(),
                            transfer.reason()));
            Table brokers = new Table("BROKER", "LOAD BEFORE", "LOAD AFTER");
            plan.brokers()
                    .forEach(load ->
                            brokers.row(load.brokerId(), Text.percent(load.before()), Text.percent(load.after())));
            return plan.transfers().isEmpty()
                    ? "leaders are already balanced\n" + brokers
                    : (dryRun ? "would move " : "moving ")
                            + Text.count(plan.transfers().size(), "leader", "leaders") + "\n" + transfers + brokers;
        }
    }

    @Command(
            name = "rebalance-replicas",
            mixinStandardHelpOptions = true,
            description =
                    "Balance replicas across the brokers by count, write rate and size, relative to each broker's capacity."
                            + " Use it after adding a broker. Replicas move a few at a time; follow the progress with"
                            + " 'millrace broker list'.",
            footer = {"", "Load is relative to the mean of all brokers, which is 100 %%."})
    static final class RebalanceReplicas extends ClientCommand {
        @Option(names = "--dry-run", description = "Show the planned reassignments without starting them.")
        private boolean dryRun;

        @Option(names = "--stop", description = "Stop a running rebalance and revert its reassignments in progress.")
        private boolean stop;

        RebalanceReplicas(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (stop && dryRun) {
                throw usageError("--stop cannot be combined with --dry-run");
            }
        }

        @Override
        protected void run(MillraceClient client) {
            if (stop) {
                client.admin().stopRebalancingReplicas();
                console.print("stopped rebalancing replicas\n");
            } else {
                console.print(format(client.admin().rebalanceReplicas(dryRun), dryRun));
            }
        }

        static String format(ReplicaRebalancePlan plan, boolean dryRun) {
            return plan.reassignments().isEmpty()
                    ? "replicas are already balanced\n" + ReassignmentPrinter.loadTable(plan.brokers())
                    : ReassignmentPrinter.plan(plan.reassignments(), plan.brokers(), dryRun);
        }
    }

    static JsonObject toJson(BrokerDescription broker) {
        return JsonObject.of(broker).rename("address", "client").rename("httpAddress", "http");
    }

    private static JsonObject toJson(ClusterDescription cluster) {
        return JsonObject.of(cluster).with("brokers", cluster.brokers(), ClusterCommand::toJson);
    }
}
