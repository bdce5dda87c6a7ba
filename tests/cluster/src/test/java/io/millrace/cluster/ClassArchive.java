package io.millrace.cluster;

import java.io.IOException;
import java.nio.file.Path;

/** The class data sharing archives of the broker and the CLI, which only speed up their starts. */
final class ClassArchive {
    private static boolean checked;

    private ClassArchive() {}

    /**
     * Creates the archives unless they are up to date. The tests also work if that fails.
     *
     * @param home the root of the checkout, which must be fully packaged
     */
    static synchronized void makeIfMissing(Path home) throws IOException, InterruptedException {
        if (!checked) {
            checked = true;
            var command = new ProcessBuilder(home.resolve("bin/millrace").toString(), "class-archives");
            command.environment().put("MILLRACE_SKIP_BUILD", "1");
            ProcessCluster.awaitExit(command.redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start());
        }
    }
}
