package io.millrace.broker.offline;

import io.millrace.broker.logging.Logging;
import io.millrace.node.config.InvalidSettingsException;
import io.millrace.node.storage.StartupException;
import io.millrace.protocol.text.TerminalText;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The entry point of the offline tools. The exit code is 1 after a refusal or failure, and 2 for invalid arguments. */
@Command(name = "millrace")
public final class OfflineTools {
    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            scope = CommandLine.ScopeType.INHERIT,
            description = "Show this help and exit.")
    @SuppressWarnings("UnusedVariable") // Read by picocli.
    private boolean help;

    @Command(name = "log", description = "Read or repair the logs of a stopped broker, or read an object store.")
    private static final class LogCommands {}

    private OfflineTools() {}

    /** Runs {@code bin/millrace log} or {@code bin/millrace recover}. */
    public static void main(String[] arguments) {
        Logging.selectConfiguration();
        System.exit(run(System.out, TerminalText.isStandardOutputTerminal(), System.err, arguments));
    }

    /** Runs a command, and returns its exit code. Its messages are {@linkplain TerminalText escaped}. */
    public static int run(PrintStream stdout, boolean outIsTerminal, PrintStream stderr, String... arguments) {
        PrintStream out = TerminalText.escaping(stdout);
        PrintStream errors = TerminalText.escaping(stderr);
        return new CommandLine(new OfflineTools())
                .addSubcommand(new CommandLine(new LogCommands())
                        .addSubcommand(new LogDumpCommand(stdout, outIsTerminal, errors))
                        .addSubcommand(new LogVerifyCommand(out))
                        .addSubcommand(new AcceptLossCommand(out)))
                .addSubcommand(new RecoverCommand(out))
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setExecutionExceptionHandler((thrown, command, parsed) -> {
                    if (!(thrown instanceof ToolException
                            || thrown instanceof StartupException
                            || thrown instanceof InvalidSettingsException
                            || thrown instanceof IOException)) {
                        throw thrown;
                    }
                    errors.println("millrace: " + describe(thrown));
                    return 1;
                })
                .execute(arguments);
    }

    /** The message of some file system exceptions is only a path. */
    static String describe(Exception thrown) {
        if (thrown instanceof NoSuchFileException) {
            return thrown.getMessage() + " does not exist";
        } else if (thrown instanceof NotDirectoryException) {
            return thrown.getMessage() + " is not a directory";
        }
        return (thrown instanceof AccessDeniedException ? "permission denied: " : "") + thrown.getMessage();
    }
}
