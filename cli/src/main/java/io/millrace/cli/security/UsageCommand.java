package io.millrace.cli.security;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.UsageReport;
import io.millrace.protocol.ByteSize;
import java.util.OptionalLong;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code millrace quota usage}. */
@Command(
        name = "usage",
        mixinStandardHelpOptions = true,
        description = "Show each owner's disk space in the whole cluster, and its fair shares on the broker that"
                + " responds. Without DESCRIBE on the cluster, show only your own.")
final class UsageCommand extends ClientCommand {
    @Option(names = "--json", description = "Print JSON instead of tables.")
    private boolean json;

    UsageCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        UsageReport report = client.security().usage();
        console.print(json ? JsonObject.of(report).line() : tables(report));
    }

    private static String tables(UsageReport report) {
        Table storage = new Table("PRINCIPAL", "STORED", "QUOTA", "PERCENT");
        Table shares = new Table("PRINCIPAL", "CAPACITY", "USED", "FAIR SHARE", "PERCENT");
        for (UsageReport.Owner owner : report.owners()) {
            OptionalLong quota = owner.storageQuotaBytes();
            storage.row(
                    owner.principal(),
                    ByteSize.format(owner.storedBytes()),
                    quota.isPresent() ? ByteSize.format(quota.getAsLong()) : "-",
                    quota.isPresent() ? percent(owner.storedBytes(), quota.getAsLong()) : "-");
            for (UsageReport.Share share : owner.capacities()) {
                shares.row(
                        owner.principal(),
                        share.name(),
                        amount(share.name(), share.used()),
                        amount(share.name(), share.fairShare()),
                        percent(share.used(), share.fairShare()));
            }
        }
        return "Storage in the whole cluster, with all replicas:\n" + storage + "\nCapacities on broker "
                + report.brokerId() + " and its coordinators (partitions: the whole cluster):\n" + shares;
    }

    private static String amount(String capacity, long value) {
        return capacity.endsWith("_bytes") ? ByteSize.format(value) : Long.toString(value);
    }

    private static String percent(long used, long limit) {
        return (long) (100.0 * (double) used / (double) Math.max(1, limit)) + "%";
    }
}
