package io.millrace.cli.support;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.Transport;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The options of every command that connects to a cluster. */
public final class ConnectionOptions {
    public static final String BOOTSTRAP_VARIABLE = "MILLRACE_BOOTSTRAP";
    /** The addresses of a running quickstart cluster. Set by {@code bin/millrace}. */
    private static final String QUICKSTART_VARIABLE = "MILLRACE_QUICKSTART_BOOTSTRAP";

    private static final String DEFAULT_BOOTSTRAP = "localhost:9092";
    /** How long to wait for a cluster that may still be starting before reporting the address as unreachable. */
    private static final Duration FIRST_CONTACT_TIMEOUT = Duration.ofSeconds(3);

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec(Spec.Target.MIXEE)
    private CommandSpec command;

    @Nullable @Option(
            names = {"-b", "--bootstrap-server"},
            paramLabel = "HOST:PORT[,HOST:PORT]",
            description = "Brokers to connect to first; one reachable broker is enough. Default: the first of"
                    + " --context, $MILLRACE_BOOTSTRAP, the current context, a running quickstart cluster and"
                    + " localhost:9092.")
    private String bootstrap;

    @Option(
            names = "--context",
            paramLabel = "NAME",
            description = "Connect to the cluster of this context; see 'millrace context --help'.")
    private @Nullable String context;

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
        return client(console, Transport.AUTO);
    }

    /** Creates a client that produces and fetches over the given transport. It connects lazily. */
    public MillraceClient client(Console console, Transport transport) {
        return MillraceClient.builder()
                .bootstrap(addresses(console))
                .timeout(timeout)
                .transport(transport)
                .firstContactTimeout(timeout.compareTo(FIRST_CONTACT_TIMEOUT) < 0 ? timeout : FIRST_CONTACT_TIMEOUT)
                .build();
    }

    /** Chooses the addresses. The contexts file is read only if it matters, so a corrupt one can be bypassed. */
    private List<HostPort> addresses(Console console) {
        Map<String, String> environment = console.environment();
        if (bootstrap != null) {
            return parseAddresses(command, "--bootstrap-server", bootstrap);
        }
        if (context != null) {
            return Contexts.load(environment).addressesOf(context);
        }
        return fromVariable(environment, BOOTSTRAP_VARIABLE)
                .or(() -> {
                    Contexts contexts = Contexts.load(environment);
                    return contexts.current().map(contexts::addressesOf);
                })
                .or(() -> fromVariable(environment, QUICKSTART_VARIABLE))
                .orElseGet(() -> HostPort.parseList(DEFAULT_BOOTSTRAP));
    }

    private Optional<List<HostPort>> fromVariable(Map<String, String> environment, String name) {
        String value = environment.getOrDefault(name, "");
        return value.isBlank() ? Optional.empty() : Optional.of(parseAddresses(command, "$" + name, value));
    }

    /**
     * Parses a comma-separated list of addresses.
     *
     * @param source the option or variable that the text comes from, for the error message
     * @throws ParameterException if an address is invalid
     */
    public static List<HostPort> parseAddresses(CommandSpec command, String source, String text) {
        try {
            return HostPort.parseList(text);
        } catch (IllegalArgumentException e) {
            throw new ParameterException(command.commandLine(), source + ": " + e.getMessage(), e);
        }
    }

    /** A converter like {@link DurationConverter} that also accepts zero. */
    public static final class DurationOrZeroConverter implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            return text.matches("0+(ms|s|m)?") ? Duration.ZERO : new DurationConverter().convert(text);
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
