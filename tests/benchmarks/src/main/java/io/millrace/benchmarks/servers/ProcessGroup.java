package io.millrace.benchmarks.servers;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A set of child processes that are stopped together. */
public final class ProcessGroup implements AutoCloseable {
    private static final long STOP_SECONDS = 20;
    private static final long COMMAND_SECONDS = 600;
    private static final int ERROR_TAIL_LINES = 10;

    private final List<Process> started = new ArrayList<>();

    /** Starts a process whose output is appended to a file. */
    public synchronized Process start(ProcessBuilder builder, Path output) throws IOException {
        Process process = builder.redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
                .start();
        started.add(process);
        return process;
    }

    public synchronized List<Long> pids() {
        return started.stream().map(Process::pid).toList();
    }

    /** Asks the processes to stop, and kills those that do not. */
    @Override
    public synchronized void close() {
        started.forEach(Process::destroy);
        started.forEach(process -> awaitExit(process, STOP_SECONDS));
        started.clear();
    }

    /** Waits for a process to exit, and kills it after the timeout. */
    public static void awaitExit(Process process, long seconds) {
        boolean exited = false;
        try {
            exited = process.waitFor(seconds, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (!exited) {
            process.destroyForcibly();
        }
    }

    /**
     * Sends a signal to processes.
     *
     * @param signal the signal's name without the SIG prefix
     */
    public static void signal(String signal, List<Long> pids) throws IOException {
        List<String> command = new ArrayList<>(List.of("kill", "-" + signal));
        pids.forEach(pid -> command.add(pid.toString()));
        awaitExit(new ProcessBuilder(command).start(), STOP_SECONDS);
    }

    /**
     * Runs a command to completion, with its output appended to a file.
     *
     * @throws IOException with the last lines of output, if the exit code is not 0
     */
    public static void run(ProcessBuilder builder, Path output) throws IOException {
        Process process = builder.redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
                .start();
        awaitExit(process, COMMAND_SECONDS);
        if (process.isAlive() || process.exitValue() != 0) {
            List<String> lines = Files.readAllLines(output);
            List<String> last = lines.subList(Math.max(0, lines.size() - ERROR_TAIL_LINES), lines.size());
            throw new IOException(String.join(" ", builder.command()) + " failed:\n" + String.join("\n", last));
        }
    }

    /** Returns the addresses of all servers, which are on consecutive loopback ports. */
    static String addresses(int basePort, String prefix) {
        return IntStream.range(basePort, basePort + ServerCluster.COUNT)
                .mapToObj(port -> prefix + "127.0.0.1:" + port)
                .collect(Collectors.joining(","));
    }
}
