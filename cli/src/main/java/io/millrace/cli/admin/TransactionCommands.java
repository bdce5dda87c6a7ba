package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.v1.DescribeTransactionRequest;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.ListTransactionsRequest;
import io.millrace.protocol.v1.ListTransactionsResponse;
import io.millrace.protocol.v1.TransactionDescription;
import io.millrace.protocol.v1.TransactionServiceGrpc;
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
            List<TransactionDescription> found = client
                    .call(
                            TransactionServiceGrpc.getListTransactionsMethod(),
                            ListTransactionsRequest.getDefaultInstance())
                    .getTransactionsList()
                    .stream()
                    .filter(transaction -> !open || isOpen(transaction))
                    .toList();
            console.print(
                    json
                            ? Json.line(ListTransactionsResponse.newBuilder()
                                    .addAllTransactions(found)
                                    .build())
                            : table(found));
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
            var request = DescribeTransactionRequest.newBuilder()
                    .setTransactionalId(id)
                    .build();
            TransactionDescription found = client.call(TransactionServiceGrpc.getDescribeTransactionMethod(), request);
            List<String> partitions = found.getPartitionsList().stream()
                    .map(it -> Text.partition(it.getTopic(), it.getPartition()))
                    .toList();
            console.print(
                    json
                            ? Json.line(found)
                            : table(List.of(found))
                                    + line("Partitions", partitions)
                                    + line("Groups", found.getGroupsList()));
        }

        private static String line(String label, List<String> items) {
            return items.isEmpty()
                    ? ""
                    : items.stream()
                            .map(TerminalText::escapeLine)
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
            var request = ForceAbortTransactionRequest.newBuilder()
                    .setTransactionalId(id)
                    .build();
            client.call(TransactionServiceGrpc.getForceAbortTransactionMethod(), request);
            console.print("Aborted the transaction of " + id + "\n");
        }
    }

    private static String table(List<TransactionDescription> transactions) {
        Table table = new Table("TRANSACTIONAL-ID", "STATE", "OPEN-FOR", "TIMEOUT", "PRODUCER", "EPOCH", "COORDINATOR");
        transactions.forEach(transaction -> table.row(
                transaction.getTransactionalId(),
                Text.withoutPrefix("TRANSACTION_STATE_", transaction.getState()),
                isOpen(transaction) ? seconds(transaction.getOpenMillis()) : "-",
                seconds(Integer.toUnsignedLong(transaction.getTimeoutMillis())),
                transaction.getProducerId(),
                transaction.getProducerEpoch(),
                transaction.getCoordinator()));
        return table.toString();
    }

    private static String seconds(long millis) {
        return String.format(Locale.ROOT, "%.1fs", millis / 1000.0);
    }

    private static boolean isOpen(TransactionDescription transaction) {
        return switch (transaction.getState()) {
            case TRANSACTION_STATE_ONGOING, TRANSACTION_STATE_PREPARE_COMMIT, TRANSACTION_STATE_PREPARE_ABORT -> true;
            default -> false;
        };
    }
}
