package io.millrace.cluster.upgrade;

import java.nio.file.Path;

/**
 * The entry point of {@code .ci/upgrade}. Its arguments are the scenario, the old checkout and a working directory.
 *
 * <p>The class path has the client library of the old build, as an application has during an upgrade. The scenarios
 * and their workloads therefore cannot call newer methods, and use new features through the command line.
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
        Path directory = Path.of(arguments[2]);
        int oldLevel = arguments[0].equals("full-stop") ? 1 : 3;
        UpgradedCluster cluster = new UpgradedCluster(directory, Path.of(arguments[1]), oldLevel);
        switch (arguments[0]) {
            case "full-stop" -> new FullStopUpgrade(cluster).run();
            case "rolling" -> new RollingUpgrade(cluster).run(directory);
            default -> throw new IllegalArgumentException("unknown scenario '" + arguments[0] + "'");
        }
        System.exit(cluster.finish() ? 0 : 1);
    }
}
