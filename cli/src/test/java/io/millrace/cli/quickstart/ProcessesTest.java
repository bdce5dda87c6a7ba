package io.millrace.cli.quickstart;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.quickstart.state.BasePorts;
import io.millrace.cli.quickstart.state.ClusterPlan;
import io.millrace.cli.quickstart.state.QuickstartDirectory;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Starts and stops real processes. A shell script replaces the launcher, so no port is opened. */
@DisabledOnOs(OS.WINDOWS)
@SuppressWarnings("NullAway.Init") // Set by JUnit and by createLauncher.
class ProcessesTest {
    private static final String LAUNCHER = """
        #!/bin/sh
        [ -z "$FAILURE" ] || { echo "$FAILURE"; exit 1; }
        [ "$1" != demo ] || echo "the demo is running on $MILLRACE_BOOTSTRAP"
        exec sleep 600
        """;

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @TempDir
    private Path home;

    private QuickstartDirectory directory;
    private Processes processes;

    @BeforeEach
    void createLauncher() throws IOException {
        Path script = Files.createDirectory(home.resolve("bin")).resolve("millrace");
        assertThat(Files.writeString(script, LAUNCHER).toFile().setExecutable(true))
                .isTrue();
        directory = QuickstartDirectory.at(Files.createDirectory(home.resolve("user's data")));
        processes = new Processes(new Launcher(home, "millrace"), directory, new PrintStream(output, true, UTF_8));
    }

    @AfterEach
    void stopProcesses() throws Exception {
        processes.stop();
    }

    @Test
    void onlyMissingBrokersAreStarted() throws Exception {
        Map<Integer, Long> first = start(1);

        assertThat(start(3)).hasSize(3).containsAllEntriesOf(first);
        assertThat(directory.runningIds()).containsExactly(1, 2, 3);
    }

    @Test
    void stopFindsRemainingBrokersAfterOneDirectoryIsDeleted() throws Exception {
        start(5);
        List<ProcessHandle> brokers = directory.runningIds().stream()
                .map(id -> directory.pidFile(id).process().orElseThrow())
                .toList();
        brokers.get(0).destroyForcibly();
        Files.move(directory.broker(1), home.resolve("deleted"));

        assertThat(stop()).contains("broker 2 stopped", "broker 5 stopped").doesNotContain("broker 1 stopped");
        brokers.forEach(broker -> broker.onExit().join());
    }

    @Test
    void demoStartsOnceAndStopsWithTheBrokers() throws Exception {
        start(1);
        Map<String, String> environment = Commands.environmentFor(plan(1), System.getenv());
        processes.startDemo(environment);
        processes.startDemo(environment);
        assertThat(output.toString(UTF_8)).containsOnlyOnce("the demo is running on 127.0.0.1:9092");
        String pid = Files.readString(directory.demoPidFile().path());

        assertThat(stop()).startsWith("demo stopped", "broker 1 stopped");
        Files.writeString(directory.demoPidFile().path(), pid);
        assertThat(stop()).containsExactly("nothing is running");
    }

    @Test
    void trainingIsAnnouncedStartsOnceAndStopsWithTheBrokers() throws Exception {
        start(1);
        Map<String, String> environment = new HashMap<>(System.getenv());
        environment.put("MILLRACE_QUICKSTART_CACHES_MISSING", "1");
        processes.startTraining(environment);
        ProcessHandle training = directory.trainingPidFile().process().orElseThrow();
        processes.startTraining(environment);
        assertThat(output.toString(UTF_8)).containsOnlyOnce("in the background");

        assertThat(stop()).startsWith("class-archives stopped", "broker 1 stopped");
        training.onExit().join();
    }

    @Test
    void failedDemoIsReportedWithItsOutput() {
        assertThatThrownBy(() -> processes.startDemo(Map.of("FAILURE", "no brokers")))
                .hasMessageEndingWith("the demo failed: no brokers");
    }

    @Test
    void optimizingCompilerIsOffOnlyWithoutSpareCoresAndWithoutTls() {
        assertThat(plan(3).prefersQuickCompiler(4)).isTrue();
        assertThat(plan(3).prefersQuickCompiler(8)).isFalse();
        assertThat(plan(1).prefersQuickCompiler(2)).isFalse();
        assertThat(ClusterPlan.of(directory, 3, BasePorts.DEFAULT, true, false).prefersQuickCompiler(4))
                .isFalse();
    }

    private ClusterPlan plan(int brokers) {
        return ClusterPlan.of(directory, brokers, BasePorts.DEFAULT, false, false);
    }

    private Map<Integer, Long> start(int brokers) throws IOException {
        return processes.startBrokers(plan(brokers), false, System.getenv());
    }

    private List<String> stop() throws Exception {
        output.reset();
        processes.stop();
        return output.toString(UTF_8).lines().toList();
    }
}
