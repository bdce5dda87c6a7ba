package io.millrace.cli.admin;

import io.millrace.cli.support.Console;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.admin.MovePlan;
import io.millrace.client.admin.ReplicaPlan;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * A printer for reassignment plans. It shows each reassignment with its reason, and each broker's load before and
 * after.
 */
final class MovePrinter {
    private MovePrinter() {}

    /** Prints the plan to stdout and its warnings to stderr. */
    static void print(Console console, MovePlan plan, boolean dryRun) {
        console.report(plan(plan, dryRun));
        console.warn(plan.warnings());
    }

    static String plan(MovePlan plan, boolean dryRun) {
        if (plan.moves().isEmpty()) {
            return "no partitions need to be moved\n";
        }
        return plan(plan.moves(), plan.brokers(), dryRun);
    }

    static String plan(List<MovePlan.Move> moves, List<ReplicaPlan.BrokerShare> brokers, boolean dryRun) {
        return moves(moves, dryRun) + "\n" + shares(brokers);
    }

    private static String moves(List<MovePlan.Move> moves, boolean dryRun) {
        Table table = new Table("PARTITION", "FROM", "TO", "REASON");
        moves.forEach(move -> table.row(move.partition(), ids(move.from()), ids(move.to()), move.reason()));
        return Text.count(moves.size(), "partition", "partitions")
                + (dryRun ? " would be moved\n" : " to be moved\n")
                + table;
    }

    static Table shares(List<ReplicaPlan.BrokerShare> brokers) {
        Table table = new Table("BROKER", "REPLICAS", "LEADERS", "IN/S", "SIZE", "CARRIES");
        for (ReplicaPlan.BrokerShare share : brokers) {
            ReplicaPlan.Held before = share.before();
            ReplicaPlan.Held after = share.after();
            table.row(
                    share.broker(),
                    change(before.replicas(), after.replicas()),
                    change(before.preferredLeaders(), after.preferredLeaders()),
                    change(mebibytes(before.bytesInPerSecond()), mebibytes(after.bytesInPerSecond())),
                    change(mebibytes(before.sizeBytes()), mebibytes(after.sizeBytes())),
                    change(Text.percent(before.carried()), Text.percent(after.carried())));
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
