package io.millrace.cli.support;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The options of every command that connects to a cluster. */
public final class ConnectionOptions {
    private static final String BOOTSTRAP_VARIABLE = "MILLRACE_BOOTSTRAP";
    private static final String DEFAULT_BOOTSTRAP = "localhost:9092";
    /** How long to wait for a cluster that may still be starting before reporting the address as unreachable. */
    private static final Duration FIRST_CONTACT_TIMEOUT = Duration.ofSeconds(3);

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec(Spec.Target.MIXEE)
    private CommandSpec command;

    @Nullable @Option(
            names = {"-b", "--bootstrap-server"},
            paramLabel = "HOST:PORT[,HOST:PORT]",
            description = "Brokers to connect to first; one reachable broker is enough. Default: $MILLRACE_BOOTSTRAP,"
                    + " then a running quickstart cluster, then localhost:9092.")
    private String bootstrap;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = "--timeout",
            paramLabel = "TIME",
            defaultValue = "30s",
            converter = DurationConverter.class,
            description = "How long to keep retrying, for example 500ms, 10s or 2m. Default: 30s.")
    private Duration timeout;

    /** Returns the time limit for one call or one record, including retries. */
    public Duration timeout() {
        return timeout;
    }

    /** Creates a client for these options. It connects lazily. */
    public MillraceClient client(Console console) {
        return MillraceClient.builder()
                .bootstrap(addresses(console))
                .timeout(timeout)
                .firstContactTimeout(timeout.compareTo(FIRST_CONTACT_TIMEOUT) < 0 ? timeout : FIRST_CONTACT_TIMEOUT)
                .build();
    }

    private List<HostPort> addresses(Console console) {
        String variable = console.environment().getOrDefault(BOOTSTRAP_VARIABLE, "");
        String chosen = bootstrap != null ? bootstrap : variable.isBlank() ? DEFAULT_BOOTSTRAP : variable;
        try {
            return HostPort.parseList(chosen);
        } catch (IllegalArgumentException e) {
            String source = bootstrap != null ? "--bootstrap-server" : "$" + BOOTSTRAP_VARIABLE;
            throw new ParameterException(command.commandLine(), source + ": " + e.getMessage(), e);
        }
    }

    /** A converter for durations such as {@code 500ms}, {@code 10s} and {@code 2m}. A plain number means seconds. */
    public static final class DurationConverter implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            String number = text.replaceFirst("(ms|s|m)$", "");
            if (!number.matches("[0-9]{1,9}") || Long.parseLong(number) == 0) {
                throw new TypeConversionException("'" + text + "' is not a positive duration such as 500ms, 10s or 2m");
            }
            long value = Long.parseLong(number);
            if (text.endsWith("ms")) {
                return Duration.ofMillis(value);
            }
            return text.endsWith("m") ? Duration.ofMinutes(value) : Duration.ofSeconds(value);
        }
    }
}
