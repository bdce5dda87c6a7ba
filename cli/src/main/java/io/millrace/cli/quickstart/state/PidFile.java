package io.millrace.cli.quickstart.state;

import static io.millrace.cli.quickstart.state.QuickstartDirectory.readOrEmpty;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;

/**
 * A file that holds only the pid of a background process, for scripts and users.
 *
 * <p>The system reuses pids, so a second file holds the start time of the process. A process counts as running only if
 * both match. The second file also holds the path of the first, so a copied directory does not claim the processes of
 * the original.
 */
public record PidFile(Path path) {
    /** The index of {@code starttime} among the fields after the program's name; see proc_pid_stat(5). */
    private static final int START_TIME_FIELD = 19;

    public void write(ProcessHandle process) throws IOException {
        Files.writeString(startFile(), identity(process).orElse(""));
        Files.writeString(path, process.pid() + "\n");
    }

    /** Returns the recorded process if it is still running. */
    public Optional<ProcessHandle> process() {
        String pid = readOrEmpty(path).strip();
        if (!pid.matches("[0-9]{1,10}")) {
            return Optional.empty();
        }
        Optional<String> recorded = Optional.of(readOrEmpty(startFile()));
        return ProcessHandle.of(Long.parseLong(pid))
                .filter(process -> identity(process).equals(recorded));
    }

    public void delete() throws IOException {
        Files.deleteIfExists(path);
        Files.deleteIfExists(startFile());
    }

    private Path startFile() {
        return Path.of(path + ".start");
    }

    private Optional<String> identity(ProcessHandle process) {
        Optional<String> start = "Linux".equals(System.getProperty("os.name"))
                ? linuxStartTime(process.pid())
                : process.info().startInstant().map(Instant::toString);
        return start.map(time -> process.pid() + " " + time + " " + path + "\n");
    }

    /** Returns the boot's id and the ticks since the boot. Java's own start time changes when the clock is set. */
    private static Optional<String> linuxStartTime(long pid) {
        String boot = readOrEmpty(Path.of("/proc/sys/kernel/random/boot_id")).strip();
        return ticksAtStart(readOrEmpty(Path.of("/proc/" + pid + "/stat"))).map(ticks -> boot + "+" + ticks);
    }

    /**
     * Parses {@code /proc/PID/stat}. The result is empty for a zombie, which stays for ever in a container without an
     * init process.
     */
    static Optional<String> ticksAtStart(String stat) {
        String[] fields = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ", -1);
        return fields.length <= START_TIME_FIELD || fields[0].equals("Z")
                ? Optional.empty()
                : Optional.of(fields[START_TIME_FIELD]);
    }
}
