package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests of the lock in {@code bin/lib/build.sh}, which lets only one script build a checkout at a time. */
@Tag("slow")
class BuildLockTest {
    /** {@code run BUILD} starts a script that calls the function BUILD unless the file {@code built} exists. */
    private static final String FUNCTIONS = """
            is_built() { [ -f built ]; }
            build() { echo built >>built; }
            run() { bash -euc '. "$BUILD_SCRIPT"; build_unless is_built "$0"' "$1"; }
            """;

    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path directory;

    @Test
    void secondScriptWaitsForABuildWhoseFilesAlreadyLookCurrent() throws Exception {
        Path home = shell("""
                slow_build() { build; until [ -s second.err ]; do sleep 0.05; done; }
                run slow_build &
                until is_built; do sleep 0.05; done
                run build 2>second.err
                wait $!
                """);

        assertThat(home.resolve("second.err")).content().contains("waiting for the build");
        assertThat(home.resolve("built")).hasContent("built");
        assertThat(home.resolve("target")).isEmptyDirectory();
    }

    @Test
    void lockOfAKilledScriptIsTakenOver() throws Exception {
        Path home = shell("""
                killed_build() { sh -c 'kill -9 $0 $PPID' $$; }
                run killed_build || ls target >left
                run build
                """);

        assertThat(home.resolve("left")).content().contains("build.lock");
        assertThat(home.resolve("built")).hasContent("built");
        assertThat(home.resolve("target")).isEmptyDirectory();
    }

    @Test
    void buildThatOutlivesItsScriptKeepsTheLock() throws Exception {
        Path home = shell("""
                orphaned_build() { kill -9 $$; until [ -s second.err ] || is_built; do sleep 0.05; done; build; }
                run orphaned_build || true
                run build 2>second.err
                """);

        assertThat(home.resolve("second.err")).content().contains("waiting for the build");
        assertThat(home.resolve("built")).hasContent("built");
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void lockOfAZombieIsTakenOver() throws Exception {
        Path home = shell("""
                mkdir target
                sh -c 'sleep 1 & mkdir target/build.lock.$!; exec sleep 30' &
                until [ -d target/build.lock.* ]; do sleep 0.05; done
                run build
                kill $! # This fails if the script has waited until the zombie's parent exited.
                """);

        assertThat(home.resolve("built")).hasContent("built");
    }

    @Test
    void buildsOfManyScriptsDoNotOverlap() throws Exception {
        Path home = shell("""
                is_built() { false; }
                exclusive_build() { mkdir building; build; rmdir building; }
                for script in 1 2 3 4 5 6; do run exclusive_build & scripts="$scripts $!"; done
                for script in $scripts; do wait $script; done
                """);

        assertThat(home.resolve("built")).content().hasLineCount(6);
    }

    @Test
    void lockNeedsNoLinks() throws Exception {
        Path home = shell("""
                ln() { echo "ln: Operation not permitted" >&2; exit 1; }
                run build
                """);

        assertThat(home.resolve("built")).hasContent("built");
    }

    /** Runs the commands in a new checkout, and returns its directory. */
    private Path shell(String commands) throws Exception {
        Path home = Files.createDirectory(directory.resolve("my checkout"));
        Path output = directory.resolve("output");
        ProcessBuilder builder = new ProcessBuilder("bash", "-eac", FUNCTIONS + commands)
                .directory(home.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().put("MILLRACE_HOME", home.toString());
        builder.environment().put("BUILD_SCRIPT", Checkout.ROOT + "/bin/lib/build.sh");
        int exitCode = ProcessCluster.awaitExit(builder.start());
        assertThat(exitCode).as(Files.readString(output)).isZero();
        return home;
    }
}
