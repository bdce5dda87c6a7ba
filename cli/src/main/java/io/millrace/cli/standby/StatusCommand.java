package io.millrace.cli.standby;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.recovery.StandbyAdmin;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code millrace standby status} command. It needs nothing from the other cluster. */
@Command(
        name = "status",
        mixinStandardHelpOptions = true,
        description = {
            "Show the role of this cluster, and the lag of a standby.",
            "",
            "Only a super user sees the partitions and the copier's problems."
        })
public final class StatusCommand extends ClientCommand {
    private static final int PARTITIONS_SHOWN = 10;

    @Option(names = "--json", description = "Print the result as JSON.")
    private boolean json;

    public StatusCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        StandbyAdmin.Status status = client.standby().status();
        console.print(json ? toJson(status) : toText(status));
    }

    static String toJson(StandbyAdmin.Status status) {
        ClusterRole role = status.role();
        return JsonObject.of("clusterId", status.clusterId())
                .with("role", role.kind())
                .with("epoch", role.epoch())
                .with("peer", role.version() == 0 ? null : role.peer())
                .with("copierRunning", isCopying(status))
                .with("reportAgeMillis", status.copier().map(report -> status.reportAge()))
                .with("progress", status.copier())
                .line();
    }

    static String toText(StandbyAdmin.Status status) {
        ClusterRole role = status.role();
        Table facts = new Table("Cluster:", status.clusterId())
                .row("Role:", role.kind())
                .row("Epoch:", role.epoch());
        facts.row("Peer:", role.version() == 0 ? "none" : role.peer());
        String details = "";
        if (role.kind() == ClusterRole.Kind.STANDBY) {
            facts.row(
                    "Copier:",
                    isCopying(status)
                            ? "running"
                            : "no report for " + seconds(status.reportAge().toMillis()));
            details = status.copier().map(report -> describe(report, facts)).orElse("");
        }
        return facts + details + "\n" + advice(status) + "\n";
    }

    /** Adds the totals to the table, and returns the partitions and problems. */
    private static String describe(CopierReport report, Table facts) {
        facts.row("Lag:", Text.records(report.lagRecords()) + " at the last contact")
                .row("Last contact:", seconds(report.contactAgeMillis()) + " ago")
                .row(
                        "Checkpoint:",
                        report.caughtUp() ? seconds(report.stateAgeMillis()) + " old" : "none since the copier started")
                .row(
                        "Transactions:",
                        report.atomic()
                                ? "whole or absent after a failover"
                                : "a failover can split them, because the primary is a Kafka");
        var worst = report.partitions().stream()
                .filter(it -> it.lag() > 0)
                .limit(PARTITIONS_SHOWN)
                .toList();
        Table partitions = new Table("PARTITION", "COPIED END", "PRIMARY END", "LAG");
        worst.forEach(it -> partitions.row(it.partition(), it.copiedEnd(), it.sourceEnd(), it.lag()));
        report.problems().forEach(problem -> facts.row("Problem:", problem));
        return worst.isEmpty() ? "" : "\n" + partitions;
    }

    private static String advice(StandbyAdmin.Status status) {
        return switch (status.role().kind()) {
            case PRIMARY -> "This cluster accepts writes. To see the lag of a standby, run this command there.";
            case STANDBY ->
                (isCopying(status)
                                ? "To switch to this cluster, run 'millrace standby promote'."
                                : "Start the copier with 'millrace standby start'.")
                        + " If the primary is lost, run 'millrace standby failover'.";
            case PROMOTING ->
                "A switch is unfinished. Unless it is still running, repeat 'millrace standby "
                        + (status.role().offsetGap() == 0 ? "promote'." : "failover'.");
            case DEMOTED ->
                "This cluster is read-only. If the peer is the primary, run 'millrace standby failback' here.\n"
                        + "Otherwise repeat 'millrace standby promote' there, or run 'millrace standby resume' here.";
            case FAILING_BACK ->
                "A failback is unfinished. Unless it is still running, repeat 'millrace standby failback'.";
        };
    }

    private static boolean isCopying(StandbyAdmin.Status status) {
        return status.role().kind() == ClusterRole.Kind.STANDBY
                && status.copier().isPresent()
                && status.reportAge().toMillis() < CopierReport.SILENCE_MILLIS_MAX;
    }

    private static String seconds(long millis) {
        return String.format(Locale.ROOT, "%.1f s", millis / 1e3);
    }
}
