package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.ClusterDescription.BrokerDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.BrokerSetting;
import io.millrace.protocol.v1.ConfigOverrides;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;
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

        /** Changes the overrides of this scope. Returns whether any of them changed. */
        boolean alter(MillraceClient client, AlterBrokerConfigRequest.Builder request) {
            broker().ifPresent(request::setBrokerId);
            return client.call(AdminServiceGrpc.getAlterBrokerConfigMethod(), request.build())
                    .getChanged();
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
        private static final Duration BROKER_TIMEOUT = Duration.ofSeconds(10);

        @ArgGroup
        private Scope scope = new Scope();

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            DescribeBrokerConfigResponse config = describe(client);
            boolean singleBroker = scope.broker().isPresent();
            console.print(
                    json
                            ? Json.line(config)
                            : singleBroker ? settings(config).toString() : overrides(config, scope.all));
        }

        /** Any broker knows all overrides, but only its own effective settings. */
        private DescribeBrokerConfigResponse describe(MillraceClient client) {
            var method = AdminServiceGrpc.getDescribeBrokerConfigMethod();
            var request = DescribeBrokerConfigRequest.getDefaultInstance();
            if (scope.broker().isEmpty()) {
                return client.call(method, request);
            }
            int id = scope.broker().getAsInt();
            BrokerDescription broker = client.admin().describeCluster().brokers().stream()
                    .filter(candidate -> candidate.id() == id)
                    .findFirst()
                    .orElseThrow(() -> new MillraceException(
                            ErrorCode.UNKNOWN_BROKER,
                            "Broker " + id + " is not registered in the cluster",
                            Map.of("broker", "" + id)));
            return client.call(broker.address(), method, request, BROKER_TIMEOUT);
        }

        static Table settings(DescribeBrokerConfigResponse config) {
            Table table = new Table("SETTING", "VALUE", "SOURCE", "LOCATION", "DYNAMIC");
            for (BrokerSetting setting : config.getSettingsList()) {
                table.row(
                        setting.getKey(),
                        setting.getValue(),
                        setting.getOrigin(),
                        setting.getLocation().isEmpty() ? "-" : setting.getLocation(),
                        setting.getLive() ? "yes" : "no");
            }
            return table;
        }

        /** @param clusterWideOnly whether to show only the cluster-wide overrides */
        static String overrides(DescribeBrokerConfigResponse config, boolean clusterWideOnly) {
            Table table = new Table("SCOPE", "SETTING", "VALUE");
            boolean isEmpty = true;
            for (ConfigOverrides overrides : config.getOverridesList()) {
                if (!clusterWideOnly || !overrides.hasBrokerId()) {
                    String scope = Scope.format(
                            overrides.hasBrokerId() ? OptionalInt.of(overrides.getBrokerId()) : OptionalInt.empty());
                    new TreeMap<>(overrides.getSettingsMap()).forEach((name, value) -> table.row(scope, name, value));
                    isEmpty &= overrides.getSettingsCount() == 0;
                }
            }
            return isEmpty
                    ? "no " + (clusterWideOnly ? "cluster-wide " : "") + "dynamic overrides are set\n"
                    : table.toString();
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
            scope.alter(client, AlterBrokerConfigRequest.newBuilder().putAllSettings(settings));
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
            boolean changed =
                    scope.alter(client, AlterBrokerConfigRequest.newBuilder().addAllResetSettings(names));
            console.print(format(changed, scope.broker(), names));
        }

        static String format(boolean changed, OptionalInt broker, List<String> names) {
            String details = " for " + Scope.format(broker) + ": " + String.join(", ", names);
            return changed
                    ? "unset" + details + "\n"
                    : "nothing to unset" + details + "; list the overrides with 'millrace broker config describe'\n";
        }
    }
}
