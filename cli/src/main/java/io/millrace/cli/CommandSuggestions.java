package io.millrace.cli;

import io.millrace.protocol.EditDistance;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The suggestions for a mistyped command. Picocli's own suggestions include every command that has two adjacent letters
 * in common with the input, so most of them are unrelated.
 */
final class CommandSuggestions {
    private static final int EDITS_MAX = 2;

    private CommandSuggestions() {}

    /** Returns the full names of the visible subcommands that the input abbreviates or misspells. */
    static List<String> similarTo(String input, CommandLine parent) {
        String typed = input.toLowerCase(Locale.ROOT);
        return MillraceCli.visibleSubcommands(parent).stream()
                .map(CommandLine::getCommandSpec)
                .filter(command -> isSimilar(typed, command.name()))
                .map(CommandSpec::qualifiedName)
                .toList();
    }

    /** At least half of a name must be correct, because two edits turn a short name into an unrelated word. */
    private static boolean isSimilar(String typed, String name) {
        return (!typed.isEmpty() && name.startsWith(typed))
                || EditDistance.between(typed, name) <= Math.min(EDITS_MAX, name.length() / 2);
    }
}
