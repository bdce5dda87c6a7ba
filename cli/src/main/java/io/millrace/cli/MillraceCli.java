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
import io.millrace.cli.admin.WaitLeadersCommand;
import io.millrace.cli.admin.WaitReadyCommand;
import io.millrace.cli.backup.BackupCommands;
import io.millrace.cli.demo.DemoCommand;
import io.millrace.cli.mirror.MirrorCommand;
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
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ErrorFormatter;
import io.millrace.cli.support.ExitStatus;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Version;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.logging.Level;
import java.util.logging.Logger;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Help.ColorScheme;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** The entry point of the {@code millrace} CLI. It builds the command tree and handles errors. */
@Command(
        name = "millrace",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Run, use and manage Millrace, a distributed message queue.",
        footer = {
            "",
            "Run 'millrace COMMAND --help' for details, or 'millrace quickstart' to try it.",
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
        CommandLine commandLine = commandLine(console);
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
        CommandLine commandLine = new CommandLine(new MillraceCli())
                .addSubcommand(new LauncherCommands.Quickstart())
                .addSubcommand(BrokerCommands.commandLine(console))
                .addSubcommand(new LauncherCommands.Log())
                .addSubcommand(new LauncherCommands.Recover())
                .addSubcommand(new LauncherCommands.Simulate())
                .addSubcommand(TopicCommands.commandLine(console))
                .addSubcommand(GroupCommands.commandLine(console))
                .addSubcommand(QueueCommands.commandLine(console))
                .addSubcommand(DeadLetterCommands.commandLine(console))
                .addSubcommand(MessageCommands.commandLine(console))
                .addSubcommand(TransactionCommands.commandLine(console))
                .addSubcommand(new ProduceCommand(console))
                .addSubcommand(new ConsumeCommand(console))
                .addSubcommand(ScheduledCommands.commandLine(console))
                .addSubcommand(RouteCommands.commandLine(console))
                .addSubcommand(SchemaCommands.commandLine(console))
                .addSubcommand(BackupCommands.commandLine(console))
                .addSubcommand(ClusterCommand.commandLine(console))
                .addSubcommand(new BenchCommand(console))
                .addSubcommand(new DemoCommand(console))
                .addSubcommand(new MirrorCommand(console))
                .addSubcommand(SecurityCommands.commandLine(console))
                .addSubcommand(UserCommands.commandLine(console))
                .addSubcommand(AclCommands.commandLine(console))
                .addSubcommand(QuotaCommands.commandLine(console))
                .addSubcommand(new WhoAmICommand(console))
                .addSubcommand(ContextCommands.commandLine(console))
                .addSubcommand(new CompletionCommand(console))
                .addSubcommand(new WaitReadyCommand(console))
                .addSubcommand(new WaitLeadersCommand(console));
        setVersion(commandLine);
        return commandLine
                .setColorScheme(new ColorScheme.Builder(Ansi.OFF).build())
                .setUsageHelpAutoWidth(false)
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler((e, args) -> onUsageError(console, e))
                .setExecutionExceptionHandler((e, command, parsed) -> onFailure(console, e));
    }

    /** Every subcommand has a {@code --version} option. */
    private static void setVersion(CommandLine command) {
        command.getCommandSpec().version("millrace " + Version.TEXT);
        command.getSubcommands().values().forEach(MillraceCli::setVersion);
    }

    private static int onUsageError(Console console, ParameterException e) {
        CommandSpec command = e.getCommandLine().getCommandSpec();
        console.err().println("millrace: " + describe(e) + "; see '" + command.qualifiedName() + " --help'");
        return ExitStatus.USAGE;
    }

    private static String describe(ParameterException e) {
        if (e instanceof UnmatchedArgumentException unmatched
                && !unmatched.isUnknownOption()
                && !unmatched.getUnmatched().isEmpty()) {
            String first = unmatched.getUnmatched().get(0);
            boolean needsCommand =
                    !e.getCommandLine().getCommandSpec().subcommands().isEmpty();
            return needsCommand ? "unknown command '" + first + "'" : "unexpected argument '" + first + "'";
        }
        if (e instanceof UnmatchedArgumentException unmatched && unmatched.isUnknownOption()) {
            String option = unmatched.getUnmatched().get(0);
            boolean isSubcommandOption = e.getCommandLine().getSubcommands().values().stream()
                    .anyMatch(command -> command.getCommandSpec().findOption(nameOf(option)) != null);
            if (isSubcommandOption) {
                return "'" + option + "' must come after the command";
            }
        }
        return String.valueOf(e.getMessage());
    }

    /**
     * Returns an option's name without its value: {@code -b} for {@code -bhost:1}, and {@code --timeout} for
     * {@code --timeout=5s}.
     */
    private static String nameOf(String option) {
        int value = option.startsWith("--") ? option.indexOf('=') : Math.min(2, option.length());
        return value < 0 ? option : option.substring(0, value);
    }

    private static int onFailure(Console console, Exception thrown) throws Exception {
        if (thrown instanceof MillraceException failure) {
            console.err().println("millrace: " + ErrorFormatter.describe(failure));
            return ExitStatus.FAILED;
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
