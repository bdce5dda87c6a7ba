package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cli.quickstart.state.FakeQuickstart;
import io.millrace.cli.quickstart.state.QuickstartList;
import io.millrace.cli.support.Console;
import io.millrace.testing.CommandWords;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests named contexts. Nothing listens on ports 1 to 5, so the error of a command shows which address it chose. */
@Timeout(120)
class ContextTest {
    private final Map<String, String> environment = new HashMap<>();

    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path directory;

    @BeforeEach
    void useTemporaryConfiguration() {
        environment.put("XDG_CONFIG_HOME", directory.toString());
    }

    @Test
    void contextsAreAddedSelectedListedAndRemoved() {
        run(0, "context add prod.eu -b a:1,[::1]:2");
        run(0, "context add dev -b c:3");
        run(0, "context use prod.eu");
        assertThat(run(0, "context list")).isEqualTo("""
                        CONTEXT  CURRENT  BOOTSTRAP SERVERS  SECURITY
                        dev      -        c:3                -
                        prod.eu  yes      a:1,[::1]:2        -
                        """);
        assertThat(file()).content().contains("\ncurrent=prod.eu\n");

        assertThat(run(0, "context remove prod.eu")).contains("no context is current");
        assertThat(run(0, "context list --json"))
                .isEqualTo("{\"contexts\":[{\"name\":\"dev\",\"current\":false,"
                        + "\"bootstrapServers\":\"c:3\",\"tls\":false}]}\n");
        assertThat(directory.resolve("millrace")).isDirectoryNotContaining("glob:**.tmp");
    }

    @Test
    void addressesAreChosenInOrderOfPrecedence() throws IOException {
        environment.put(QuickstartList.STATE_DIRECTORY_VARIABLE, directory.toString());
        FakeQuickstart.create(directory, "quickstart", 1, 5, false);
        run(0, "context add current -b 127.0.0.1:4");
        run(0, "context add named -b 127.0.0.1:2");
        assertConnectsTo(5, "");
        run(0, "context use current");
        assertConnectsTo(4, "");
        environment.put("MILLRACE_BOOTSTRAP", "127.0.0.1:3");
        assertConnectsTo(3, "");
        assertThat(run(0, "context use current")).contains("$MILLRACE_BOOTSTRAP is set");
        assertConnectsTo(2, " --context named");
        assertConnectsTo(1, " --context named -b 127.0.0.1:1");

        environment.remove("MILLRACE_BOOTSTRAP");
        run(0, "context use --none");
        assertConnectsTo(5, "");
    }

    @Test
    void unknownAndDuplicateNamesAreErrors() {
        assertThat(run(1, "context use prod")).contains("unknown context 'prod'", "millrace context add");
        run(0, "context add dev -b a:1");
        assertThat(run(1, "context remove prod")).contains("unknown context 'prod'; the contexts are dev");
        assertThat(run(1, "topic list --context prod")).contains("unknown context 'prod'");
        assertThat(run(1, "context add dev -b b:2")).contains("already exists");
        assertThat(run(0, "context list")).contains("a:1");
    }

    @ParameterizedTest
    @ValueSource(strings = {"garbage", "current=missing", "dev.bootstrap-server=host:port"})
    void corruptFileIsReportedAndNotOverwritten(String content) throws IOException {
        Files.createDirectories(directory.resolve("millrace"));
        Files.writeString(file(), content);

        assertThat(run(1, "topic list")).contains(file() + " is corrupt").hasLineCount(1);
        assertThat(run(1, "context add other -b a:1")).contains("is corrupt");
        assertThat(file()).hasContent(content);
        assertConnectsTo(1, " -b 127.0.0.1:1");
    }

    @Test
    void addressBeforeASubcommandIsNotIgnored() {
        assertThat(run(2, "cluster --json -b a:1 features upgrade")).contains("options must follow");
        assertThat(run(2, "-b a:1 cluster --json status")).contains("options must follow");
        assertThat(run(2, "-b a:1 topic list -b b:2")).contains("only once");
        assertThat(run(2, "-b a:1 context list")).contains("Unknown option");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-b 127.0.0.1:2 topic list",
                "-b127.0.0.1:2 consume orders",
                "--tls --bootstrap-server=127.0.0.1:2 cluster",
                "cluster -b 127.0.0.1:2 status",
                "--context topic cluster features upgrade"
            })
    void connectionOptionsCanPrecedeTheCommand(String command) {
        run(0, "context add topic -b 127.0.0.1:2");

        assertThat(run(1, "--timeout 200ms " + command)).contains("127.0.0.1:2");
    }

    @Test
    void locationComesOnlyFromTheEnvironment() {
        environment.clear();
        assertThat(run(1, "context add dev -b a:1")).contains("set $XDG_CONFIG_HOME or $HOME");

        environment.put("HOME", directory.toString());
        run(0, "context add dev -b a:1");
        assertThat(directory.resolve(".config/millrace/contexts.properties")).exists();
    }

    @Test
    void userProfileOfWindowsReplacesAMissingHome() {
        environment.clear();
        environment.put("USERPROFILE", directory.toString());

        run(0, "context add dev -b a:1");

        assertThat(directory.resolve(".config/millrace/contexts.properties")).exists();
    }

    private Path file() {
        return directory.resolve("millrace/contexts.properties");
    }

    private void assertConnectsTo(int port, String options) {
        assertThat(run(1, "cluster --timeout 200ms" + options)).contains("127.0.0.1:" + port);
    }

    /** Runs a command and returns its stdout and stderr. */
    private String run(int expectedStatus, String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console =
                new Console(InputStream.nullInputStream(), out, new PrintStream(out, true, UTF_8), environment, false);
        int status = MillraceCli.run(console, CommandWords.split(command));
        assertThat(status).as("%s: %s", command, out.toString(UTF_8)).isEqualTo(expectedStatus);
        return out.toString(UTF_8);
    }
}
