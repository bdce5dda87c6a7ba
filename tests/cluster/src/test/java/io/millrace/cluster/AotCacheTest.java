package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests of how {@code bin/millrace} creates and selects its caches, in a distribution with a script in place of Java.
 * {@code .ci/aot-cache} checks the real caches.
 */
@Tag("slow")
class AotCacheTest {
    /**
     * The script prints its arguments, and writes the cache that it should create. With FAIL, it then fails. If the
     * pipe {@code started} exists, it holds that open until it is killed.
     */
    private static final String INSTALL = """
            mkdir -p app/lib jdk/bin
            cp -R "$CHECKOUT/bin" app
            for jar in millrace-broker millrace-cli millrace-raft library-1.0; do echo 1 >"app/lib/$jar.jar"; done
            touch -t 202001010000 app/lib/*
            echo 'JAVA_VERSION="25.0.1"' >jdk/release
            cat >jdk/bin/java <<'END'
            #!/usr/bin/env bash
            echo "$@"
            if [ -p started ]; then exec sleep 600 >started; fi
            [[ $* =~ AOTMode=create|Xshare:dump ]] || exit 0
            for word; do [[ ! $word =~ AOTCache=|SharedArchiveFile= ]] || echo cache >"${word#*=}"; done
            [ -z "${FAIL:-}" ]
            END
            chmod +x jdk/bin/java
            export JAVA_HOME=$PWD/jdk XDG_CACHE_HOME=$PWD/cache PATH=$PWD/app/bin:$PATH
            """;

    private static final String TRAIN = "millrace class-archives 2>/dev/null\n";
    private static final String START = "\nmillrace broker start; millrace version";

    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path directory;

    @Test
    void brokerAndCliUseTheirCachesAlsoIfTheyAreReadOnly() throws Exception {
        assertThat(shell(TRAIN + "chmod a-w cache/millrace/*/*" + START))
                .containsPattern("AOTCache=\\S+-broker.aot .*broker.Main")
                .containsPattern("SharedArchiveFile=\\S+-cli.jsa .*MillraceCli");
    }

    @Test
    void currentCachesAreNotCreatedAgain() throws Exception {
        assertThat(shell(TRAIN + "FAIL=1 millrace class-archives")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "echo 2 >app/lib/millrace-raft.jar; touch -t 202001010000 app/lib/*",
                "mv app/lib/library-1.{0,1}.jar",
                "touch -t 202101010000 cache/millrace/*/*; touch app/lib/library-1.0.jar",
                "echo 'JAVA_VERSION=\"25.0.2\"' >jdk/release",
                "echo -XX:-UseCompactObjectHeaders >>app/bin/lib/jvm/broker.options",
                "export MILLRACE_JAVA_OPTS=-Xshare:off",
                "export JAVA_TOOL_OPTIONS=-XX:SharedArchiveFile=own.jsa"
            })
    void cacheThatDoesNotFitIsLeftOutSilently(String change) throws Exception {
        assertThat(shell(TRAIN + change + START).lines()).hasSize(2).noneMatch(line -> line.contains("cache/millrace"));
    }

    @Test
    void failedAttemptLeavesNoCache() throws Exception {
        assertThat(shell("FAIL=1 millrace class-archives || find cache -mindepth 3 ! -name lock" + START))
                .contains("cannot create the caches")
                .doesNotContainPattern("(?m)^cache/")
                .doesNotContainPattern("-broker.aot|-cli.jsa");
    }

    @Test
    @Timeout(60)
    void signalEndsTheTrainingAndDeletesItsFiles() throws Exception {
        String script = """
                mkfifo started
                millrace class-archives 2>/dev/null &
                exec 3<started
                kill $!
                wait $! 2>/dev/null || true
                cat <&3 # returns when the training has exited
                find cache -mindepth 3 ! -name lock
                """;
        assertThat(shell(script)).doesNotContain("cache/");
    }

    @Test
    void commandsWorkWithoutADirectoryForCaches() throws Exception {
        assertThat(shell("touch cache; millrace class-archives || true" + START))
                .contains("is not writable", "broker.Main", "MillraceCli")
                .doesNotContain("AOTCache", "SharedArchiveFile");
    }

    private String shell(String script) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("bash", "-euc", INSTALL + script)
                .directory(directory.toFile())
                .redirectErrorStream(true);
        builder.environment().put("CHECKOUT", Checkout.ROOT.toString());
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
