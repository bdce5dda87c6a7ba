package io.millrace.cli;

import io.millrace.cli.admin.BrokerCommands;
import io.millrace.cli.admin.ClusterCommand;
import io.millrace.cli.admin.ContextCommands;
import io.millrace.cli.admin.GroupCommands;
import io.millrace.cli.admin.LauncherCommands;
import io.millrace.cli.admin.QueueCommands;
import io.millrace.cli.admin.RouteCommands;
import io.millrace.cli.admin.TopicCommands;
import io.millrace.cli.admin.TransactionCommands;
import io.millrace.cli.admin.WaitReadyCommand;
import io.millrace.cli.backup.BackupCommands;
import io.millrace.cli.demo.DemoCommand;
import io.millrace.cli.mirror.MirrorCommand;
import io.millrace.cli.quickstart.QuickstartCommand;
import io.millrace.cli.records.BenchCommand;
import io.millrace.cli.records.ConsumeCommand;
import io.millrace.cli.records.DeadLetterCommands;
import io.millrace.cli.records.MessageCommands;
import io.millrace.cli.records.ProduceCommand;
import io.millrace.cli.records.ScheduledCommands;
import io.millrace.cli.schema.SchemaCommands;
import io.millrace.cli.security.AclCommands;
import io.millrace.cli.security.QuotaCommands;
import io.millrace.cli.security.SecurityCommands;
import io.millrace.cli.security.UserCommands;
import io.millrace.cli.security.WhoAmICommand;
import io.millrace.cli.standby.StandbyCommands;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ErrorFormatter;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.LeadingConnectionOptions;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.CopyException;
import io.millrace.protocol.Version;
import io.millrace.protocol.text.TerminalText;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.logging.Level;
import java.util.logging.Logger;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Help.ColorScheme;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** The entry point of the {@code millrace} CLI. It builds the command tree and handles errors. */
@Command(
        name = "millrace",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        commandListHeading = "",
        description = "Run, use and manage Millrace, a distributed message queue.",
        footer = {
            "",
            "Run 'millrace COMMAND --help' for details, or 'millrace quickstart' to try it.",
            "Connection options, such as -b HOST:PORT, can come before or after the command.",
            "",
            "Exit status: 0 success, 1 failure, 2 usage error."
        })
public final class MillraceCli implements Runnable {
    /** A strong reference, because the log manager discards unreferenced loggers together with their levels. */
    private static final Logger GRPC_LOG = Logger.getLogger("io.grpc");

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    private MillraceCli() {}

    /** Runs one command and exits with its status. */
    public static void main(String[] args) {
        silenceGrpc();
        System.exit(run(Console.ofProcess(), args));
    }

    /**
     * Turns off gRPC's logging. It prints a stack trace for every failed name lookup, which the command reports in one
     * line.
     */
    private static void silenceGrpc() {
        GRPC_LOG.setLevel(Level.OFF);
    }

