package io.millrace.cluster.soak;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Measures a JVM from outside, without relying on the broker's own accounting. Linux only. */
record ProcessProbe(long pid) {
    private static final Pattern CLASS_ROW = Pattern.compile("(?m)^ *\\d+: +(\\d+) +(\\d+) +(\\S+)");

    /** The JVM fills the gaps of its heap with objects of these classes. */
    private static final String FILLER = "jdk.internal.vm.Filler";

    /** The objects that are left after a full collection, and their number by class. */
    record LiveHeap(long bytes, Map<String, Long> objects) {}

    /** Causes a full collection, and saves the class histogram in the given file. */
    LiveHeap liveHeap(Path histogram) throws IOException, InterruptedException {
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        new ProcessBuilder(jcmd, "-J-XX:TieredStopAtLevel=1", Long.toString(pid), "GC.class_histogram")
                .redirectErrorStream(true)
                .redirectOutput(histogram.toFile())
                .start()
                .waitFor();
        long bytes = 0;
        Map<String, Long> objects = new HashMap<>();
        for (Matcher row = CLASS_ROW.matcher(Files.readString(histogram)); row.find(); ) {
            if (!row.group(3).contains(FILLER)) {
                bytes += Long.parseLong(row.group(2));
                objects.merge(row.group(3), Long.parseLong(row.group(1)), Long::sum);
            }
        }
        if (objects.isEmpty()) {
            throw new IOException("jcmd has failed for process " + pid + "; see " + histogram);
        }
        return new LiveHeap(bytes, objects);
    }

    /** Returns the resident memory that no file backs. It includes the heap. */
    long anonymousBytes() throws IOException {
        return 1_024 * status("RssAnon");
    }

    long threads() throws IOException {
        return status("Threads");
    }

    long openFiles() {
        return children(new File("/proc/" + pid + "/fd")).count();
    }

    private long status(String field) throws IOException {
        Path file = Path.of("/proc", Long.toString(pid), "status");
        Matcher value = Pattern.compile(field + ":\\s+(\\d+)").matcher(Files.readString(file));
        if (!value.find()) {
            throw new IOException(file + " has no field " + field);
        }
        return Long.parseLong(value.group(1));
    }

    /**
     * Returns the space that a file or directory needs. It counts at least one block for each, so that empty files and
     * directories cannot pile up unseen. Files that are deleted meanwhile are ignored.
     */
    static long diskBytes(File file) {
        return Math.max(4_096, file.length())
                + children(file).mapToLong(ProcessProbe::diskBytes).sum();
    }

    static Stream<File> children(File directory) {
        return Stream.ofNullable(directory.listFiles()).flatMap(Arrays::stream);
    }
}
