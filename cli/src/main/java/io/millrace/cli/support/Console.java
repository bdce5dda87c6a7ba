package io.millrace.cli.support;

import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

/**
 * The standard streams and the environment of a command.
 *
 * @param in unbuffered standard input
 * @param out unbuffered standard output
 * @param err standard error, for human-readable text
 * @param environment the environment variables
 * @param errIsTerminal whether {@code err} is a terminal
 */
public record Console(
        InputStream in, OutputStream out, PrintStream err, Map<String, String> environment, boolean errIsTerminal) {
    /**
     * Returns the console of this process. The launcher passes in whether stderr is a terminal, because Java 17 cannot
     * detect that.
     */
    public static Console ofProcess() {
        return new Console(
                new FileInputStream(FileDescriptor.in),
                new FileOutputStream(FileDescriptor.out),
                new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8),
                System.getenv(),
                Boolean.getBoolean("millrace.stderr.terminal"));
    }

    /**
     * Prints text to {@code out}.
     *
     * @throws CliException if the write fails
     */
    public void print(String text) {
        try {
            out.write(text.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw CliException.forWriteFailure(e);
        }
    }

    /** Prints each warning to {@code err}. */
    public void warn(List<String> warnings) {
        warnings.forEach(warning -> err.println("millrace: warning: " + warning));
    }

    /**
     * Prints a progress message to {@code out}. A closed pipe, as with {@code | head}, is ignored so that the command
     * still finishes its work.
     *
     * @throws CliException if the write fails for another reason
     */
    public void report(String text) {
        try {
            print(text);
        } catch (CliException e) {
            if (!e.isQuiet()) {
                throw e;
            }
        }
    }
}