    /** Runs one command and returns its exit status. */
    public static int run(Console console, String... args) {
        int command = LeadingConnectionOptions.count(List.of(args));
        CommandLine commandLine = commandLineFor(console, command < args.length ? args[command] : "");
        // Help text goes through these writers and is flushed at the end. Data bypasses them.
        PrintWriter out = new PrintWriter(new OutputStreamWriter(console.out(), StandardCharsets.UTF_8));
        PrintWriter err = new PrintWriter(console.err(), true, StandardCharsets.UTF_8);
        commandLine.setOut(out).setErr(err);
        int status = commandLine.execute(args);
        out.flush();
        err.flush();
        return status;
    }

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "missing command");
    }

    /** Builds the tree of all commands. */
    public static CommandLine commandLine(Console console) {
        return commandLine(console, subcommands(console).values());
    }

    /** Builds only the named subcommand if that suffices, because picocli takes long to inspect all of them. */
    private static CommandLine commandLineFor(Console console, String name) {
        Supplier<Object> named = subcommands(console).get(name);
        boolean needsAll = name.equals("completion") || name.equals("help");
        return named == null || needsAll ? commandLine(console) : commandLine(console, List.of(named));
    }

    /** Returns the factories of the subcommands by name. {@link GroupedCommandList} orders them in the help text. */
    static Map<String, Supplier<Object>> subcommands(Console console) {
        Map<String, Supplier<Object>> all = new LinkedHashMap<>();
        all.put("quickstart", () -> new QuickstartCommand(console, MillraceCli::run));
        all.put("broker", () -> BrokerCommands.commandLine(console));
        all.put("class-archives", LauncherCommands.ClassArchives::new);
        all.put("log", LauncherCommands.Log::new);
        all.put("recover", LauncherCommands.Recover::new);
        all.put("simulate", LauncherCommands.Simulate::new);
        all.put("topic", () -> TopicCommands.commandLine(console));
        all.put("group", () -> GroupCommands.commandLine(console));
        all.put("queue", () -> QueueCommands.commandLine(console));
        all.put("dlq", () -> DeadLetterCommands.commandLine(console));
        all.put("message", () -> MessageCommands.commandLine(console));
        all.put("transaction", () -> TransactionCommands.commandLine(console));
        all.put("produce", () -> new ProduceCommand(console));
        all.put("consume", () -> new ConsumeCommand(console));
        all.put("scheduled", () -> ScheduledCommands.commandLine(console));
        all.put("route", () -> RouteCommands.commandLine(console));
        all.put("schema", () -> SchemaCommands.commandLine(console));
        all.put("backup", () -> BackupCommands.commandLine(console));
        all.put("cluster", () -> ClusterCommand.commandLine(console));
        all.put("bench", () -> new BenchCommand(console));
        all.put("demo", () -> new DemoCommand(console));
        all.put("mirror", () -> new MirrorCommand(console));
        all.put("standby", () -> StandbyCommands.commandLine(console));
        all.put("security", () -> SecurityCommands.commandLine(console));
        all.put("user", () -> UserCommands.commandLine(console));
        all.put("acl", () -> AclCommands.commandLine(console));
        all.put("quota", () -> QuotaCommands.commandLine(console));
        all.put("whoami", () -> new WhoAmICommand(console));
        all.put("context", () -> ContextCommands.commandLine(console));
        all.put("completion", () -> new CompletionCommand(console));
        all.put("version", VersionCommand::new);
        all.put("help", () -> new HelpCommand(console));
        all.put("wait-ready", () -> new WaitReadyCommand(console));
        return all;
    }

    private static CommandLine commandLine(Console console, Collection<Supplier<Object>> subcommands) {
        CommandLine commandLine = new CommandLine(new MillraceCli());
        subcommands.forEach(subcommand -> commandLine.addSubcommand(subcommand.get()));
        configure(commandLine);
        commandLine.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, new GroupedCommandList());
        return commandLine
                .setColorScheme(new ColorScheme.Builder(Ansi.OFF).build())
                .setUsageHelpAutoWidth(false)
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler((e, args) -> onUsageError(console, e))
                .setExecutionExceptionHandler((e, command, parsed) -> onFailure(console, e));
    }

    /** Sets what all commands have in common. */
    private static void configure(CommandLine command) {
        command.getCommandSpec().version("millrace " + Version.TEXT);
        if (!command.getSubcommands().isEmpty()) {
            command.getCommandSpec().preprocessor(new LeadingConnectionOptions());
        }
        command.getSubcommands().values().forEach(MillraceCli::configure);
        if (command.getCommandName().equals("list")) {
            command.getCommandSpec().aliases("ls");
        }
    }

    /** Returns the subcommands that the help lists. One with an alias occurs only once. */
    public static List<CommandLine> visibleSubcommands(CommandLine parent) {
        return parent.getSubcommands().values().stream()
                .distinct()
                .filter(command -> !command.getCommandSpec().usageMessage().hidden())
                .toList();
    }

    private static int onUsageError(Console console, ParameterException e) {
        CommandSpec command = e.getCommandLine().getCommandSpec();
        String problem = e instanceof UnmatchedArgumentException unmatched
                        && !unmatched.getUnmatched().isEmpty()
                ? describe(console, unmatched)
                : e.getMessage();
        console.err().println("millrace: " + problem + "; see '" + command.qualifiedName() + " --help'");
        return ExitStatus.USAGE;
    }

    private static String describe(Console console, UnmatchedArgumentException e) {
        Collection<CommandLine> subcommands =
                e.getCommandLine().getSubcommands().values();
        List<String> unmatched = e.getUnmatched();
        String first = unmatched.get(0);
        if (!e.isUnknownOption()) {
            return subcommands.isEmpty()
                    ? "unexpected argument '" + first + "'"
                    : unknownCommand(console, e.getCommandLine(), first);
        }
        int connectionOptions = subcommands.isEmpty() ? 0 : LeadingConnectionOptions.count(unmatched);
        if (connectionOptions == unmatched.size()) {
            return "missing command";
        }
        String option = unmatched.get(connectionOptions);
        String name = LeadingConnectionOptions.nameOf(option);
        if (subcommands.stream().anyMatch(command -> command.getCommandSpec().findOption(name) != null)) {
            return "'" + option + "' must come after the command";
        }
        return connectionOptions == 0 ? String.valueOf(e.getMessage()) : "Unknown option: '" + option + "'";
    }

    /**
     * Returns the error for an unknown subcommand. It suggests the top-level command with this name, such as
     * {@code consume} for {@code topic consume}, or else the subcommands with a similar name.
     */
    static String unknownCommand(Console console, CommandLine parent, String name) {
        List<String> commands = subcommands(console).containsKey(name)
                ? List.of("millrace " + name)
                : CommandSuggestions.similarTo(name, parent);
        return "unknown command '" + name + "'"
                + (commands.isEmpty() ? "" : " (did you mean '" + String.join("' or '", commands) + "'?)");
    }

    private static int onFailure(Console console, Exception thrown) throws Exception {
        if (thrown instanceof MillraceException failure) {
            console.err().println("millrace: " + ErrorFormatter.describe(failure));
            return ExitStatus.FAILED;
        }
        if (thrown instanceof CopyException failure) {
            console.err().println("millrace: " + TerminalText.escapeLine(String.valueOf(failure.getMessage())));
            return failure instanceof CopyException.InvalidOptions ? ExitStatus.USAGE : ExitStatus.FAILED;
        }
        if (thrown instanceof CliException failure) {
            if (failure.isQuiet()) {
                return ExitStatus.OK;
            }
            console.err().println("millrace: " + failure.getMessage());
            return ExitStatus.FAILED;
        }
        // An unexpected exception is a bug. Let picocli print its stack trace.
        throw thrown;
    }
}
