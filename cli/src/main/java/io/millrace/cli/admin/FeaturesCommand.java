package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.FeatureDescription;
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
        FeatureDescription features = client.admin().describeFeatures();
        console.print(json ? toJson(features).line() : table(features));
    }

    /**
     * Returns the highest level that all brokers support. If only some support a higher level than the current one,
     * returns the next level, so that the command fails and names a broker that is not upgraded.
     */
    static int defaultLevel(FeatureDescription features) {
        boolean canRise = features.brokers().stream().anyMatch(broker -> broker.max() > features.level());
        return Math.max(features.commonLevelMax(), features.level() + (canRise ? 1 : 0));
    }

    private static String table(FeatureDescription features) {
        Table table = new Table("BROKER", "MIN", "MAX");
        features.brokers().forEach(broker -> table.row(broker.brokerId(), broker.min(), broker.max()));
        return "feature level " + features.level() + "\n" + table;
    }

    private static JsonObject toJson(FeatureDescription features) {
        return JsonObject.of(features)
                .rename("level", "featureLevel")
                .with("brokers", features.brokers(), broker -> JsonObject.of(broker)
                        .rename("min", "levelMin")
                        .rename("max", "levelMax"));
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
            int target = level != null ? level : defaultLevel(client.admin().describeFeatures());
            boolean changed = client.admin().upgradeFeatures(target);
            console.print("the feature level is " + (changed ? "now " : "already ") + target + "\n");
        }
    }
}
