package io.millrace.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * Creates the class data sharing archives for the broker and the CLI, once per build and in the same place as
 * {@code bin/millrace quickstart}. They only speed up startup.
 */
final class ClassArchive {
    private static boolean checked;

    private ClassArchive() {}

    /**
     * Creates the archives unless they are up to date.
     *
     * @param home the root of the checkout, which must be fully packaged
     */
    static synchronized void makeIfMissing(Path home) throws IOException, InterruptedException {
        Path archive = home.resolve("target").resolve("broker.jsa");
        Path jar = home.resolve("broker/server/target/millrace-broker.jar");
        // A JVM with an agent cannot create an archive.
        if (checked || ProcessCoverage.isEnabled() || isNewer(archive, jar)) {
            return;
        }
        checked = true; // also prevents recursion when the broker below starts
        Path directory = Files.createTempDirectory("class-archive");
        Path brokerArchive = directory.resolve("broker.jsa");
        Path cliArchive = directory.resolve("cli.jsa");
        try (ProcessCluster cluster = new ProcessCluster(directory, 1)) {
            cluster.start(1, dumpOptions(brokerArchive));
            cluster.awaitReady(1);
            ProcessBuilder command = cluster.millrace("topic", "list");
            command.environment().put("MILLRACE_JAVA_OPTS", dumpOptions(cliArchive));
            ProcessCluster.awaitExit(command.redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start());
            cluster.stop(1);
        }
        moveIfExists(brokerArchive, archive);
        moveIfExists(cliArchive, archive.resolveSibling("cli.jsa"));
    }

    private static String dumpOptions(Path archive) {
        return "-XX:ArchiveClassesAtExit=" + archive + " -Xlog:cds=off -Xlog:cds+dynamic=off";
    }

    private static void moveIfExists(Path created, Path archive) throws IOException {
        if (Files.exists(created)) {
            Files.createDirectories(archive.getParent());
            Files.move(created, archive, StandardCopyOption.REPLACE_EXISTING);
        }
    }

    private static boolean isNewer(Path archive, Path jar) throws IOException {
        return Files.exists(archive)
                && Files.getLastModifiedTime(archive).compareTo(Files.getLastModifiedTime(jar)) > 0;
    }
}
