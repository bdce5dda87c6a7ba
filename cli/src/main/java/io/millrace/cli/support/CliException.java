package io.millrace.cli.support;

import java.io.IOException;
import java.util.Locale;

/** An error that ends a command with a message and exit status 1, or silently if stdout was closed by its reader. */
public final class CliException extends RuntimeException {
    private final boolean quiet;

    public CliException(String message) {
        this(message, false);
    }

    private CliException(String message, boolean quiet) {
        super(message);
        this.quiet = quiet;
    }

    /** Wraps a failed write to stdout. A closed pipe, as with {@code | head}, does not count as an error. */
    public static CliException forWriteFailure(IOException e) {
        String message = String.valueOf(e.getMessage());
        String lower = message.toLowerCase(Locale.ROOT);
        boolean pipeClosed = lower.contains("broken pipe") || lower.contains("stream closed");
        return new CliException("cannot write to stdout: " + message, pipeClosed);
    }

    public boolean isQuiet() {
        return quiet;
    }
}
