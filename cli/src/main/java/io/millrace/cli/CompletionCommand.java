package io.millrace.cli;

import io.millrace.cli.support.Console;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace completion} command, which prints a script that is generated from the command tree. */
@Command(
        name = "completion",
        mixinStandardHelpOptions = true,
        description = "Print a script for bash, zsh or fish that completes commands and options.",
        footer = {
            "",
            "To enable completion in the current shell:",
            "  source <(millrace completion bash)",
            "  source <(millrace completion zsh)",
            "  millrace completion fish | source"
        })
final class CompletionCommand implements Runnable {
    private enum Shell {
        BASH,
        ZSH,
        FISH
    }

    private final Console console;

    @Parameters(arity = "0..1", paramLabel = "SHELL", description = "bash (the default), zsh or fish.")
    private Shell shell = Shell.BASH;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    CompletionCommand(Console console) {
        this.console = console;
    }

    @Override
    public void run() {
        console.print(
                switch (shell) {
                    case BASH, ZSH ->
                        AutoComplete.bash(spec.root().name(), spec.root().commandLine());
                    case FISH -> FishCompletion.script(spec.root());
                });
    }
}
