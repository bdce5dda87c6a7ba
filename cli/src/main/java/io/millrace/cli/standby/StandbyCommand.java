package io.millrace.cli.standby;

import io.millrace.cli.mirror.MirrorOptions;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.standby.ClusterPair;
import io.millrace.copy.standby.StandbyClient;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The base class of the commands that change a cluster's role.  */
abstract class StandbyCommand extends ClientCommand {
    @Option(
            names = "--from",
            paramLabel = "HOST:PORT[,...]",
            description = "Brokers of the other cluster. Default: those that this cluster has recorded.")
    private String from = "";

    @Option(
            names = "--from-config",
            paramLabel = "FILE",
            description = "Kafka client properties for the other cluster, such as TLS and SASL. For a Millrace"
                    + " cluster, use the credentials of a super user.")
    private @Nullable Path config;

    @Option(
            names = "--from-cluster-id",
            paramLabel = "ID",
            description = "Refuse unless the other cluster has this id.")
    private String expectedId = "";

    @Option(names = "--dry-run", description = "Check and print what would happen, and change nothing.")
    boolean dryRun;

    StandbyCommand(Console console) {
        super(console);
    }

    /** Returns what the command copies. */
    MirrorOptions selection() {
        return new MirrorOptions();
    }

    abstract void run(ClusterPair pair, DescribeStandbyResponse own);

    @Override
    protected final void run(MillraceClient client) {
        selection().validate(this);
        DescribeStandbyResponse own = new StandbyClient(client).describe();
        SourceOptions options =
                selection().forSource(from.isEmpty() ? own.getRole().getPeerAddress() : from, config, timeout());
        try (var pair = new ClusterPair(
                client, own, version -> newCopierClient(own.getClusterId(), version), options, expectedId, console)) {
            options.explainFailures(() -> run(pair, own));
        }
    }
}
