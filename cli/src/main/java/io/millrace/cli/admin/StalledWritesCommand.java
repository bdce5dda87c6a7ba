package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ListStalledWritesRequest;
import io.millrace.protocol.v1.ListStalledWritesResponse;
import io.millrace.protocol.v1.SkipStalledWriteRequest;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace cluster stalled-writes} command and its subcommand. */
@Command(
        name = "stalled-writes",
        mixinStandardHelpOptions = true,
        description = "List the records that queues, the scheduler, routes and transactions fail to write.")
final class StalledWritesCommand extends ClientCommand {
    @Option(names = "--topic", paramLabel = "TOPIC", description = "List only the records of this topic.")
    private String topic = "";

    @Option(names = "--json", description = "Print JSON instead of a table.")
    private boolean json;

    private StalledWritesCommand(Console console) {
        super(console);
    }

    static CommandLine commandLine(Console console) {
        return new CommandLine(new StalledWritesCommand(console)).addSubcommand(new Skip(console));
    }

    @Override
    protected void run(MillraceClient client) {
        var request = ListStalledWritesRequest.newBuilder().setTopic(topic).build();
        ListStalledWritesResponse listing = client.call(AdminServiceGrpc.getListStalledWritesMethod(), request);
        console.print(json ? Json.line(listing) : table(listing));
    }

    private static String table(ListStalledWritesResponse listing) {
        Table table = new Table("ID", "KIND", "OWNER", "RECORD", "TARGET", "SECONDS", "ERROR");
        for (var it : listing.getWritesList()) {
            table.row(
                    it.getId(),
                    it.getKind(),
                    it.getOwner(),
                    it.getSource(),
                    it.getTarget(),
                    it.getFailingMillis() / 1_000,
                    it.getError());
        }
        int missing = listing.getUnavailableCoordinators();
        return table + (missing == 0 ? "" : "the list is incomplete: " + missing + " coordinators did not respond\n");
    }

    @Command(
            name = "skip",
            mixinStandardHelpOptions = true,
            description = "Stop retrying stalled writes, so that the records behind them can proceed. The"
                    + " skipped records are dropped. This cannot be undone.")
    static final class Skip extends ClientCommand {
        @Parameters(paramLabel = "ID", arity = "1..*", description = "Ids from the list of stalled writes.")
        private List<String> ids = new ArrayList<>();

        Skip(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            for (String id : ids) {
                var request = SkipStalledWriteRequest.newBuilder().setId(id).build();
                client.call(AdminServiceGrpc.getSkipStalledWriteMethod(), request);
                console.print("skipped " + id + "\n");
            }
        }
    }
}
