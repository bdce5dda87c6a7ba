package io.millrace.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A real ElasticMQ, which is another implementation of SQS's protocol. It has its default settings, and keeps one copy
 * of each message in memory. It runs in its own process with its own libraries, and ends with this JVM at the latest.
 */
public final class ElasticMqProcess implements AutoCloseable {
    private static final String SCRIPT = """
            set -e
            . "$MILLRACE_HOME/bin/lib/sqs.sh"
            download_sqs_jars elasticmq
            CLASSPATH="$CLASSPATH:$SQS_LIB/elasticmq/*" exec "$@"
            """;

    private final Process process;
    private final URI endpoint;
    private final String version;

    private ElasticMqProcess(Process process, URI endpoint, String version) {
        this.process = process;
        this.endpoint = endpoint;
        this.version = version;
    }

    /**
     * Downloads ElasticMQ if necessary, starts it, and waits until it is ready.
     *
     * @param java the {@code java} command and its options
     * @param directory an existing directory for {@code elasticmq.log}
     */
    public static ElasticMqProcess start(List<String> java, Path directory) throws IOException, URISyntaxException {
        int port = Ports.reserveOne();
        Path log = directory.resolve("elasticmq.log");
        List<String> command = new ArrayList<>(List.of("bash", "-c", SCRIPT, "elasticmq"));
        command.addAll(java);
        command.addAll(List.of(Launcher.class.getName(), Integer.toString(port)));
        ProcessBuilder builder = new ProcessBuilder(command).redirectError(log.toFile());
        URI classes = Launcher.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI();
        builder.environment().put("CLASSPATH", Path.of(classes).toString());
        builder.environment().put("MILLRACE_HOME", Checkout.ROOT.toString());
        Process process = builder.start();
        String version = new BufferedReader(new InputStreamReader(process.getInputStream(), UTF_8)).readLine();
        if (version == null) {
            throw new IOException("ElasticMQ did not start: " + Files.readString(log));
        }
        return new ElasticMqProcess(process, URI.create("http://127.0.0.1:" + port), version);
    }

    public URI endpoint() {
        return endpoint;
    }

    public String version() {
        return version;
    }

    public long pid() {
        return process.pid();
    }

    /** Kills ElasticMQ, and waits until it has ended. */
    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }

    /** The main class of the process. It uses reflection, because the build does not have ElasticMQ. */
    public static final class Launcher {
        private Launcher() {}

        /** Serves the given port, prints the version, and exits at the end of its input. */
        public static void main(String[] arguments) throws IOException {
            try {
                Object builder = Class.forName("org.elasticmq.rest.sqs.SQSRestServerBuilder")
                        .getMethod("withInterface", String.class)
                        .invoke(null, "127.0.0.1");
                Class<?> type = builder.getClass();
                builder = type.getMethod("withPort", int.class).invoke(builder, Integer.valueOf(arguments[0]));
                Object server = type.getMethod("start").invoke(builder);
                server.getClass().getMethod("waitUntilStarted").invoke(server);
                System.out.println(type.getPackage().getImplementationVersion());
                System.setOut(System.err);
                System.in.transferTo(OutputStream.nullOutputStream());
            } catch (ReflectiveOperationException e) {
                e.printStackTrace(System.err);
            }
            System.exit(1);
        }
    }
}
