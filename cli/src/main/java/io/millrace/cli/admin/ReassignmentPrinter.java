package io.millrace.cli.admin;

import io.millrace.cli.support.Console;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.protocol.v1.Move;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.protocol.v1.ReplicaLoad;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * A printer for reassignment plans. It shows each reassignment with its reason, and each broker's load before and
 * after.
 */
final class ReassignmentPrinter {
    private ReassignmentPrinter() {}

    /** Prints the plan to stdout and its warnings to stderr. */
    static void print(Console console, ReassignmentPlan plan, boolean dryRun) {
        console.report(plan(plan, dryRun));
        console.warn(plan.getWarningsList());
    }

    static String plan(ReassignmentPlan plan, boolean dryRun) {
        if (plan.getMovesList().isEmpty()) {
            return "no partitions need to be moved\n";
        }
        return plan(plan.getMovesList(), plan.getBrokersList(), dryRun);
    }

    static String plan(List<Move> reassignments, List<ReplicaLoad> brokers, boolean dryRun) {
        return reassignments(reassignments, dryRun) + "\n" + loadTable(brokers);
    }

    private static String reassignments(List<Move> reassignments, boolean dryRun) {
        Table table = new Table("PARTITION", "FROM", "TO", "REASON");
        reassignments.forEach(reassignment -> table.row(
                Text.partition(reassignment.getTopic(), reassignment.getPartition()),
                ids(reassignment.getFromList()),
                ids(reassignment.getToList()),
                reassignment.getReason()));
        return Text.count(reassignments.size(), "partition", "partitions")
                + (dryRun ? " would be moved\n" : " to be moved\n")
                + table;
    }

    static Table loadTable(List<ReplicaLoad> brokers) {
        Table table = new Table("BROKER", "REPLICAS", "LEADERS", "WRITTEN/S", "SIZE", "LOAD");
        for (ReplicaLoad load : brokers) {
            ReplicaLoad.Totals before = load.getBefore();
            ReplicaLoad.Totals after = load.getAfter();
            table.row(
                    load.getBrokerId(),
                    change(before.getReplicas(), after.getReplicas()),
                    change(before.getPreferredLeaders(), after.getPreferredLeaders()),
                    change(mebibytes(before.getBytesInPerSecond()), mebibytes(after.getBytesInPerSecond())),
                    change(mebibytes(before.getSizeBytes()), mebibytes(after.getSizeBytes())),
                    change(Text.percent(before.getRelativeLoad()), Text.percent(after.getRelativeLoad())));
        }
        return table;
    }

    private static String change(Object before, Object after) {
        return before.equals(after) ? before.toString() : before + " -> " + after;
    }

    private static String mebibytes(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }

    static String ids(List<Integer> brokers) {
        return brokers.stream().map(String::valueOf).collect(Collectors.joining(","));
    }
}
