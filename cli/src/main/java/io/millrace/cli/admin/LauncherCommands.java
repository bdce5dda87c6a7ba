package io.millrace.cli.admin;

import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Unmatched;

/**
 * Placeholders for the commands that the {@code bin/millrace} launcher implements itself. They exist so that
 * {@code --help} lists them.
 */
public final class LauncherCommands {
    private LauncherCommands() {}

    /** A command that accepts any arguments and refers the user to the launcher. */
    @Command(footer = {"", "Run '${COMMAND-FULL-NAME} --help' for its options."})
    private abstract static class LauncherCommand implements Runnable {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Spec
        private CommandSpec spec;

        // Set by picocli; makes the command accept any arguments.
        @SuppressWarnings({"NullAway.Init", "UnusedVariable"})
        @Unmatched
        private List<String> arguments;

        @Override
        public void run() {
            throw new ParameterException(
                    spec.commandLine(),
                    "'" + spec.name() + "' must be run by the launcher, without options before it: bin/"
                            + spec.qualifiedName());
        }
    }

    /** The command that creates the broker's AOT cache and the CLI's class archive. */
    @Command(
            name = "class-archives",
            description = "Create the archives with which the broker and the CLI start faster.")
    public static final class ClassArchives extends LauncherCommand {}

    /** The command that runs one broker in the foreground. */
    @Command(name = "start", description = "Run a broker in the foreground: --config FILE [-Dkey=value].")
    static final class StartBroker extends LauncherCommand {}

    /** The commands that read log files. */
    @Command(
            name = "log",
            description =
                    "Read the logs of a stopped broker or an object store: 'log dump DIR|URL' or 'log verify DIR'.")
    public static final class Log extends LauncherCommand {}

    /** The command for disaster recovery. */
    @Command(
            name = "recover",
            description = "Form a new cluster from the data of the surviving brokers, after a majority of"
                    + " the metadata voters is lost. Stop them first, and run it with --data-dir DIR.")
    public static final class Recover extends LauncherCommand {}

    /** The command that runs the Raft simulator. */
    @Command(
            name = "simulate",
            description =
                    "Simulate Raft groups under injected faults and check their safety: --seed N, --seeds M or --minutes K.")
    public static final class Simulate extends LauncherCommand {}
}
