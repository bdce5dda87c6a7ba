package io.millrace.cli.admin;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.TlsStores;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/**
 * The hidden {@code millrace wait-ready} command, for scripts that start brokers. It spares the launcher a dependency
 * on curl.
 */
@Command(
        name = "wait-ready",
        hidden = true,
        mixinStandardHelpOptions = true,
        description = "Wait until the brokers return 200 for GET /ready, and print a line for each to stdout.")
public final class WaitReadyCommand implements Callable<Integer> {
    private static final int HTTP_OK = 200;
    private static final int REQUEST_TIMEOUT_MILLIS = 2_000;
    private static final long POLL_MILLIS = 200;

    /** A start that takes longer also prints what each broker is waiting for. */
    private static final int QUIET_SECONDS = 30;

    private static final int BODY_BYTES_MAX = 4096;
    private static final ObjectMapper JSON = new ObjectMapper();

    private final Console console;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = "--broker",
            required = true,
            paramLabel = "ID,HOST:PORT[,PID]",
            converter = TargetConverter.class,
            description =
                    "A broker and its HTTP address. Repeat for each broker. With a process id, the wait fails as soon as that"
                            + " process exits.")
    private List<Target> targets;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = "--timeout",
            paramLabel = "TIME",
            defaultValue = "60s",
            converter = ConnectionOptions.DurationConverter.class,
            description = "How long to wait. Default: 60s.")
    private Duration timeout;

    @Option(names = "--once", description = "Check once and print the state instead of waiting.")
    private boolean once;

    @Option(names = "--tls-ca", paramLabel = "FILE", description = "Use HTTPS, and trust these CA certificates.")
    private @Nullable Path caFile;

    public WaitReadyCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws InterruptedException {
        SSLSocketFactory tls = caFile == null ? null : trusting(caFile);
        long started = System.nanoTime();
        List<String> lastPrinted =
                new ArrayList<>(targets.stream().map(target -> "").toList());
        while (true) {
            boolean allReady = true;
            boolean anyExited = false;
            double seconds = (System.nanoTime() - started) / 1e9;
            boolean timedOut = seconds * 1000 > timeout.toMillis();
            boolean explains = once || timedOut || seconds > QUIET_SECONDS;
            for (int i = 0; i < targets.size(); i++) {
                Target target = targets.get(i);
                State state = check(target, tls);
                if ((explains || state.ready() || state.exited())
                        && !state.text().equals(lastPrinted.get(i))) {
                    lastPrinted.set(i, state.text());
                    console.print(String.format(
                            Locale.ROOT, "  %5.1f s  broker %d: %s%n", seconds, target.id(), state.text()));
                }
                allReady &= state.ready();
                anyExited |= state.exited();
            }
            if (allReady) {
                return ExitStatus.OK;
            }
            if (once) {
                return ExitStatus.FAILED;
            }
            if (anyExited || timedOut) {
                console.err()
                        .println("millrace: "
                                + (anyExited
                                        ? "a broker process has exited"
                                        : "timed out after " + timeout.toSeconds()
                                                + " s waiting for the brokers to become ready"));
                return ExitStatus.FAILED;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** A broker to check. */
    record Target(int id, HostPort http, @Nullable Long pid) {}

    /** The result of one readiness check. */
    private record State(boolean ready, boolean exited, String text) {}

    private static SSLSocketFactory trusting(Path caFile) {
        try {
            return TlsStores.context(Optional.empty(), Pem.readCertificates(caFile))
                    .getSocketFactory();
        } catch (IOException e) {
            throw new CliException("--tls-ca: " + e.getMessage());
        }
    }

    private static State check(Target target, @Nullable SSLSocketFactory tls) {
        Long pid = target.pid();
        if (pid != null && ProcessHandle.of(pid).filter(ProcessHandle::isAlive).isEmpty()) {
            return new State(false, true, "process " + pid + " has exited");
        }
        try {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create((tls == null ? "http://" : "https://") + target.http() + "/ready")
                            .toURL()
                            .openConnection(java.net.Proxy.NO_PROXY);
            if (tls != null) {
                ((HttpsURLConnection) connection).setSSLSocketFactory(tls);
            }
            connection.setConnectTimeout(REQUEST_TIMEOUT_MILLIS);
            connection.setReadTimeout(REQUEST_TIMEOUT_MILLIS);
            try {
                int status = connection.getResponseCode();
                return status == HTTP_OK
                        ? new State(true, false, "ready")
                        : new State(false, false, "not ready yet" + reason(connection.getErrorStream()));
            } finally {
                connection.disconnect();
            }
        } catch (ConnectException e) {
            return new State(false, false, pid == null ? "not running" : "starting");
        } catch (IOException e) {
            return new State(false, false, "starting, " + e.getMessage());
        }
    }

    /** Returns the unmet conditions from the broker's response, which has the form {@code {"missing": ["…"]}}. */
    private static String reason(@Nullable InputStream body) throws IOException {
        if (body == null) {
            return "";
        }
        List<String> missing = new ArrayList<>();
        try {
            JSON.readTree(body.readNBytes(BODY_BYTES_MAX)).path("missing").forEach(item -> missing.add(item.asText()));
        } catch (JsonProcessingException e) {
            return ""; // The response is not from a Millrace broker.
        }
        return missing.isEmpty() ? "" : ": " + String.join(", ", missing);
    }

    /** A converter for {@code ID,HOST:PORT[,PID]}. */
    static final class TargetConverter implements ITypeConverter<Target> {
        @Override
        public Target convert(String text) {
            String[] parts = text.split(",", -1);
            if (parts.length < 2 || parts.length > 3) {
                throw new TypeConversionException("'" + text + "' is not ID,HOST:PORT[,PID]");
            }
            try {
                Long pid = parts.length == 3 ? Long.valueOf(parts[2]) : null;
                return new Target(Integer.parseInt(parts[0]), HostPort.parse(parts[1]), pid);
            } catch (IllegalArgumentException e) {
                throw new TypeConversionException("'" + text + "' is not ID,HOST:PORT[,PID]: " + e.getMessage());
            }
        }
    }
}
