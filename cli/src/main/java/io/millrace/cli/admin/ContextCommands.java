package io.millrace.cli.admin;

import com.fasterxml.jackson.core.JsonGenerator;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Contexts;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.SecurityOptions;
import io.millrace.cli.support.Table;
import io.millrace.client.common.HostPort;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace context} commands, which manage the user's {@link Contexts}. They never contact a cluster. */
@Command(
        name = "context",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description =
                "Save the addresses and credentials of clusters under names, and choose the one that commands use.",
        footer = {
            "",
            "A command connects to the first of these that is set:",
            "  1. --bootstrap-server    4. the current context",
            "  2. --context             5. a running quickstart cluster",
            "  3. $MILLRACE_BOOTSTRAP   6. localhost:9092",
            "",
            "The TLS settings and credentials of a context are used only with its own",
            "addresses. Options override them. The options also exist as variables:",
            "$MILLRACE_TLS, _TLS_CA, _TLS_CERT, _TLS_KEY, _USER, _PASSWORD_FILE and",
            "_TOKEN_FILE. $MILLRACE_PASSWORD and $MILLRACE_TOKEN hold the secret itself.",
            "",
            "Contexts are stored in $XDG_CONFIG_HOME/millrace/, by default",
            "~/.config/millrace/."
        })
public final class ContextCommands implements Runnable {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new ContextCommands())
                .addSubcommand(new Add(console))
                .addSubcommand(new Use(console))
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Remove(console));
    }

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "missing command: add, use, list or remove");
    }

    private abstract static class ContextCommand implements Runnable {
        final Console console;

        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Spec
        CommandSpec spec;

        ContextCommand(Console console) {
            this.console = console;
        }

        final Contexts load() {
            return Contexts.load(console.environment());
        }

        final void warnIfOverridden() {
            String variable = ConnectionOptions.BOOTSTRAP_VARIABLE;
            if (!console.environment().getOrDefault(variable, "").isBlank()) {
                console.warn(List.of("$" + variable + " is set and takes precedence over the current context"));
            }
        }
    }

    @Command(
            name = "add",
            mixinStandardHelpOptions = true,
            description =
                    "Add a context. It does not become current. It stores the paths of files, not their contents.")
    static final class Add extends ContextCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "NAME", description = "Context name: letters, digits, '.', '_' and '-'.")
        private String name;

        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(
                names = {"-b", "--bootstrap-server"},
                required = true,
                paramLabel = "HOST:PORT[,HOST:PORT]",
                description = "Brokers to connect to first; one reachable broker is enough.")
        private String bootstrap;

        @Mixin
        private final SecurityOptions security = new SecurityOptions();

        Add(Console console) {
            super(console);
        }

        @Override
        public void run() {
            if (!Contexts.isValidName(name)) {
                throw new ParameterException(
                        spec.commandLine(),
                        "invalid context name '" + name
                                + "': use letters, digits, '.', '_' and '-', and start with a letter or digit");
            }
            List<HostPort> addresses = ConnectionOptions.parseAddresses(spec, "--bootstrap-server", bootstrap);
            security.profile().problem().ifPresent(problem -> {
                throw new ParameterException(spec.commandLine(), problem);
            });
            load().add(name, addresses, security.profile());
            console.print("added context " + name + "; make it current with 'millrace context use " + name + "'\n");
        }
    }

    @Command(name = "use", mixinStandardHelpOptions = true, description = "Choose the current context.")
    static final class Use extends ContextCommand {
        @Parameters(arity = "0..1", paramLabel = "NAME", description = "Context name.")
        private @Nullable String name;

        @Option(names = "--none", description = "Use no context, for example to return to a quickstart cluster.")
        private boolean none;

        Use(Console console) {
            super(console);
        }

        @Override
        public void run() {
            if (none == (name != null)) {
                throw new ParameterException(spec.commandLine(), "expected either a context name or --none");
            }
            load().use(name);
            if (none) {
                console.print("no context is current\n");
            } else {
                console.print("the current context is " + name + "\n");
                warnIfOverridden();
            }
        }
    }

    @Command(name = "list", mixinStandardHelpOptions = true, description = "List the contexts.")
    static final class ListAll extends ContextCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        public void run() {
            Contexts contexts = load();
            console.print(json ? Json.line(out -> write(out, contexts)) : table(contexts));
            if (contexts.current().isPresent()) {
                warnIfOverridden();
            }
        }

        private static String table(Contexts contexts) {
            Table table = new Table("CONTEXT", "CURRENT", "BOOTSTRAP SERVERS", "SECURITY");
            contexts.all()
                    .forEach((name, addresses) -> table.row(
                            name,
                            isCurrent(contexts, name) ? "yes" : "-",
                            Contexts.format(addresses),
                            contexts.securityOf(name).describe()));
            return table.toString();
        }

        private static boolean isCurrent(Contexts contexts, String name) {
            return contexts.current().equals(Optional.of(name));
        }

        private static void write(JsonGenerator out, Contexts contexts) throws IOException {
            out.writeStartObject();
            Json.writeObjects(out, "contexts", contexts.all().entrySet(), context -> {
                out.writeStringField("name", context.getKey());
                out.writeBooleanField("current", isCurrent(contexts, context.getKey()));
                out.writeStringField("bootstrapServers", Contexts.format(context.getValue()));
                out.writeBooleanField(
                        "tls", contexts.securityOf(context.getKey()).usesTls());
            });
            out.writeEndObject();
        }
    }

    @Command(
            name = "remove",
            mixinStandardHelpOptions = true,
            description = "Remove a context. The cluster is not affected.")
    static final class Remove extends ContextCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "NAME", description = "Context name.")
        private String name;

        Remove(Console console) {
            super(console);
        }

        @Override
        public void run() {
            Contexts contexts = load();
            boolean wasCurrent = contexts.current().equals(Optional.of(name));
            contexts.remove(name);
            console.print("removed context " + name + (wasCurrent ? "; no context is current\n" : "\n"));
        }
    }
}
