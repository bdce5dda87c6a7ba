package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BrokerFeatures;
import io.millrace.protocol.v1.DescribeFeaturesRequest;
import io.millrace.protocol.v1.DescribeFeaturesResponse;
import io.millrace.protocol.v1.UpgradeFeaturesRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code millrace cluster features} command and its subcommand. */
@Command(
        name = "features",
        mixinStandardHelpOptions = true,
        description = "Show the cluster's feature level and the levels that each broker supports.")
final class FeaturesCommand extends ClientCommand {
    @Option(names = "--json", description = "Print JSON instead of a table.")
    private boolean json;

    private FeaturesCommand(Console console) {
        super(console);
    }

    static CommandLine commandLine(Console console) {
        return new CommandLine(new FeaturesCommand(console)).addSubcommand(new Upgrade(console));
    }

    @Override
    protected void run(MillraceClient client) {
        DescribeFeaturesResponse features = describe(client);
        console.print(json ? Json.line(features) : table(features));
    }

    /**
     * Returns the highest level that all brokers support. If only some support a higher level than the current one,
     * returns the next level, so that the command fails and names a broker that is not upgraded.
     */
    static int defaultLevel(DescribeFeaturesResponse features) {
        int level = features.getFeatureLevel();
        List<Integer> supported = features.getBrokersList().stream()
                .map(BrokerFeatures::getLevelMax)
                .toList();
        int common = supported.stream().min(Integer::compare).orElse(level);
        boolean canRise = supported.stream().anyMatch(max -> max > level);
        return Math.max(common, level + (canRise ? 1 : 0));
    }

    private static String table(DescribeFeaturesResponse features) {
        Table table = new Table("BROKER", "MIN", "MAX");
        features.getBrokersList()
                .forEach(broker -> table.row(broker.getBrokerId(), broker.getLevelMin(), broker.getLevelMax()));
        return "feature level " + features.getFeatureLevel() + "\n" + table;
    }

    private static DescribeFeaturesResponse describe(MillraceClient client) {
        return client.call(AdminServiceGrpc.getDescribeFeaturesMethod(), DescribeFeaturesRequest.getDefaultInstance());
    }

    @Command(
            name = "upgrade",
            mixinStandardHelpOptions = true,
            description = "Raise the feature level. This cannot be undone, and prevents a rollback to older releases.")
    static final class Upgrade extends ClientCommand {
        @Option(
                names = "--level",
                paramLabel = "N",
                description = "The new level. Default: the highest that all registered brokers support.")
        private @Nullable Integer level;

        Upgrade(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            int target = level != null ? level : defaultLevel(describe(client));
            var request =
                    UpgradeFeaturesRequest.newBuilder().setFeatureLevel(target).build();
            boolean changed = client.call(AdminServiceGrpc.getUpgradeFeaturesMethod(), request)
                    .getChanged();
            console.print("the feature level is " + (changed ? "now " : "already ") + target + "\n");
        }
    }
}
