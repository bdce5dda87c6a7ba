package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerListener;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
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
        GetMetadataResponse cluster =
                client.call(ClusterServiceGrpc.getGetMetadataMethod(), GetMetadataRequest.getDefaultInstance());
        console.print(json ? Json.line(cluster) : table(cluster));
    }

    private static String table(GetMetadataResponse cluster) {
        Table table = new Table("BROKER", "ADDRESS", "HTTP", "STATE");
        Table listeners = new Table("BROKER", "LISTENER", "ADDRESS", "SECURITY");
        for (Broker broker : cluster.getBrokersList()) {
            table.row(
                    broker.getId(),
                    BrokerCommands.address(broker),
                    HostPort.format(broker.getHttpHost(), broker.getHttpPort()),
                    (broker.getAlive() ? "up" : "down") + controllerSuffix(cluster, broker));
            for (BrokerListener listener : broker.getListenersList()) {
                listeners.row(
                        broker.getId(),
                        listener.getName(),
                        HostPort.format(listener.getHost(), listener.getPort()),
                        listener.getSecurityProtocol());
            }
        }
        boolean hasListeners = cluster.getBrokersList().stream().anyMatch(broker -> broker.getListenersCount() > 0);
        return "cluster " + cluster.getClusterId() + "\n" + table + (hasListeners ? "\n" + listeners : "");
    }

    /** Returns a suffix for the state of the broker that runs the controller, and otherwise an empty string. */
    static String controllerSuffix(GetMetadataResponse cluster, Broker broker) {
        return cluster.hasControllerId() && cluster.getControllerId() == broker.getId() ? ", controller" : "";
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
            var request = RebalanceLeadersRequest.newBuilder().setDryRun(dryRun).build();
            console.print(format(client.call(AdminServiceGrpc.getRebalanceLeadersMethod(), request), dryRun));
        }

        static String format(RebalanceLeadersResponse plan, boolean dryRun) {
            Table transfers = new Table("PARTITION", "FROM", "TO", "REASON");
            plan.getMovesList()
                    .forEach(transfer -> transfers.row(
                            Text.partition(transfer.getTopic(), transfer.getPartition()),
                            transfer.getFrom(),
                            transfer.getTo(),
                            transfer.getReason()));
            Table brokers = new Table("BROKER", "LOAD BEFORE", "LOAD AFTER");
            plan.getBrokersList()
                    .forEach(load -> brokers.row(
                            load.getBrokerId(), Text.percent(load.getBefore()), Text.percent(load.getAfter())));
            return plan.getMovesList().isEmpty()
                    ? "leaders are already balanced\n" + brokers
                    : (dryRun ? "would move " : "moving ") + Text.count(plan.getMovesCount(), "leader", "leaders")
                            + "\n" + transfers + brokers;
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
            var request = RebalanceReplicasRequest.newBuilder()
                    .setDryRun(dryRun)
                    .setStop(stop)
                    .build();
            RebalanceReplicasResponse plan = client.call(AdminServiceGrpc.getRebalanceReplicasMethod(), request);
            console.print(stop ? "stopped rebalancing replicas\n" : format(plan, dryRun));
        }

        static String format(RebalanceReplicasResponse plan, boolean dryRun) {
            return plan.getMovesList().isEmpty()
                    ? "replicas are already balanced\n" + ReassignmentPrinter.loadTable(plan.getBrokersList())
                    : ReassignmentPrinter.plan(plan.getMovesList(), plan.getBrokersList(), dryRun);
        }
    }
}
