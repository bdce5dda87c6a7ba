package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.BrokerConfig;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace broker config} commands. */
@Command(
        name = "config",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Show broker settings, and change dynamic settings without a restart.")
final class ConfigCommands implements Runnable {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    static CommandLine commandLine(Console console) {
        return new CommandLine(new ConfigCommands())
                .addSubcommand(new Describe(console))
                .addSubcommand(new SetOverrides(console))
                .addSubcommand(new Unset(console));
    }

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "missing command: describe, set or unset");
    }

    /** The scope of a command, which is either one broker or all brokers. */
    private static final class Scope {
        @Option(names = "--broker", paramLabel = "N", required = true, description = "Select one broker by id.")
        private @Nullable Integer broker;

        @Option(
                names = "--all",
                required = true,
                description =
                        "Select the cluster-wide overrides, which apply to brokers without an override of their own.")
        private boolean all;

        OptionalInt broker() {
            return all || broker == null ? OptionalInt.empty() : OptionalInt.of(broker);
        }

        static String format(OptionalInt broker) {
            return broker.isPresent() ? "broker " + broker.getAsInt() : "all brokers";
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description =
                    "Show the dynamic overrides. With --broker, show all effective settings of that broker, where each value"
                            + " comes from, and whether it can be changed without a restart.")
    static final class Describe extends ClientCommand {
        @ArgGroup
        private Scope scope = new Scope();

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            BrokerConfig config = client.admin().describeBrokerConfig(scope.broker());
            boolean singleBroker = scope.broker().isPresent();
            console.print(
                    json
                            ? toJson(config, singleBroker, scope.all).line()
                            : singleBroker ? settings(config).toString() : overrides(config, scope.all));
        }

        static Table settings(BrokerConfig config) {
            Table table = new Table("SETTING", "VALUE", "SOURCE", "LOCATION", "DYNAMIC");
            for (BrokerConfig.Setting setting : config.settings()) {
                table.row(
                        setting.key(),
                        setting.value(),
                        setting.source(),
                        setting.location().isEmpty() ? "-" : setting.location(),
                        setting.dynamic() ? "yes" : "no");
            }
            return table;
        }

        /** @param clusterWideOnly whether to show only the cluster-wide overrides */
        static String overrides(BrokerConfig config, boolean clusterWideOnly) {
            Table table = new Table("SCOPE", "SETTING", "VALUE");
            boolean isEmpty = true;
            for (var overrides : config.overrides().entrySet()) {
                if (!clusterWideOnly || overrides.getKey().isEmpty()) {
                    overrides
                            .getValue()
                            .forEach((name, value) -> table.row(Scope.format(overrides.getKey()), name, value));
                    isEmpty &= overrides.getValue().isEmpty();
                }
            }
            return isEmpty
                    ? "no " + (clusterWideOnly ? "cluster-wide " : "") + "dynamic overrides are set\n"
                    : table.toString();
        }

        private static JsonObject toJson(BrokerConfig config, boolean singleBroker, boolean clusterWideOnly) {
            if (singleBroker) {
                return JsonObject.of(config)
                        .without("overrides")
                        .with("settings", config.settings(), setting -> JsonObject.of(setting)
                                .rename("source", "origin")
                                .rename("dynamic", "live"));
            }
            JsonObject overrides = new JsonObject();
            config.overrides().forEach((broker, settings) -> {
                if (broker.isEmpty() || !clusterWideOnly) {
                    overrides.with(broker.isPresent() ? "" + broker.getAsInt() : "all", settings);
                }
            });
            return JsonObject.of("overrides", overrides);
        }
    }

    @Command(
            name = "set",
            mixinStandardHelpOptions = true,
            description =
                    "Override settings without a restart. Overrides persist across restarts and take precedence over the"
                            + " broker's own configuration. 'describe --broker N' shows which settings are dynamic.")
    static final class SetOverrides extends ClientCommand {
        @ArgGroup(multiplicity = "1")
        private Scope scope = new Scope();

        @Parameters(
                paramLabel = "NAME=VALUE",
                arity = "1..*",
                description =
                        "Settings to override, for example replica-replacement-delay=30m or leader-balance.enabled=off.")
        private Map<String, String> settings = new LinkedHashMap<>();

        SetOverrides(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            client.admin().alterBrokerConfig(scope.broker(), settings, List.of());
            console.print("set for " + Scope.format(scope.broker()) + ": " + settings + "\n");
        }
    }

    @Command(
            name = "unset",
            mixinStandardHelpOptions = true,
            description =
                    "Remove dynamic overrides. Each setting falls back to the cluster-wide override, if any, and then to the"
                            + " broker's own configuration.")
    static final class Unset extends ClientCommand {
        @ArgGroup(multiplicity = "1")
        private Scope scope = new Scope();

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "Names of the settings.")
        private List<String> names = List.of();

        Unset(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            console.print(
                    format(client.admin().alterBrokerConfig(scope.broker(), Map.of(), names), scope.broker(), names));
        }

        static String format(boolean changed, OptionalInt broker, List<String> names) {
            String details = " for " + Scope.format(broker) + ": " + String.join(", ", names);
            return changed
                    ? "unset" + details + "\n"
                    : "nothing to unset" + details + "; list the overrides with 'millrace broker config describe'\n";
        }
    }
}
