package io.millrace.cli.admin;

import io.millrace.cli.support.Console;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.admin.ReassignmentPlan;
import io.millrace.client.admin.ReplicaRebalancePlan;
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
        console.warn(plan.warnings());
    }

    static String plan(ReassignmentPlan plan, boolean dryRun) {
        if (plan.reassignments().isEmpty()) {
            return "no partitions need to be moved\n";
        }
        return plan(plan.reassignments(), plan.brokers(), dryRun);
    }

    static String plan(
            List<ReassignmentPlan.Reassignment> reassignments,
            List<ReplicaRebalancePlan.BrokerLoad> brokers,
            boolean dryRun) {
        return reassignments(reassignments, dryRun) + "\n" + loadTable(brokers);
    }

    private static String reassignments(List<ReassignmentPlan.Reassignment> reassignments, boolean dryRun) {
        Table table = new Table("PARTITION", "FROM", "TO", "REASON");
        reassignments.forEach(reassignment -> table.row(
                reassignment.partition(), ids(reassignment.from()), ids(reassignment.to()), reassignment.reason()));
        return Text.count(reassignments.size(), "partition", "partitions")
                + (dryRun ? " would be moved\n" : " to be moved\n")
                + table;
    }

    static Table loadTable(List<ReplicaRebalancePlan.BrokerLoad> brokers) {
        Table table = new Table("BROKER", "REPLICAS", "LEADERS", "WRITTEN/S", "SIZE", "LOAD");
        for (ReplicaRebalancePlan.BrokerLoad load : brokers) {
            ReplicaRebalancePlan.Load before = load.before();
            ReplicaRebalancePlan.Load after = load.after();
            table.row(
                    load.brokerId(),
                    change(before.replicas(), after.replicas()),
                    change(before.preferredLeaders(), after.preferredLeaders()),
                    change(mebibytes(before.bytesInPerSecond()), mebibytes(after.bytesInPerSecond())),
                    change(mebibytes(before.sizeBytes()), mebibytes(after.sizeBytes())),
                    change(Text.percent(before.relativeLoad()), Text.percent(after.relativeLoad())));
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
