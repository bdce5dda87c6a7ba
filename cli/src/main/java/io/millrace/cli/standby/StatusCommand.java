package io.millrace.cli.standby;

import static io.millrace.copy.standby.StandbyMessages.roleOf;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.copy.standby.StandbyClient;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.DescribeStandbyResponse;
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
        DescribeStandbyResponse status = new StandbyClient(client).status();
        console.print(json ? Json.line(status) : toText(status));
    }

    static String toText(DescribeStandbyResponse status) {
        ClusterRole role = roleOf(status);
        Table facts = new Table("Cluster:", status.getClusterId())
                .row("Role:", role.kind())
                .row("Epoch:", role.epoch());
        facts.row("Peer:", role.version() == 0 ? "none" : role.peer());
        String details = "";
        if (role.kind() == ClusterRole.Kind.STANDBY) {
            facts.row(
                    "Copier:", isCopying(status) ? "running" : "no report for " + seconds(status.getReportAgeMillis()));
            details = status.hasProgress() ? describe(status.getProgress(), facts) : "";
        }
        return facts + details + "\n" + advice(status) + "\n";
    }

    /** Adds the totals to the table, and returns the partitions and problems. */
    private static String describe(CopierProgress report, Table facts) {
        facts.row("Lag:", Text.records(report.getLagRecords()) + " at the last contact")
                .row("Last contact:", seconds(report.getContactAgeMillis()) + " ago")
                .row(
                        "Checkpoint:",
                        report.getCaughtUp()
                                ? seconds(report.getStateAgeMillis()) + " old"
                                : "none since the copier started")
                .row(
                        "Transactions:",
                        report.getAtomic()
                                ? "whole or absent after a failover"
                                : "a failover can split them, because the primary is a Kafka");
        var worst = report.getPartitionsList().stream()
                .filter(it -> it.getSourceEnd() > it.getCopiedEnd())
                .limit(PARTITIONS_SHOWN)
                .toList();
        Table partitions = new Table("PARTITION", "COPIED END", "PRIMARY END", "LAG");
        worst.forEach(it -> partitions.row(
                new TopicPartition(it.getTopic(), it.getPartition()),
                it.getCopiedEnd(),
                it.getSourceEnd(),
                it.getSourceEnd() - it.getCopiedEnd()));
        report.getProblemsList().forEach(problem -> facts.row("Problem:", problem));
        return worst.isEmpty() ? "" : "\n" + partitions;
    }

    private static String advice(DescribeStandbyResponse status) {
        return switch (roleOf(status).kind()) {
            case PRIMARY -> "This cluster accepts writes. To see the lag of a standby, run this command there.";
            case STANDBY ->
                (isCopying(status)
                                ? "To switch to this cluster, run 'millrace standby promote'."
                                : "Start the copier with 'millrace standby start'.")
                        + " If the primary is lost, run 'millrace standby failover'.";
            case PROMOTING ->
                "A switch is unfinished. Unless it is still running, repeat 'millrace standby "
                        + (roleOf(status).offsetGap() == 0 ? "promote'." : "failover'.");
            case DEMOTED ->
                "This cluster is read-only. If the peer is the primary, run 'millrace standby failback' here.\n"
                        + "Otherwise repeat 'millrace standby promote' there, or run 'millrace standby resume' here.";
            case FAILING_BACK ->
                "A failback is unfinished. Unless it is still running, repeat 'millrace standby failback'.";
        };
    }

    private static boolean isCopying(DescribeStandbyResponse status) {
        return roleOf(status).kind() == ClusterRole.Kind.STANDBY
                && status.hasProgress()
                && status.getReportAgeMillis() < CopierReport.SILENCE_MILLIS_MAX;
    }

    private static String seconds(long millis) {
        return String.format(Locale.ROOT, "%.1f s", millis / 1e3);
    }
}
