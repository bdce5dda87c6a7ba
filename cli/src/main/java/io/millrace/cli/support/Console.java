package io.millrace.cli.support;

import io.millrace.copy.CopyListener;
import io.millrace.protocol.text.TerminalText;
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
 * The standard streams and the environment of a command. Text is {@linkplain TerminalText escaped} on both streams,
 * because much of it comes from other users. Only data that a script may process stays exact. {@link Table} and
 * {@link Json} escape their text too. A command only needs {@link TerminalText#escapeLine}, for a value outside a table
 * that must not start a new line.
 *
 * @param in standard input
 * @param out unbuffered standard output, which escapes nothing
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
    /** The ANSI sequence that moves the cursor to the top left and clears the screen. */
    private static final String CLEAR = "\u001b[H\u001b[2J";

    public Console {
        err = TerminalText.escaping(err);
    }

    /** Creates a console that cannot prompt for passwords, and whose standard output is not a terminal. */
    public Console(
            InputStream in, OutputStream out, PrintStream err, Map<String, String> environment, boolean errIsTerminal) {
        this(in, out, err, environment, false, errIsTerminal, prompt -> Optional.empty());
    }

    /** Returns the console of this process. The launcher passes in which streams are terminals. */
    public static Console ofProcess() {
        return new Console(
                System.in,
                new FileOutputStream(FileDescriptor.out),
                new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8),
                System.getenv(),
                TerminalText.isStandardOutputTerminal(),
                Boolean.getBoolean("millrace.stderr.terminal"),
                prompt -> Optional.ofNullable(System.console())
                        .map(terminal -> terminal.readPassword("%s", prompt))
                        .map(String::new));
    }

    /**
     * Prints escaped text to {@code out}.
     *
     * @throws CliException if the write fails
     */
    public void print(String text) {
        write(TerminalText.escape(text));
    }

    /** Like {@link #print}, but a file or a pipe gets the exact text. */
    public void printData(String data) {
        write(outIsTerminal ? TerminalText.escape(data) : data);
    }

    /** Like {@link #print}, but clears the screen first. */
    public void printScreen(String text) {
        write(CLEAR + TerminalText.escape(text));
    }

    /** Moves the cursor of {@code err} to the start of its line, so that the next text overwrites a progress report. */
    public void restartErrLine() {
        err.write('\r');
    }

    private void write(String text) {
        try {
            out.write(text.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw CliException.forWriteFailure(e);
        }
    }

    @Override
    public void onMessage(CopyListener.Kind kind, String message) {
        String line = TerminalText.escapeLine(message);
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
