package io.millrace.cli;

import io.millrace.cli.support.Console;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The {@code millrace completion} command, which prints the script that picocli generates from the command tree. */
@Command(
        name = "completion",
        mixinStandardHelpOptions = true,
        description = "Print a script for bash or zsh that completes commands and options.",
        footer = {"", "To enable completion in the current shell:", "  source <(millrace completion)"})
final class CompletionCommand implements Runnable {
    private final Console console;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    CompletionCommand(Console console) {
        this.console = console;
    }

    @Override
    public void run() {
        console.print(AutoComplete.bash(spec.root().name(), spec.root().commandLine()));
    }
}
