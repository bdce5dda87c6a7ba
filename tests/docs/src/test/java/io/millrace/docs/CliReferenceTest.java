package io.millrace.docs;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import java.io.IOException;
import java.util.Comparator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Generates {@code cli.md}, the index of all visible commands. */
class CliReferenceTest {
    private static final String INTRODUCTION = """
            # Command line index

            For the options of a command, run `millrace COMMAND --help`, or `millrace help COMMAND`. For connections,
            contexts and shell completion, see [Use the command line](../guides/cli.md). `ls` is an alias of `list`.

            | Command | Purpose | Subcommands |
            | --- | --- | --- |
            """;

    @Test
    void pageListsAllCommands() throws IOException {
        String rows = MillraceCli.visibleSubcommands(MillraceCli.commandLine(Console.ofProcess())).stream()
                .sorted(Comparator.comparing(CommandLine::getCommandName))
                .map(command -> "| `%s` | %s | %s |\n"
                        .formatted(command.getCommandName(), purposeOf(command), subcommandsOf(command)))
                .collect(Collectors.joining());
        ReferencePage.verify("cli.md", "the commands in `cli`", INTRODUCTION + rows);
    }

    private static String purposeOf(CommandLine command) {
        return command.getCommandSpec().usageMessage().description()[0].replace("|", "\\|");
    }

    /** Nested subcommands follow their parent in parentheses. */
    private static String subcommandsOf(CommandLine parent) {
        return MillraceCli.visibleSubcommands(parent).stream()
                .map(command -> "`" + command.getCommandName() + "`"
                        + (command.getSubcommands().isEmpty() ? "" : " (" + subcommandsOf(command) + ")"))
                .collect(Collectors.joining(", "));
    }
}
