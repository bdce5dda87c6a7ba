package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ErrorFormatter;
import io.millrace.client.common.MillraceException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option {@code --wait} of the commands that check a condition of the cluster. */
final class WaitOption {
    private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(10);

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            arity = "0..1",
            fallbackValue = "10m",
            converter = ConnectionOptions.DurationConverter.class,
            description = "Repeat the check until it passes. Exit with code 1 if it has not passed after this time."
                    + " Default time: 10m.")
    private @Nullable Duration limit;

    boolean isSet() {
        return limit != null;
    }

    /**
     * Runs a check once, or with {@code --wait}, until it has no obstacle or the time is over. While it waits, it
     * ignores errors that may end by themselves, and prints its progress.
     *
     * @param obstacle returns a short description of what the result still lacks
     * @return the last result
     */
    <T> T check(Console console, Supplier<T> check, Function<T, Optional<String>> obstacle) {
        long deadlineNanos = System.nanoTime() + (limit == null ? 0 : limit.toNanos());
        long nextProgressNanos = System.nanoTime();
        while (true) {
            String waitingFor;
            try {
                T result = check.get();
                Optional<String> found = obstacle.apply(result);
                if (found.isEmpty() || System.nanoTime() - deadlineNanos >= 0) {
                    return result;
                }
                waitingFor = found.get();
            } catch (MillraceException e) {
                if (!e.isRetriable() || System.nanoTime() - deadlineNanos >= 0) {
                    throw e;
                }
                waitingFor = ErrorFormatter.describe(e);
            }
            if (System.nanoTime() - nextProgressNanos >= 0) {
                nextProgressNanos = System.nanoTime() + PROGRESS_INTERVAL.toNanos();
                console.err().println("waiting: " + waitingFor);
            }
            ClientCommand.pause("interrupted");
        }
    }
}
