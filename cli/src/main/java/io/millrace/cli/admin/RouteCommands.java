package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.RouteDescription;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.v1.ListRoutesRequest;
import io.millrace.protocol.v1.ListRoutesResponse;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.RouteServiceGrpc;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace route} commands. */
@Command(
        name = "route",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Manage routes, which copy matching records to another topic.")
public final class RouteCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new RouteCommands())
                .addSubcommand(new Create(console))
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Describe(console))
                .addSubcommand(new Pause(console))
                .addSubcommand(new Resume(console))
                .addSubcommand(new Delete(console));
    }

    /** A command that concerns one route. */
    abstract static class NamedRouteCommand extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "NAME", description = "Route name.")
        String name;

        NamedRouteCommand(Console console) {
            super(console);
        }

        /** Prints the state after a change. A change has no effect on a failed route, which is an error. */
        final void report(RouteDescription route) {
            if (route.state() == RouteDescription.State.FAILED) {
                throw new CliException("route " + name + " has failed: " + TerminalText.escapeLine(route.error()));
            }
            String reason = route.accessDenied() ? ": " + TerminalText.escapeLine(route.error()) : "";
            console.report("route " + name + " is " + route.state().name().toLowerCase(Locale.ROOT) + reason + "\n");
        }
    }

    @Command(
            name = "create",
            mixinStandardHelpOptions = true,
            description = "Create a route, which copies committed records to another topic exactly once. Records"
                    + " with the same key keep their order.",
            footer = {"", "Example:", "  millrace route create big --from orders --to big --when 'json.amount > 100'"})
    static final class Create extends NamedRouteCommand {
        @Option(names = "--from", required = true, paramLabel = "TOPIC", description = "The topic to read.")
        private String from = "";

        @Option(names = "--to", required = true, paramLabel = "TOPIC", description = "The existing topic to write to.")
        private String to = "";

        @Option(
                names = "--when",
                paramLabel = "EXPR",
                description = "Copy only the records that match this CEL expression. Default: copy all records.")
        private String when = "";

        @Option(names = "--from-beginning", description = "Copy the existing records too.")
        private boolean fromBeginning;

        Create(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            report(client.routes().create(name, from, to, when, fromBeginning));
        }
    }

    @Command(name = "list", mixinStandardHelpOptions = true, description = "List the routes.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ListRoutesResponse listed =
                    client.call(RouteServiceGrpc.getListRoutesMethod(), ListRoutesRequest.getDefaultInstance());
            console.print(json ? Json.line(listed) : table(listed.getRoutesList()));
            console.warn(listed.getRoutesList().stream()
                    .filter(Route::getAccessDenied)
                    .map(route ->
                            "route " + route.getName() + " is paused: " + TerminalText.escapeLine(route.getError()))
                    .toList());
        }
    }

    @Command(name = "describe", mixinStandardHelpOptions = true, description = "Show the lag and errors of a route.")
    static final class Describe extends NamedRouteCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = RouteRequest.newBuilder().setName(name).build();
            Route route = client.call(RouteServiceGrpc.getDescribeRouteMethod(), request);
            console.print(json ? Json.line(route) : text(route));
        }

        private static String text(Route route) {
            Table partitions = new Table("PARTITION", "OFFSET", "LAG");
            route.getPartitionsList()
                    .forEach(source -> partitions.row(source.getPartition(), source.getOffset(), source.getLag()));
            return table(List.of(route))
                    + "\nFilter failures: " + route.getFilterFailures()
                    + "\nRejected by the target: " + route.getRejectedRecords()
                    + "\nDeleted before routing: " + route.getExpiredRecords()
                    + (route.getError().isEmpty() ? "" : "\nError: " + TerminalText.escapeLine(route.getError()))
                    + "\n\n" + partitions;
        }
    }

    @Command(name = "pause", mixinStandardHelpOptions = true, description = "Stop copying records until 'resume'.")
    static final class Pause extends NamedRouteCommand {
        Pause(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            report(client.routes().pause(name));
        }
    }

    @Command(name = "resume", mixinStandardHelpOptions = true, description = "Continue where a route was paused.")
    static final class Resume extends NamedRouteCommand {
        @Option(names = "--take-ownership", description = "Run the route with your rights and quotas from now on.")
        private boolean takeOwnership;

        Resume(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            report(
                    takeOwnership
                            ? client.routes().takeOver(name)
                            : client.routes().resume(name));
        }
    }

    @Command(name = "delete", mixinStandardHelpOptions = true, description = "Delete a route. Its topics are kept.")
    static final class Delete extends NamedRouteCommand {
        Delete(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            client.routes().delete(name);
            console.report("deleted " + name + "\n");
        }
    }

    private static String table(List<Route> routes) {
        Table table = new Table("ROUTE", "FROM", "TO", "STATE", "LAG", "ROUTED", "ERRORS", "OWNER", "WHEN");
        routes.forEach(route -> table.row(
                route.getName(),
                route.getSourceTopic(),
                route.getTargetTopic(),
                route.getState(),
                route.getLag(),
                route.getRoutedRecords(),
                route.getFilterFailures() + route.getRejectedRecords() + route.getExpiredRecords(),
                route.getOwner().isEmpty() ? "-" : route.getOwner(),
                route.getFilter().isEmpty() ? "-" : route.getFilter()));
        return table.toString();
    }
}
