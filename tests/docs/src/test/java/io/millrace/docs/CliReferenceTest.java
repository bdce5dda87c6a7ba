package io.millrace.docs;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** Generates {@code cli.md} from the help texts of all visible commands. */
class CliReferenceTest {
    private static final String INTRODUCTION = """
            # Command line reference

            The `--help` text of every `millrace` command. For contexts, shell completion and examples, see
            [Use the command line](../guides/cli.md). `broker start`, `log`, `recover` and `simulate` have only a
            summary here; run them with `--help` for their options.

            """;
    private static final String CONNECTION_SECTION = """

            ## Connection options

            The commands that link to this section accept these options. Their help texts below omit them.
            """;

    @Test
    void pageMatchesTheHelpTexts() throws IOException {
        List<CommandLine> commands =
                withSubcommands(MillraceCli.commandLine(Console.ofProcess())).toList();
        CommandLine example = commands.stream()
                .filter(command -> !connectionOptions(command).isEmpty())
                .findFirst()
                .orElseThrow();
        StringBuilder contents = new StringBuilder("- [Connection options](#connection-options)\n");
        StringBuilder sections = new StringBuilder(CONNECTION_SECTION)
                .append(codeBlock(example.getHelp().optionListExcludingGroups(connectionOptions(example))));
        for (CommandLine command : commands) {
            String name = command.getCommandSpec().qualifiedName();
            int depth = name.split(" ", -1).length - 1;
            if (depth == 1) {
                contents.append("- [" + name + "](#" + name.replace(' ', '-') + ")\n");
            }
            List<OptionSpec> shared = connectionOptions(command);
            shared.forEach(command.getCommandSpec()::remove);
            String help = command.getUsageMessage();
            sections.append((depth <= 1 ? "\n## " : "\n### ") + name + "\n" + codeBlock(help));
            if (!shared.isEmpty()) {
                sections.append("\nAlso accepts the [connection options](#connection-options).\n");
            }
        }
        ReferencePage.verify("cli.md", "the help texts in `cli`", INTRODUCTION + contents + sections);
    }

    /** Returns the command's connection options in a mutable list, because picocli may sort it. */
    private static List<OptionSpec> connectionOptions(CommandLine command) {
        return command.getCommandSpec().mixins().values().stream()
                .filter(mixin -> mixin.userObject() instanceof ConnectionOptions)
                .flatMap(mixin -> mixin.options().stream())
                .collect(Collectors.toCollection(ArrayList::new));
    }

    private static String codeBlock(String text) {
        return "\n```text\n" + text.replaceAll("(?m) +$", "").stripTrailing() + "\n```\n";
    }

    private static Stream<CommandLine> withSubcommands(CommandLine command) {
        return Stream.concat(
                Stream.of(command),
                command.getSubcommands().values().stream()
                        .filter(subcommand ->
                                !subcommand.getCommandSpec().usageMessage().hidden())
                        .flatMap(CliReferenceTest::withSubcommands));
    }
}
