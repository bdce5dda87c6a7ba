package io.millrace.cluster;

import java.lang.management.ManagementFactory;
import java.util.Collection;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Code coverage of the brokers and commands that a test starts. It has no effect without {@code -Pcoverage}. */
final class ProcessCoverage {
    private static final Optional<String> AGENT = ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
            .filter(option -> option.startsWith("-javaagent:") && option.contains("jacoco.exec"))
            .findFirst();

    private ProcessCoverage() {}

    static boolean isEnabled() {
        return AGENT.isPresent();
    }

    /** Adds this JVM's agent to the options. Each process gets its own file, because a kill can interrupt a write. */
    static String addAgent(String javaOptions) {
        return AGENT.map(agent -> agent.replace("jacoco.exec", "jacoco-" + UUID.randomUUID() + ".exec"))
                .map(agent -> javaOptions + " " + agent)
                .orElse(javaOptions);
    }

    /** Sends SIGTERM and waits briefly, because the agent writes its file when the shutdown starts. */
    static void save(Collection<Process> processes) {
        if (isEnabled()) {
            processes.forEach(Process::destroy);
            processes.stream()
                    .map(process -> process.onExit().completeOnTimeout(process, 3, TimeUnit.SECONDS))
                    .toList() // starts all timeouts before the first wait
                    .forEach(CompletableFuture::join);
        }
    }
}
