package io.millrace.cli.security;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** The {@code millrace quota} commands. */
@Command(
        name = "quota",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Limit the rates, connections and storage of users and client ids, and show their usage.")
public final class QuotaCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new QuotaCommands())
                .addSubcommand(new SetLimits(console))
                .addSubcommand(new Remove(console))
                .addSubcommand(new ListAll(console))
                .addSubcommand(new UsageCommand(console));
    }

    private static String table(Map<QuotaEntity, Quota> quotas) {
        Table table = new Table(
                "PRINCIPAL", "CLIENT-ID", "PRODUCE", "FETCH", "CONNECTIONS", "REQUEST-TIME", "MUTATIONS", "STORAGE");
        quotas.forEach((entity, quota) -> table.row(
                entity.principal().isEmpty() ? "-" : entity.principal(),
                entity.hasClientId() ? entity.clientId() : "-",
                rate(quota.produceBytesPerSecond()),
                rate(quota.fetchBytesPerSecond()),
                quota.connections().isPresent() ? quota.connections().getAsInt() : "-",
                quota.requestPercentage().isPresent()
                        ? quota.requestPercentage().getAsDouble() + "%"
                        : "-",
                quota.controllerMutationRate().isPresent()
                        ? quota.controllerMutationRate().getAsDouble() + "/s"
                        : "-",
                quota.storageBytes().isPresent()
                        ? ByteSize.format(quota.storageBytes().getAsLong())
                        : "-"));
        return table.toString();
    }

    private static String rate(OptionalLong bytesPerSecond) {
        return bytesPerSecond.isPresent() ? ByteSize.format(bytesPerSecond.getAsLong()) + "/s" : "-";
    }

    /** A command that changes one quota and prints the result. */
    private abstract static class ChangeCommand extends ClientCommand {
        @Parameters(
                arity = "0..1",
                paramLabel = "User:NAME",
                converter = PrincipalConverter.class,
                description = "A user, or 'User:*' for the default, which applies to each user separately.")
        private @Nullable Principal principal;

        @Option(
                names = "--client-id",
                paramLabel = "ID",
                description = "A Kafka client id, or '*' for the default, which applies to each id separately.")
        private @Nullable String clientId;

        ChangeCommand(Console console) {
            super(console);
        }

        abstract Quota change();

        @Override
        protected void validate() {
            if (clientId == null ? principal == null : clientId.isEmpty()) {
                throw usageError("expected a user, --client-id with an id, or both");
            }
        }

        @Override
        protected final void run(MillraceClient client) {
            var entity = new QuotaEntity(Objects.toString(principal, ""), Objects.toString(clientId, ""));
            console.print(table(Map.of(entity, client.security().alterQuota(entity, change()))));
        }
    }

    @Command(
            name = "set",
            mixinStandardHelpOptions = true,
            description = "Set the limits of a user or a client id. Limits that you omit stay unchanged. A"
                    + " client that exceeds a rate is slowed down. All limits except --storage apply on each broker.",
            footer = {
                "",
                "Examples:",
                "  millrace quota set alice --produce 10MiB --fetch 50MiB",
                "  millrace quota set 'User:*' --connections 100",
                "  millrace quota set alice --storage 10GiB",
                "  millrace quota set --client-id importer --request-percentage 50"
            })
    static final class SetLimits extends ChangeCommand {
        @Option(
                names = "--produce",
                paramLabel = "SIZE",
                converter = RateConverter.class,
                description = "Produced bytes per second, for example 500KiB or 10MiB.")
        private @Nullable Long produce;

        @Option(
                names = "--fetch",
                paramLabel = "SIZE",
                converter = RateConverter.class,
                description = "Fetched bytes per second.")
        private @Nullable Long fetch;

        @Option(
                names = "--connections",
                paramLabel = "N",
                description = "Maximum number of connections to each broker's client port.")
        private @Nullable Integer connections;

        @Option(
                names = "--request-percentage",
                paramLabel = "PERCENT",
                description = "Time that a broker may spend on the client's Kafka requests, as a percentage of one"
                        + " thread.")
        private @Nullable Double percentage;

        @Option(
                names = "--mutation-rate",
                paramLabel = "N",
                description = "Partitions that Kafka requests create or delete per second.")
        private @Nullable Double mutations;

        @Option(
                names = "--storage",
                paramLabel = "SIZE",
                converter = RateConverter.class,
                description = "Disk space of the topics that the user owns, with all replicas, in the whole cluster."
                        + " Above it, writes to these topics fail.")
        private @Nullable Long storage;

        SetLimits(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            super.validate();
            if (Stream.of(percentage, mutations).anyMatch(it -> it != null && !(it > 0 && Double.isFinite(it)))) {
                throw usageError("--request-percentage and --mutation-rate must be positive numbers");
            }
            if (connections != null && connections < 1) {
                throw usageError("--connections is " + connections + ", but must be at least 1");
            }
            if (change().equals(Quota.NONE)) {
                throw usageError(
                        "expected --produce, --fetch, --connections, --request-percentage, --mutation-rate or --storage");
            }
        }

        @Override
        Quota change() {
            return new Quota(
                    produce == null ? OptionalLong.empty() : OptionalLong.of(produce),
                    fetch == null ? OptionalLong.empty() : OptionalLong.of(fetch),
                    connections == null ? OptionalInt.empty() : OptionalInt.of(connections),
                    percentage == null ? OptionalDouble.empty() : OptionalDouble.of(percentage),
                    mutations == null ? OptionalDouble.empty() : OptionalDouble.of(mutations),
                    storage == null ? OptionalLong.empty() : OptionalLong.of(storage));
        }
    }

    @Command(
            name = "remove",
            mixinStandardHelpOptions = true,
            description = "Remove the given limits of a quota, or all of them. A less specific quota then applies.",
            footer = {"", "Example:", "  millrace quota remove alice --fetch"})
    static final class Remove extends ChangeCommand {
        @Option(names = "--produce", description = "Remove the produce rate.")
        private boolean produce;

        @Option(names = "--fetch", description = "Remove the fetch rate.")
        private boolean fetch;

        @Option(names = "--connections", description = "Remove the connection limit.")
        private boolean connections;

        @Option(names = "--request-percentage", description = "Remove the limit on thread time.")
        private boolean percentage;

        @Option(names = "--mutation-rate", description = "Remove the limit on created and deleted partitions.")
        private boolean mutations;

        @Option(names = "--storage", description = "Remove the limit on disk space.")
        private boolean storage;

        Remove(Console console) {
            super(console);
        }

        @Override
        Quota change() {
            boolean all = !produce && !fetch && !connections && !percentage && !mutations && !storage;
            return new Quota(
                    all || produce ? OptionalLong.of(0) : OptionalLong.empty(),
                    all || fetch ? OptionalLong.of(0) : OptionalLong.empty(),
                    all || connections ? OptionalInt.of(0) : OptionalInt.empty(),
                    all || percentage ? OptionalDouble.of(0) : OptionalDouble.empty(),
                    all || mutations ? OptionalDouble.of(0) : OptionalDouble.empty(),
                    all || storage ? OptionalLong.of(0) : OptionalLong.empty());
        }
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description =
                    "List the quotas. A limit that is not set comes from a less specific quota, or else is unlimited.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var response =
                    client.call(SecurityServiceGrpc.getListQuotasMethod(), ListQuotasRequest.getDefaultInstance());
            console.print(json ? Json.line(response) : table(QuotaConversions.byEntity(response)));
        }
    }

    /** A converter for sizes with the units of the broker's settings: K and KiB are 1,024 bytes, and KB is 1,000. */
    public static final class RateConverter implements ITypeConverter<Long> {
        private static final Pattern RATE =
                Pattern.compile("([0-9]{1,12}(?:\\.[0-9]{1,3})?) ?(?:([kmgt])(ib|b)?|b)?(?:/s)?");

        @Override
        public Long convert(String text) {
            Matcher rate = RATE.matcher(text.toLowerCase(Locale.ROOT));
            if (rate.matches()) {
                int exponent = rate.group(2) == null ? 0 : "kmgt".indexOf(rate.group(2)) + 1;
                double bytes =
                        Double.parseDouble(rate.group(1)) * Math.pow("b".equals(rate.group(3)) ? 1000 : 1024, exponent);
                if (bytes >= 1 && bytes < Long.MAX_VALUE) {
                    return Math.round(bytes);
                }
            }
            throw new TypeConversionException("'" + text + "' is not a positive size such as 4096, 500KiB or 10MiB");
        }
    }
}
