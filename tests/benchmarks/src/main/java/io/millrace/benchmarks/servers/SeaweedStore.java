package io.millrace.benchmarks.servers;

import io.millrace.objectstore.ObjectStore;
import io.millrace.objectstore.ObjectStores;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The launcher of SeaweedFS as an S3 server on loopback. */
public final class SeaweedStore {
    /** The system properties that give a JVM access. */
    public static final Map<String, String> CREDENTIALS =
            Map.of("aws.accessKeyId", "bench", "aws.secretAccessKey", "bench");

    private static final String COMMAND = "weed -logtostderr server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1"
            + " -master.telemetry=false -master.volumeSizeLimitMB=8192 -volume.max=64 -filer.localSocket=filer.sock"
            + " -s3 -s3.port.iceberg=0 -s3.localSocket=s3.sock";

    private SeaweedStore() {}

    public static boolean isInstalled() {
        return Stream.of(System.getenv().getOrDefault("PATH", "").split(":", -1))
                .anyMatch(directory -> Files.isExecutable(Path.of(directory, "weed")));
    }

    /** Starts a server on eight consecutive ports, gives this JVM access, and returns the store's URL once it works. */
    public static String start(ProcessGroup processes, Path directory, int basePort)
            throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder(COMMAND.split(" ", -1)).directory(directory.toFile());
        int port = basePort;
        for (String service : List.of("-s3", "-master", "-volume", "-filer")) {
            builder.command().addAll(List.of(service + ".port=" + port, service + ".port.grpc=" + (port + 1)));
            port += 2;
        }
        builder.environment().putAll(Map.of("AWS_ACCESS_KEY_ID", "bench", "AWS_SECRET_ACCESS_KEY", "bench"));
        CREDENTIALS.forEach(System::setProperty);
        Path log = directory.resolve("weed.log");
        Process process = processes.start(builder, log);
        String url = "s3://bench/tiered?endpoint=http://127.0.0.1:" + basePort;
        try (ObjectStore store = ObjectStores.open(url)) {
            for (int attempt = 0; ; attempt++) {
                try {
                    ObjectStores.check(store, ""); // The first write creates the bucket.
                    return url;
                } catch (IOException e) {
                    if (process.waitFor(500, TimeUnit.MILLISECONDS) || attempt == 120) {
                        throw new IOException("SeaweedFS did not start:\n" + Files.readString(log), e);
                    }
                }
            }
        }
    }
}
