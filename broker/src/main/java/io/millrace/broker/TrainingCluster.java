package io.millrace.broker;

import io.millrace.broker.logging.Logging;
import io.millrace.node.config.SettingsLoader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * The entry point of the process from which {@code millrace class-archives} records the broker's AOT cache. It runs all
 * brokers of a cluster in one JVM, so that the recording has every role: leader, follower, coordinator and controller.
 */
public final class TrainingCluster {
    private TrainingCluster() {}

    /**
     * Runs a broker for each configuration file until the standard input ends, which it also does if the parent process
     * is killed.
     */
    public static void main(String[] files) throws IOException {
        Logging.selectConfiguration();
        try {
            // The cache must also have the classes of the command line.
            var _ = Main.run(new String[] {"--check-config", "--config", files[0]}, System.err);
            for (String file : files) {
                var settings = SettingsLoader.load(Optional.of(Path.of(file)), Map.of(), Map.of());
                Logging.configure(settings);
                var _ = Broker.start(settings);
            }
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (RuntimeException e) {
            e.printStackTrace();
            System.exit(Main.EXIT_REFUSED);
        }
        // The data is discarded, so a graceful shutdown would only take time. The JVM still writes its recording.
        Runtime.getRuntime().halt(0);
    }
}
