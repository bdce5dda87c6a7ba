package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests of {@code bin/millrace}: the ports of a quickstart, and the bootstrap addresses that the CLI then gets. The
 * launcher is real, but a shell script replaces {@code java}, so no port is opened.
 * {@code .ci/run} runs the failover command against real brokers.
 */
@Tag("slow")
class QuickstartBootstrapTest {
    private static final String JAVA =
            """
            #!/usr/bin/env bash
            case "$*" in
              *'context list') echo "${MILLRACE_BOOTSTRAP:-none}" ;;
              *broker.Main*) touch "$JAVA_HOME/$$.up"; while sleep 1; do :; done ;;
              *'MillraceCli demo') echo "the demo is running on $MILLRACE_BOOTSTRAP"; while sleep 1; do :; done ;;
              *wait-ready*)
                for a; do
                  case "$a" in [0-9]*,*,*) until [ -f "$JAVA_HOME/${a##*,}.up" ]; do sleep 0.05; done ;; esac
                done ;;
              *--json) echo '{"highWatermark":0}' ;;
              *'describe quickstart --bootstrap-server'*) echo "${!#}" ;;
              *'describe quickstart') echo "${MILLRACE_BOOTSTRAP:-${MILLRACE_QUICKSTART_BOOTSTRAP:-none}}" ;;
            esac
            """;

    private static final String DESCRIBE = "bin/millrace topic describe quickstart";
    private static final String FIRST = "127.0.0.1:701,127.0.0.1:702,127.0.0.1:703";
    private static final String SECOND = "127.0.0.1:801,127.0.0.1:802,127.0.0.1:803";

    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path home;

    @BeforeEach
    void copyLauncher() throws IOException {
        Path checkout = Checkout.ROOT;
        for (String directory : List.of("bin/lib", "jdk/bin", "target")) {
            Files.createDirectories(home.resolve(directory));
        }
        for (String script : List.of("bin/millrace", "bin/lib/build.sh", "bin/lib/jvm.sh", "bin/lib/quickstart.sh")) {
            Files.copy(checkout.resolve(script), home.resolve(script), StandardCopyOption.COPY_ATTRIBUTES);
        }
        // The quickstart runs this in the background, where it could outlive the temporary directory.
        Files.writeString(home.resolve("bin/lib/archives.sh"), "class_archives() { :; }\n");
        for (String empty : List.of("README.md", "target/broker.jsa", "target/cli.jsa")) {
            Files.createFile(home.resolve(empty));
        }
        Path java = Files.writeString(home.resolve("jdk/bin/java"), JAVA);
        assertThat(java.toFile().setExecutable(true)).isTrue();
    }

    @AfterEach
    void stopBrokers() throws Exception {
        shell("for dir in *data; do bin/millrace quickstart stop --data-dir \"$dir\"; done");
    }

    @Test
    void cliUsesAllBrokersOfRunningQuickstart() throws Exception {
        List<String> printed = quickstart("user's data", 701);

        assertThat(shell(DESCRIBE)).containsExactly(FIRST);
        assertThat(shell("MILLRACE_BOOTSTRAP=other:1 " + DESCRIBE)).containsExactly("other:1");
        assertThat(shell(line(printed, "kill -9")))
                .hasSize(2)
                .allMatch(addresses -> addresses.endsWith("127.0.0.1:702,127.0.0.1:703"));

        shell(line(printed, "quickstart stop").replace("Stop, keeping the data:", ""));
        assertThat(shell(DESCRIBE)).containsExactly("none");
    }

    @Test
    void quickstartDoesNotOverrideTheCurrentContextButItsPrintedCommandsDo() throws Exception {
        Path contexts = Files.createDirectories(home.resolve("config/millrace")).resolve("contexts.properties");
        Files.writeString(contexts, "current=prod\nprod.bootstrap-server=prod:9092\n");

        List<String> printed = quickstart("data", 701);

        assertThat(shell("bin/millrace context list")).as("$MILLRACE_BOOTSTRAP").containsExactly("none");
        assertThat(printed)
                .filteredOn(line -> line.matches(" .*bin/millrace (produce|consume|topic) .*"))
                .hasSize(3)
                .allMatch(line -> line.contains("--bootstrap-server " + FIRST));
    }

