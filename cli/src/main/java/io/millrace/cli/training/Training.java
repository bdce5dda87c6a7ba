package io.millrace.cli.training;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.quickstart.Commands;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The entry point of the training run. It starts a temporary cluster, and uses it as applications and operators do. The
 * launcher has this JVM list the classes for the CLI's archive, and the cluster's JVM record the broker's AOT cache.
 *
 * <p>A broker loads every class of its cache when it starts. The run therefore uses only what most clusters need.
 */
public final class Training {
    private Training() {}

    /**
     * Runs the training, and exits with 0 if all of it has succeeded.
     *
     * @param arguments an empty directory, and then the command that runs the brokers of the given configuration files
     */
    public static void main(String[] arguments) {
        try {
            train(Path.of(arguments[0]), List.of(arguments).subList(1, arguments.length));
            System.exit(0);
        } catch (Exception e) {
            System.err.println("the training run failed: " + e);
            System.exit(1);
        }
    }

    private static void train(Path directory, List<String> clusterCommand) throws Exception {
        TrainingLayout layout = TrainingLayout.onFreePorts(directory);
        Console console = new Console(
                InputStream.nullInputStream(),
                OutputStream.nullOutputStream(),
                System.err,
                layout.environment(),
                false);
        Commands commands = new Commands(MillraceCli::run, console, layout.environment());
        commands.run("security", "init", layout.security().toString(), "--brokers=3", "--no-context");

        List<String> command = new ArrayList<>(clusterCommand);
        layout.writeConfigurations().forEach(file -> command.add(file.toString()));
        Process cluster = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try {
            commands.run(layout.waitReadyCommand(cluster.pid()));
            runApplications(layout, commands);
            runCommands(directory, commands);
            cluster.getOutputStream().close();
            if (cluster.waitFor() != 0) {
                throw new IOException("the brokers have exited with code " + cluster.exitValue());
            }
        } finally {
            var _ = cluster.destroyForcibly().waitFor();
        }
    }

    private static void runApplications(TrainingLayout layout, Commands commands) throws Exception {
        commands.run("topic", "create", "events", "--partitions=3");
        try (MillraceClient client = commands.client()) {
            NativeWorkload.run(client, "events");
        }
        commands.run("topic", "create", "records", "--partitions=3");
        KafkaWorkload.run(layout, "records");
        SqsWorkload.run(layout, "jobs");
    }

    private static void runCommands(Path directory, Commands commands) throws IOException {
        Path lines = Files.writeString(directory.resolve("lines.txt"), ("x".repeat(1000) + "\n").repeat(10_000));
        commands.run("topic", "create", "lines", "--partitions=1");
        commands.run("produce", "lines", "--raw", "--file=" + lines);
        commands.run("consume", "lines", "--from-beginning", "--until-end", "--raw");
        for (String line : List.of("topic list", "topic describe events", "group list", "queue list", "--help")) {
            commands.run(line.split(" "));
        }
    }
}
