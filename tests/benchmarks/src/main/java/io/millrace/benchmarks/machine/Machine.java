package io.millrace.benchmarks.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The machine on which the benchmarks run. */
public final class Machine {
    private Machine() {}

    public static String description() {
        long kibibytes = Long.parseLong("0" + firstLine("/proc/meminfo").replaceAll("\\D", ""));
        return Runtime.getRuntime().availableProcessors() + " cores (" + System.getProperty("os.arch") + "), "
                + Math.round(kibibytes / 1048576.0) + " GiB of memory, Linux " + System.getProperty("os.version")
                + ", Java " + System.getProperty("java.version");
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
