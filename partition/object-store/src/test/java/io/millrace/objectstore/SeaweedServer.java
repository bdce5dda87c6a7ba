package io.millrace.objectstore;

import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * A SeaweedFS process that serves one S3 bucket on loopback, with authentication. While it runs, its credentials are
 * in this JVM's system properties, where the default credential chain finds them.
 */
public final class SeaweedServer implements AutoCloseable {
    private static final String ACCESS_KEY = "test-access-key";
    private static final String SECRET_KEY = "test-secret-key";

    private final Process process;
    private final int port;

    private SeaweedServer(Process process, int port) {
        this.process = process;
        this.port = port;
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
        System.setProperty("aws.accessKeyId", ACCESS_KEY);
        System.setProperty("aws.secretAccessKey", SECRET_KEY);
    }

    /** Returns whether {@code weed} is on the PATH. */
    public static boolean isInstalled() {
        return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":", -1))
                .anyMatch(directory -> Files.isExecutable(Path.of(directory, "weed")));
    }

    /** Starts a server with its data and its log in a directory, and waits until the bucket is usable. */
    public static SeaweedServer start(Path directory) throws IOException {
        Files.createDirectories(directory);
        Files.writeString(directory.resolve("s3.json"), """
                {"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
                                 "credentials": [{"accessKey": "%s", "secretKey": "%s"}]}]}
                """.formatted(ACCESS_KEY, SECRET_KEY));
        String fixed = "weed -logtostderr server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false"
                + " -master.volumeSizeLimitMB=1024 -volume.max=64 -volume.minFreeSpace=0 -filer.localSocket=filer.sock"
                + " -s3 -s3.config=s3.json -s3.port.iceberg=0 -s3.localSocket=s3.sock";
        List<String> command = new ArrayList<>(List.of(fixed.split(" ", -1)));
        Ports ports = Ports.reserve(8);
        int next = 0;
        for (String service : List.of("s3", "master", "volume", "filer")) {
            command.add("-" + service + ".port=" + ports.get(next++));
            command.add("-" + service + ".port.grpc=" + ports.get(next++));
        }
        Path log = directory.resolve("weed.log");
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        SeaweedServer server = new SeaweedServer(process, ports.get(0));
        server.awaitBucket(log);
        return server;
    }

    /** SeaweedFS creates a bucket when an administrator first writes to it. */
    private void awaitBucket(Path log) throws IOException {
        try (ObjectStore store = ObjectStores.open(url("startup"))) {
            Await.untilNotThrown("the bucket is usable", IOException.class, () -> {
                if (!process.isAlive()) {
                    throw new AssertionError("weed has exited");
                }
                ObjectStores.check(store, "");
            });
        } catch (AssertionError e) {
            close();
            throw new IOException("SeaweedFS did not start:\n" + Files.readString(log), e);
        }
    }

    /** Returns the URL of a store in the bucket. */
    public String url(String prefix) {
        return "s3://millrace/" + prefix + "?endpoint=http://127.0.0.1:" + port;
    }

    public int port() {
        return port;
    }

    /** Returns the variables that give another process access. */
    public Map<String, String> environment() {
        return Map.of("AWS_ACCESS_KEY_ID", ACCESS_KEY, "AWS_SECRET_ACCESS_KEY", SECRET_KEY);
    }

    @Override
    public void close() {
        System.clearProperty("aws.accessKeyId");
        System.clearProperty("aws.secretAccessKey");
        process.destroyForcibly().onExit().join();
    }
}
