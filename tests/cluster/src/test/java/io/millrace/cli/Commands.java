package io.millrace.cli;

import io.millrace.cli.support.Console;
import io.millrace.cluster.ProcessCluster.Result;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** Runs {@code bin/millrace} commands in this JVM. It is in their package because they are not public API. */
public final class Commands {
    private Commands() {}

    /** Runs a command to completion with empty standard input. */
    public static Result run(Map<String, String> environment, String... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, StandardCharsets.UTF_8),
                environment,
                false);
        int exitCode = MillraceCli.run(console, arguments);
        return new Result(exitCode, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
    }
}
