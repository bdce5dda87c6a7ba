package io.millrace.benchmarks.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * The machine that the benchmark ran on.
 *
 * @param loadAverage the 1, 5 and 15 minute load averages before the servers were started, which show other activity
 * @param diskMegabytesPerSecond the result of {@link DiskProbe} before the servers were started
 */
public record Machine(
        String date,
        int processors,
        String memory,
        String kernel,
        String java,
        String loadAverage,
        long diskMegabytesPerSecond) {
    /**
     * Describes this machine.
     *
     * @param directory where the servers will keep their data
     */
    public static Machine current(Path directory) throws IOException {
        return new Machine(
                Instant.now().truncatedTo(ChronoUnit.SECONDS).toString(),
                Runtime.getRuntime().availableProcessors(),
                firstLine("/proc/meminfo").replaceAll("\\s+", " "),
                firstLine("/proc/sys/kernel/ostype") + " " + firstLine("/proc/sys/kernel/osrelease"),
                System.getProperty("java.runtime.version"),
                loadAverageNow(),
                DiskProbe.megabytesPerSecond(directory));
    }

    /** Returns the current load average, or an empty string if it is unavailable. */
    public static String loadAverageNow() {
        String[] fields = firstLine("/proc/loadavg").split(" ", -1);
        return fields.length < 3 ? "" : fields[0] + " " + fields[1] + " " + fields[2];
    }

    private static String firstLine(String file) {
        try {
            return Files.readAllLines(Path.of(file)).get(0);
        } catch (IOException e) {
            return "";
        }
    }
}
