package io.millrace.cli.quickstart.state;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The files of a running quickstart, in which the test's own JVM stands for every broker. Never stop it. */
public final class FakeQuickstart {
    private FakeQuickstart() {}

    /** Writes the files, and adds the quickstart to the list in the state directory. */
    public static QuickstartDirectory create(Path state, String name, int brokers, int basePort, boolean secure)
            throws IOException {
        QuickstartDirectory directory = QuickstartDirectory.at(state.resolve(name));
        BasePorts ports = new BasePorts(basePort, basePort + 10, basePort + 20);
        ClusterPlan plan = ClusterPlan.of(directory, brokers, ports, secure, false);
        for (int id : plan.ids()) {
            Files.createDirectories(directory.broker(id));
            Files.writeString(
                    directory.configFile(id), BrokerConfig.of(plan, id).text());
            directory.pidFile(id).write(ProcessHandle.current());
        }
        new QuickstartList(state).add(directory);
        return directory;
    }
}
