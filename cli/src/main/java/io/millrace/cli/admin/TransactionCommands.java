package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TransactionDescription;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace transaction} commands. */
@Command(
        name = "transaction",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List, describe and abort transactions.")
public final class TransactionCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new TransactionCommands())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Describe(console))
                .addSubcommand(new Abort(console));
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = "List the transactional ids with their current or latest transaction.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--open", description = "List only transactions that are ongoing or being completed.")
        private boolean open;

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            List<TransactionDescription> found = client.admin().listTransactions().stream()
                    .filter(transaction -> !open || transaction.state().isOpen())
                    .toList();
            console.print(json ? summaries(found).line() : table(found));
        }

        private static JsonObject summaries(List<TransactionDescription> transactions) {
            return JsonObject.of("transactions", transactions, transaction -> toJson(transaction)
                    .without("partitions")
                    .without("groups"));
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description = "Show the state, partitions and groups of a transaction.")
    static final class Describe extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "ID", description = "Transactional id.")
        private String id;

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            TransactionDescription found = client.admin().describeTransaction(id);
            console.print(
                    json
                            ? toJson(found).line()
                            : table(List.of(found))
                                    + line("Partitions", found.partitions())
                                    + line("Groups", found.groups()));
        }

        private static String line(String label, List<?> items) {
            return items.isEmpty()
                    ? ""
                    : items.stream()
                            .map(item -> Text.printable(item.toString()))
                            .collect(Collectors.joining(", ", label + ": ", "\n"));
        }
    }

    @Command(
            name = "abort",
            mixinStandardHelpOptions = true,
            description = {
                "Abort an ongoing transaction without waiting for its timeout.",
                "",
                "Its records and offsets are discarded, and consumers can read past them. Its producer gets an error."
                        + " A transaction that is being committed cannot be aborted."
            })
    static final class Abort extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "ID", description = "Transactional id.")
        private String id;

        Abort(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            client.admin().abortTransaction(id);
            console.print("Aborted the transaction of " + Text.printable(id) + "\n");
        }
    }

    private static String table(List<TransactionDescription> transactions) {
        Table table = new Table("TRANSACTIONAL-ID", "STATE", "OPEN-FOR", "TIMEOUT", "PRODUCER", "EPOCH", "COORDINATOR");
        transactions.forEach(transaction -> table.row(
                Text.printable(transaction.transactionalId()),
                transaction.state(),
                transaction.state().isOpen() ? seconds(transaction.openFor()) : "-",
                seconds(transaction.timeout()),
                transaction.producerId(),
                transaction.producerEpoch(),
                transaction.coordinator()));
        return table.toString();
    }

    private static String seconds(Duration duration) {
        return String.format(Locale.ROOT, "%.1fs", duration.toMillis() / 1000.0);
    }

    private static JsonObject toJson(TransactionDescription transaction) {
        return JsonObject.of(transaction)
                .rename("timeout", "timeoutMillis")
                .rename("openFor", "openMillis")
                .order("openMillis", "coordinator");
    }
}
