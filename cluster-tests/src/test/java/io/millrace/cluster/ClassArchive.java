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
    private static boolean looked;

    private ClassArchive() {}

    /**
     * Creates the archives unless they are up to date.
     *
     * @param home the root of the checkout, which must be fully packaged
     */
    static synchronized void makeIfMissing(Path home) throws IOException, InterruptedException {
        Path archive = home.resolve("target").resolve("broker.jsa");
        Path jar = home.resolve("broker").resolve("target").resolve("millrace-broker.jar");
        if (looked || isNewer(archive, jar)) {
            return;
        }
        looked = true; // also prevents recursion when the broker below starts
        Path directory = Files.createTempDirectory("class-archive");
        Path ofBrokers = directory.resolve("broker.jsa");
        Path ofCommands = directory.resolve("cli.jsa");
        try (ProcessCluster alone = new ProcessCluster(directory, 1)) {
            alone.start(1, writing(ofBrokers));
            alone.awaitReady(1);
            ProcessBuilder command = alone.millrace("topic", "list");
            command.environment().put("MILLRACE_JAVA_OPTS", writing(ofCommands));
            ProcessCluster.awaitExit(command.redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start());
            alone.stop(1);
        }
        moveIfThere(ofBrokers, archive);
        moveIfThere(ofCommands, archive.resolveSibling("cli.jsa"));
    }

    private static String writing(Path archive) {
        return "-XX:ArchiveClassesAtExit=" + archive + " -Xlog:cds=off -Xlog:cds+dynamic=off";
    }

    private static void moveIfThere(Path made, Path archive) throws IOException {
        if (Files.exists(made)) {
            Files.createDirectories(archive.getParent());
            Files.move(made, archive, StandardCopyOption.REPLACE_EXISTING);
        }
    }

    private static boolean isNewer(Path archive, Path jar) throws IOException {
        return Files.exists(archive)
                && Files.getLastModifiedTime(archive).compareTo(Files.getLastModifiedTime(jar)) > 0;
    }
}
