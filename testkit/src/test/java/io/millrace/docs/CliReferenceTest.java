package io.millrace.docs;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Generates {@code cli.md} from the help texts of all visible commands. */
class CliReferenceTest {
    private static final String INTRODUCTION =
            """
            # Command line reference

            The `--help` text of every `millrace` command. For contexts, shell completion and examples, see
            [Use the command line](../guides/cli.md).

            """;

    @Test
    void pageMatchesTheHelpTexts() throws IOException {
        List<CommandLine> commands =
                withSubcommands(MillraceCli.commandLine(Console.ofProcess())).toList();
        StringBuilder contents = new StringBuilder();
        StringBuilder sections = new StringBuilder();
        for (CommandLine command : commands) {
            String name = command.getCommandSpec().qualifiedName();
            int depth = name.split(" ", -1).length - 1;
            if (depth == 1) {
                contents.append("- [" + name + "](#" + name.replace(' ', '-') + ")\n");
            }
            String help = name.equals("millrace quickstart") ? quickstartHelp() : command.getUsageMessage();
            sections.append((depth <= 1 ? "\n## " : "\n### ") + name + "\n\n```text\n")
                    .append(help.replaceAll("(?m) +$", "").stripTrailing())
                    .append("\n```\n");
        }
        ReferencePage.verify(
                "cli.md", "the help texts in `cli` and `bin/lib/quickstart.sh`", INTRODUCTION + contents + sections);
    }

    private static Stream<CommandLine> withSubcommands(CommandLine command) {
        return Stream.concat(
                Stream.of(command),
                command.getSubcommands().values().stream()
                        .filter(subcommand ->
                                !subcommand.getCommandSpec().usageMessage().hidden())
                        .flatMap(CliReferenceTest::withSubcommands));
    }

    /** Returns the help text in the launcher script, which implements the quickstart. */
    private static String quickstartHelp() throws IOException {
        String script = ReferencePage.read("bin/lib/quickstart.sh");
        int start = script.indexOf("Usage: millrace quickstart");
        return script.substring(start, script.indexOf("\nEOF", start))
                .replace("$BROKERS_MAX", script.replaceFirst("(?s).*?\nBROKERS_MAX=([0-9]+).*", "$1"))
                .replace(
                        "$STATE_DIR/data",
                        "data/ in a checkout,\n" + " ".repeat(25) + "otherwise ~/.local/state/millrace/data")
                .replace("\\$", "$");
    }
}
