package io.millrace.cli.support;

import io.millrace.copy.CopyListener;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * The standard streams and the environment of a command.
 *
 * @param in standard input
 * @param out unbuffered standard output
 * @param err standard error, for human-readable text
 * @param environment the environment variables
 * @param outIsTerminal whether {@code out} is a terminal
 * @param errIsTerminal whether {@code err} is a terminal
 * @param passwordPrompt shows a prompt and reads a line without echo; its result is empty if there is no terminal
 */
public record Console(
        InputStream in,
        OutputStream out,
        PrintStream err,
        Map<String, String> environment,
        boolean outIsTerminal,
        boolean errIsTerminal,
        Function<String, Optional<String>> passwordPrompt)
        implements CopyListener {
    /** Creates a console that cannot prompt for passwords, and whose standard output is not a terminal. */
    public Console(
            InputStream in, OutputStream out, PrintStream err, Map<String, String> environment, boolean errIsTerminal) {
        this(in, out, err, environment, false, errIsTerminal, prompt -> Optional.empty());
    }

    /**
     * Returns the console of this process. The launcher passes in which streams are terminals, because Java cannot
     * detect that for a single stream.
     */
    public static Console ofProcess() {
        return new Console(
                System.in,
                new FileOutputStream(FileDescriptor.out),
                new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8),
                System.getenv(),
                Boolean.getBoolean("millrace.stdout.terminal"),
                Boolean.getBoolean("millrace.stderr.terminal"),
                prompt -> Optional.ofNullable(System.console())
                        .map(terminal -> terminal.readPassword("%s", prompt))
                        .map(String::new));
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

    @Override
    public void onMessage(CopyListener.Kind kind, String message) {
        String line = Text.printable(message);
        switch (kind) {
            case RESULT -> report(line + "\n");
            case PROGRESS -> err.println(line);
            case WARNING -> warn(List.of(line));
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
