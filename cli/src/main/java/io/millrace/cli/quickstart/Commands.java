package io.millrace.cli.quickstart;

import io.millrace.cli.quickstart.state.ClusterPlan;
import io.millrace.cli.quickstart.state.QuickstartDirectory;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.SecurityProfile.Setting;
import io.millrace.client.MillraceClient;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToIntBiFunction;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The CLI's other commands, which run in this JVM and are directed to one cluster. */
public final class Commands {
    private final ToIntBiFunction<Console, String[]> cli;
    private final Console console;
    private final Map<String, String> environment;

    public Commands(ToIntBiFunction<Console, String[]> cli, Console console, Map<String, String> environment) {
        this.cli = cli;
        this.console = console;
        this.environment = environment;
    }

    /** Returns the environment of a client of this cluster, without the user's settings for a different cluster. */
    static Map<String, String> environmentFor(ClusterPlan plan, Map<String, String> inherited) {
        Map<String, String> environment = new HashMap<>(inherited);
        for (Setting setting : Setting.values()) {
            environment.remove("MILLRACE_" + setting.name());
        }
        environment.put(ConnectionOptions.BOOTSTRAP_VARIABLE, plan.bootstrapText());
        if (plan.secure()) {
            environment.put("MILLRACE_TLS_CA", plan.directory().caFile().toString());
            environment.put("MILLRACE_USER", QuickstartDirectory.ADMIN);
            environment.put(
                    "MILLRACE_PASSWORD_FILE", plan.directory().passwordFile().toString());
        }
        return environment;
    }

    /** Runs a command that prints to the console. */
    public void run(String... arguments) {
        runTo(console.out(), arguments);
    }

    /**
     * Runs a command with this standard output.
     *
     * @throws Failure if it fails
     */
    void runTo(OutputStream out, String... arguments) {
        int status = cli.applyAsInt(consoleTo(out), arguments);
        if (status != ExitStatus.OK) {
            throw new Failure(status);
        }
    }

    /** Creates a client with the same settings as the commands have. */
    public MillraceClient client() {
        return CommandLine.populateCommand(new NoArguments()).connection.client(consoleTo(console.out()));
    }

    private Console consoleTo(OutputStream out) {
        return new Console(InputStream.nullInputStream(), out, console.err(), environment, console.errIsTerminal());
    }

    @Command
    private static final class NoArguments {
        @Mixin
        private final ConnectionOptions connection = new ConnectionOptions();
    }

    /** The failure of a step that has already printed its error. */
    static final class Failure extends RuntimeException {
        private final int status;

        Failure(int status) {
            this.status = status;
        }

        int status() {
            return status;
        }
    }
}
