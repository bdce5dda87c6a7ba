package io.millrace.cli;

import io.millrace.cli.support.Console;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * The {@code millrace help} command. Picocli's built-in help command cannot show a nested one, such as
 * {@code topic create}.
 */
@Command(name = "help", mixinStandardHelpOptions = true, description = "Show the help of a command.")
final class HelpCommand implements Runnable {
    private final Console console;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    @Parameters(
            paramLabel = "COMMAND",
            description = "The command, such as 'topic create'. Default: list all commands.")
    private List<String> names = new ArrayList<>();

    HelpCommand(Console console) {
        this.console = console;
    }

    @Override
    public void run() {
        CommandLine command = spec.root().commandLine();
        for (String name : names) {
            if (command.getSubcommands().isEmpty()) {
                break; // The rest are arguments, or commands of the launcher such as 'log dump'.
            }
            CommandLine subcommand = command.getSubcommands().get(name);
            if (subcommand == null) {
                throw new ParameterException(command, MillraceCli.unknownCommand(console, command, name));
            }
            command = subcommand;
        }
        console.print(command.getUsageMessage());
    }
}
