package io.millrace.cli.quickstart;

import static io.millrace.protocol.PlatformFiles.IS_WINDOWS;

import io.millrace.cli.support.CliException;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;

/**
 * The script that has started this CLI, and that starts the quickstart's background processes. They outlive the CLI and
 * the terminal: {@code bin/millrace} makes them ignore SIGINT and SIGHUP, and on Windows they get their own console.
 *
 * @param home the directory of the distribution or checkout
 * @param typedName the name under which the user has called the script
 */
record Launcher(Path home, String typedName) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    /** Returns the launcher, unless the CLI runs without one. */
    static Optional<Launcher> of(Map<String, String> environment) {
        return Optional.ofNullable(environment.get("MILLRACE_QUICKSTART_HOME"))
                .map(home -> new Launcher(
                        Path.of(home), environment.getOrDefault("MILLRACE_QUICKSTART_LAUNCHER", "millrace")));
    }

    /** Starts a command in the background, and returns its JVM. An interrupt does not cancel this call. */
    ProcessHandle start(Map<String, String> environment, Path output, String... arguments) throws IOException {
        Process script = spawn(command(arguments), environment, Redirect.to(output.toFile()));
        return IS_WINDOWS ? childJvm(script) : script.toHandle();
    }

    /** Like {@link #start}, but at the lowest CPU priority. Not available on Windows. */
    ProcessHandle startAtLowPriority(Map<String, String> environment, Path output, String... arguments)
            throws IOException {
        List<String> command = new ArrayList<>(List.of("nice", "-n", "19"));
        command.addAll(command(arguments));
        return spawn(command, environment, Redirect.to(output.toFile())).toHandle();
    }

    private List<String> command(String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(
                home.resolve(IS_WINDOWS ? "bin/millrace.cmd" : "bin/millrace").toString());
        for (String argument : arguments) {
            // Java quotes a path only if it has spaces, but cmd.exe also interprets characters such as '&'.
            command.add(IS_WINDOWS && argument.contains(File.separator) ? '"' + argument + '"' : argument);
        }
        return command;
    }

    private static Process spawn(List<String> command, Map<String, String> environment, Redirect output)
            throws IOException {
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output);
        Map<String, String> variables = builder.environment();
        variables.keySet().retainAll(environment.keySet());
        variables.putAll(environment);
        variables.put("MILLRACE_SKIP_BUILD", "1");
        variables.put("MILLRACE_QUICKSTART_DETACHED", "1");
        if (IS_WINDOWS) {
            // The java.exe on the PATH may be a stub that starts the JVM as another process.
            variables.put("JAVA_HOME", System.getProperty("java.home"));
        }
        Process process = builder.start();
        process.getOutputStream().close();
        return process;
    }

    /** Windows has no exec, so the JVM is a child of cmd.exe. Returns the script itself if it exits first. */
    private static ProcessHandle childJvm(Process script) {
        long deadlineNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
        while (script.isAlive()) {
            Optional<ProcessHandle> jvm = script.children()
                    .filter(child -> child.info().command().orElse("").endsWith("java.exe"))
                    .findFirst();
            if (jvm.isPresent()) {
                return jvm.get();
            }
            if (System.nanoTime() - deadlineNanos > 0) {
                script.descendants().forEach(ProcessHandle::destroy);
                script.destroy();
                throw new CliException("timed out after 1 minute waiting for millrace.cmd to start java.exe");
            }
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
        }
        return script.toHandle();
    }
}
