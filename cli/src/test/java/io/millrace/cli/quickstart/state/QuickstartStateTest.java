package io.millrace.cli.quickstart.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.common.HostPort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what the files of a quickstart say about its configuration and its processes. */
class QuickstartStateTest {
    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path state;

    @Test
    void configurationOfRelease3IsUnderstood() {
        BrokerConfig config = new BrokerConfig(2, """
                # 'millrace quickstart' overwrites this file at each start. Edit a copy.
                include required(file("/data/security/broker-2/security.conf"))
                millrace {
                  remote-storage.url = "file:///data/store"
                  cluster {
                    host = "127.0.0.1"
                    port = 722
                    replication-port = 727
                    metadata-voters = [1]
                  }
                  client { host = "127.0.0.1", port = 702 }
                  http { host = "127.0.0.1", port = 712 }
                }
                """);

        assertThat(config.ports()).isEqualTo(new BasePorts(701, 711, 721));
        assertThat(config.voters()).contains("[1]");
        assertThat(config.isSecure()).isTrue();
        assertThat(config.isTiered()).isTrue();
    }

    @Test
    void specialCharactersOfPathsAreEscaped() throws IOException {
        QuickstartDirectory directory = QuickstartDirectory.at(state.resolve("a #1%\\b"));
        BrokerConfig config = BrokerConfig.of(ClusterPlan.of(directory, 1, BasePorts.DEFAULT, false, true), 1);

        assertThat(config.text()).contains("a #1%\\\\b", "url = \"file:///", "/a%20%231%25");
        assertThat(config.isTiered()).isTrue();
        assertThat(config.isSecure()).isFalse();
    }

    @Test
    void defaultClusterIsTheRunningBrokersOfTheOldestRunningQuickstart() throws IOException {
        QuickstartList list = new QuickstartList(state);
        assertThat(list.oldestRunning()).isEmpty();
        QuickstartDirectory first = FakeQuickstart.create(state, "user's data", 1, 701, false);
        QuickstartDirectory second = FakeQuickstart.create(state, "second", 3, 801, false);
        assertThat(list.oldestRunning()).contains(first);

        first.pidFile(1).delete();
        second.pidFile(1).delete();
        assertThat(list.oldestRunning()).contains(second);
        assertThat(second.runningAddresses()).isEqualTo(HostPort.parseList("127.0.0.1:802,127.0.0.1:803"));

        list.add(second);
        assertThat(Files.readAllLines(state.resolve(".quickstarts")))
                .containsExactly(second.root().toString());
    }

    @Test
    void reusedPidIsNotRunning() throws IOException {
        PidFile file = new PidFile(state.resolve("broker.pid"));
        file.write(ProcessHandle.current());
        assertThat(file.path()).hasContent(Long.toString(ProcessHandle.current().pid()));
        assertThat(file.process()).contains(ProcessHandle.current());

        Path start = state.resolve("broker.pid.start");
        Files.writeString(start, Files.readString(start).replaceFirst(" \\S+ ", " earlier "));
        assertThat(file.process()).isEmpty();
    }

    @Test
    void copiedDirectoryDoesNotClaimTheProcessesOfTheOriginal() throws IOException {
        new PidFile(state.resolve("broker.pid")).write(ProcessHandle.current());
        Path copy = Files.createDirectory(state.resolve("copy"));
        Files.copy(state.resolve("broker.pid"), copy.resolve("broker.pid"));
        Files.copy(state.resolve("broker.pid.start"), copy.resolve("broker.pid.start"));

        assertThat(new PidFile(copy.resolve("broker.pid")).process()).isEmpty();
    }

    @Test
    void zombieHasExited() {
        String stat = "7 (a) Z (b) %s 1 7 7 0 -1 4194304 90 0 0 0 0 0 0 0 20 0 1 0 470652 5607424 225\n";

        assertThat(PidFile.ticksAtStart(stat.formatted("S"))).contains("470652");
        assertThat(PidFile.ticksAtStart(stat.formatted("Z"))).isEmpty();
        assertThat(PidFile.ticksAtStart("")).isEmpty();
    }
}
