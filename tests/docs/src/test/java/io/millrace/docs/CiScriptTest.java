package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks how {@code .ci/run} judges a build. It runs a copy of the script, with a shell script in place of Maven. */
class CiScriptTest {
    private static final Path SCRIPT = Checkout.ROOT.resolve(".ci/run");

    private record Result(int exitCode, String output) {}

    @ParameterizedTest
    @ValueSource(
            strings = {
                "No tests to run.",
                "Tests run: 0, Failures: 0, Errors: 0, Skipped: 0",
                "Tests run: 12, Failures: 0, Errors: 0, Skipped: 12"
            })
    void stageThatRanNoTestFails(String summary, @TempDir Path directory) throws Exception {
        Result result = runFastStage(directory, "echo '[INFO] " + summary + "'");

        assertThat(result.exitCode()).isEqualTo(1);
        assertThat(result.output()).contains("No test ran.").doesNotContain("passed");
    }

    @Test
    void skippedTestsAreListedAtTheEnd(@TempDir Path directory) throws Exception {
        Path reports = Files.createDirectories(directory.resolve("module/target/surefire-reports"));
        Files.writeString(
                reports.resolve("TEST-a.DiskTest.xml"),
                """
                <testcase name="passes" classname="a.DiskTest" time="1.0"/>
                <testcase name="fills(Path)" classname="a.DiskTest" time="0.1">
                  <skipped type="org.opentest4j.TestAbortedException"><![CDATA[org.opentest4j.TestAbortedException: no root
                  ]]></skipped>
                </testcase>
                <testcase name="hangs" classname="a.DiskTest" time="0.0">
                  <skipped message="needs Linux"/>
                </testcase>
                """);

        Result result = runFastStage(
                directory,
                """
                touch -t 209901010000 module/target/surefire-reports/*
                echo '[WARNING] Tests run: 10, Failures: 0, Errors: 0, Skipped: 2'
                """);

        assertThat(result.exitCode()).isZero();
        assertThat(result.output()).endsWith("  DiskTest#fills: no root\n  DiskTest#hangs: needs Linux\n");
    }

    @ParameterizedTest
    @CsvSource({"gate,ci.yml", "only_in_full,nightly.yml"})
    void workflowsRunEveryStage(String list, String workflow) throws IOException {
        Matcher stages = Pattern.compile("\n" + list + "=\\((.*)\\)").matcher(Files.readString(SCRIPT));

        assertThat(stages.find()).isTrue();
        assertThat(Files.readString(Checkout.ROOT.resolve(".github/workflows/" + workflow)))
                .contains("[" + stages.group(1).replace(" ", ", ") + "]");
    }

    private static Result runFastStage(Path directory, String mavenCommands) throws IOException, InterruptedException {
        Path script = Files.copy(
                SCRIPT, Files.createDirectory(directory.resolve(".ci")).resolve("run"));
        Path maven = Files.writeString(
                directory.resolve("mvn"), "#!/bin/sh\n" + mavenCommands + "\necho '[INFO] BUILD SUCCESS'\n");
        assertThat(maven.toFile().setExecutable(true)).isTrue();
        ProcessBuilder builder = new ProcessBuilder("bash", script.toString(), "fast").redirectErrorStream(true);
        builder.environment().put("PATH", directory + ":" + System.getenv("PATH"));
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Result(process.waitFor(), output);
    }
}
