package io.millrace.cluster.upgrade;

import java.nio.file.Path;

/**
 * The entry point of {@code .ci/upgrade}. Its arguments are the old checkout and a working directory.
 *
 * <p>The class path has the client library of the old build, as an application has during an upgrade. The scenario
 * and its workloads therefore can call only the methods that both releases have. For other operations, they use the
 * command line or HTTP.
 */
final class UpgradeMain {
    private UpgradeMain() {}

    public static void main(String[] arguments) throws Exception {
        Runtime.getRuntime()
                .addShutdownHook(new Thread(
                        () -> ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
        Thread.currentThread().setUncaughtExceptionHandler((thread, thrown) -> {
            thrown.printStackTrace();
            System.exit(1);
        });
        Path directory = Path.of(arguments[1]);
        UpgradedCluster cluster = new UpgradedCluster(directory, Path.of(arguments[0]));
        new RollingUpgrade(cluster).run(directory);
        System.exit(cluster.finish() ? 0 : 1);
    }
}
