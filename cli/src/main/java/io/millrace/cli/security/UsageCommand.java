package io.millrace.cli.security;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.CapacityShare;
import io.millrace.protocol.v1.ListUsageRequest;
import io.millrace.protocol.v1.ListUsageResponse;
import io.millrace.protocol.v1.OwnerUsage;
import io.millrace.protocol.v1.SecurityServiceGrpc;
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
        ListUsageResponse report =
                client.call(SecurityServiceGrpc.getListUsageMethod(), ListUsageRequest.getDefaultInstance());
        console.print(json ? Json.line(report) : tables(report));
    }

    private static String tables(ListUsageResponse report) {
        Table storage = new Table("PRINCIPAL", "STORED", "QUOTA", "PERCENT");
        Table shares = new Table("PRINCIPAL", "CAPACITY", "USED", "FAIR SHARE", "PERCENT");
        for (OwnerUsage owner : report.getOwnersList()) {
            Principal principal = Principal.ofOwner(owner.getPrincipal());
            long quota = owner.getStorageQuotaBytes();
            storage.row(
                    principal,
                    ByteSize.format(owner.getStoredBytes()),
                    owner.hasStorageQuotaBytes() ? ByteSize.format(quota) : "-",
                    owner.hasStorageQuotaBytes() ? percent(owner.getStoredBytes(), quota) : "-");
            for (CapacityShare share : owner.getCapacitiesList()) {
                shares.row(
                        principal,
                        share.getName(),
                        amount(share.getName(), share.getUsed()),
                        amount(share.getName(), share.getFairShare()),
                        percent(share.getUsed(), share.getFairShare()));
            }
        }
        return "Storage in the whole cluster, with all replicas:\n" + storage + "\nCapacities on broker "
                + report.getBrokerId() + " and its coordinators (partitions: the whole cluster):\n" + shares;
    }

    private static String amount(String capacity, long value) {
        return capacity.endsWith("_bytes") ? ByteSize.format(value) : Long.toString(value);
    }

    private static String percent(long used, long limit) {
        return (long) (100.0 * (double) used / (double) Math.max(1, limit)) + "%";
    }
}
