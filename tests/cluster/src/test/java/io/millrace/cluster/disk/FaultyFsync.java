package io.millrace.cluster.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;

/**
 * The switches of a library that the brokers of a cluster preload, and that changes their fsyncs. Needs Linux.
 *
 * @param failing every fsync fails while this file exists
 * @param slow every fsync takes {@link #DELAY} longer while this file exists
 */
record FaultyFsync(Path failing, Path slow) {
    static final Duration DELAY = Duration.ofMillis(400);

    /** Compiles the library for the brokers that start from now on. Aborts the test if there is no C compiler. */
    static FaultyFsync install(ProcessCluster cluster, Path directory) throws InterruptedException {
        String library = directory.resolve("faulty-fsync.so").toString();
        Path source = Checkout.ROOT.resolve("tests/cluster/src/test/resources/faulty-fsync.c");
        try {
            Process compiler = new ProcessBuilder(
                            "cc",
                            "-shared",
                            "-fPIC",
                            "-DDELAY_MILLIS=" + DELAY.toMillis(),
                            "-o",
                            library,
                            source.toString())
                    .start();
            assertThat(ProcessCluster.awaitExit(compiler)).isZero();
        } catch (IOException e) {
            abort("This test needs a C compiler.");
        }

        FaultyFsync switches = new FaultyFsync(directory.resolve("failing"), directory.resolve("slow"));
        cluster.addEnvironment(Map.of(
                "LD_PRELOAD", library,
                "FAIL_FSYNC_FILE", switches.failing().toString(),
                "SLOW_FSYNC_FILE", switches.slow().toString()));
        return switches;
    }
}