    @Test
    void stopFindsRemainingBrokersAfterOneDirectoryIsDeleted() throws Exception {
        shell(
                "bin/millrace quickstart --data-dir data --brokers 5 --base-port 701 --http-base-port 711 --cluster-base-port 721");
        shell("kill -9 $(cat data/broker-1/broker.pid); rm -r data/broker-1");

        assertThat(shell("bin/millrace quickstart stop --data-dir data"))
                .contains("broker 2 stopped", "broker 5 stopped");
    }

    @Test
    void secondQuickstartDoesNotRedirectCli() throws Exception {
        quickstart("data", 701);
        List<String> printed = quickstart("second-data", 801);

        assertThat(shell(DESCRIBE)).containsExactly(FIRST);
        assertThat(shell(line(printed, "kill -9"))).containsExactly(SECOND, SECOND);

        shell("bin/millrace quickstart stop");
        assertThat(shell(DESCRIBE)).containsExactly("127.0.0.1:802,127.0.0.1:803");
    }

    @Test
    void secondRunKeepsThePortsOfTheFirstUnlessTheyAreGivenAgain() throws Exception {
        quickstart("data", 701);
        shell("bin/millrace quickstart stop; bin/millrace quickstart --brokers 4 --http-base-port 811");

        assertThat(shell(DESCRIBE)).containsExactly(FIRST + ",127.0.0.1:704");
        assertThat(home.resolve("data/broker-4/broker.conf"))
                .content()
                .contains(" port = 724", "replication-port = 729", "port = 814");
    }

    @Test
    void demoStartsOnceAndStopsWithTheBrokers() throws Exception {
        assertThat(quickstart("data", 701)).contains("Web console:  http://localhost:711/");

        assertThat(shell("bin/millrace quickstart --demo; bin/millrace quickstart --demo"))
                .containsOnlyOnce("the demo is running on " + FIRST);
        assertThat(shell("cp data/demo.pid .; bin/millrace quickstart stop")).startsWith("demo stopped");
        assertThat(shell("cp demo.pid data; bin/millrace quickstart stop")).containsExactly("nothing is running");
    }

    @Test
    void overlappingPortRangesAreRejected() throws Exception {
        assertThat(shell("! bin/millrace quickstart --base-port 726 --http-base-port 711 --cluster-base-port 721"))
                .singleElement()
                .asString()
                .contains("port 726 would be used twice");
    }

    private List<String> quickstart(String dataDir, int basePort) throws Exception {
        return shell(
                "bin/millrace quickstart --data-dir \"%s\" --base-port %d --http-base-port %d --cluster-base-port %d"
                        .formatted(dataDir, basePort, basePort + 10, basePort + 20));
    }

    private static String line(List<String> lines, String part) {
        return lines.stream().filter(line -> line.contains(part)).findFirst().orElseThrow();
    }

    private List<String> shell(String command) throws Exception {
        Path output = Files.createTempFile(home, "output", ".txt");
        ProcessBuilder builder = new ProcessBuilder("bash", "-ec", command)
                .directory(home.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("MILLRACE_"));
        builder.environment().put("MILLRACE_SKIP_BUILD", "1");
        builder.environment().put("XDG_CONFIG_HOME", home.resolve("config").toString());
        builder.environment().put("JAVA_HOME", home.resolve("jdk").toString());
        int exitCode = ProcessCluster.awaitExit(builder.start());
        assertThat(exitCode).as("%s%n%s", command, Files.readString(output)).isZero();
        return Files.readAllLines(output);
    }
}
