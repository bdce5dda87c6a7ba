package io.millrace.cluster.soak;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * All series of a run. Besides the quantities of the chart, it has the number of live objects of each class, which
 * shows a leak that is too small to show in the heap. Thread-safe.
 */
final class Measurements {
    /** The rise per quarter in the objects of one class that counts as noise. */
    private static final int OBJECTS_TOLERANCE = 20;

    /**
     * The classes whose objects are not counted, because caches with a fixed limit hold them and fill slowly. Their
     * memory still counts in the live heap. Add a class only after a heap dump has shown which cache holds it.
     */
    private static final Pattern CACHED_CLASSES = Pattern.compile(String.join(
            "|",
            // Any cache consists of arrays, collections, numbers and strings.
            "(\\[|java\\.(util|lang)\\.|scala\\.).*",
            // Akka's caches of resolved references have 1,024 entries for each thread.
            "akka\\.actor\\.(ChildActorPath|RootActorPath|LocalActorRef|FunctionRef.*)",
            "akka\\.remote\\.RemoteActorRef",
            // Those references have addresses. Akka also keeps the address of each process that has left the cluster.
            "akka\\.(actor\\.Address|cluster\\.UniqueAddress)",
            // RecordFilter caches 128 expressions.
            ".*\\.RecordFilter\\$Source",
            // A log knows the start of each term in its segments, and a quiet log takes hours to fill one.
            ".*\\.TermStart",
            // HighWatermarkCache has 10,000 entries.
            ".*\\.PartitionKey",
            // TopicSettingsCache has 256 slots.
            ".*\\.(TopicSettingsCache\\$Parsed|TopicSettings|SettingValues)",
            // TrafficHistory covers an hour.
            ".*\\.(TrafficHistory\\$Stored|TrafficSample|TrafficRates|StatusExchange\\$GroupLag)",
            // A scheduler remembers up to 20,000 finished messages, and requests for an hour.
            ".*\\.StoredSchedulerRecord\\$(IndexEntry|Request)"));

    private final Map<Quantity, Map<String, Series>> quantities = new EnumMap<>(Quantity.class);
    /** The series of each class, by process. */
    private final Map<String, Map<String, Series>> objects = new TreeMap<>();

    /**
     * Adds a sample.
     *
     * @param source the broker or protocol that was measured
     * @param progress the elapsed part of the run, from 0 to 1
     */
    synchronized void add(Quantity quantity, String source, double progress, double value) {
        quantities
                .computeIfAbsent(quantity, _ -> new TreeMap<>())
                .computeIfAbsent(source, _ -> new Series())
                .add(progress, value);
    }

    /**
     * Adds the live objects of a process, by class. A class gets a series when it first has enough of them to matter.
     */
    synchronized void addObjects(String source, double progress, Map<String, Long> counts) {
        Map<String, Series> classes = objects.computeIfAbsent(source, _ -> new TreeMap<>());
        counts.forEach((type, count) -> {
            if (count > OBJECTS_TOLERANCE && !CACHED_CLASSES.matcher(type).matches()) {
                classes.computeIfAbsent(type, _ -> new Series());
            }
        });
        classes.forEach((type, series) -> series.add(progress, counts.getOrDefault(type, 0L)));
    }

    /** Returns the samples of a quantity, by source. */
    synchronized Map<String, List<Series.Sample>> samplesOf(Quantity quantity) {
        Map<String, List<Series.Sample>> samples = new TreeMap<>();
        quantities.getOrDefault(quantity, Map.of()).forEach((source, series) -> samples.put(source, series.samples()));
        return samples;
    }

    /** Returns a line for each quantity and source, with the medians of the four quarters. */
    synchronized List<String> summary() {
        List<String> lines = new ArrayList<>();
        quantities.forEach((quantity, sources) ->
                sources.forEach((source, series) -> lines.add(describe(source + ", " + quantity.title, series))));
        return lines;
    }

    /** Returns a line for each series that keeps growing. */
    synchronized List<String> growing() {
        List<String> lines = new ArrayList<>();
        quantities.forEach((quantity, sources) -> sources.forEach((source, series) -> {
            if (series.keepsGrowing(quantity.tolerance)) {
                lines.add(describe(source + ", " + quantity.title, series));
            }
        }));
        objects.forEach((source, classes) -> classes.forEach((type, series) -> {
            if (series.keepsGrowing(OBJECTS_TOLERANCE)) {
                lines.add(describe(source + ", objects of " + type, series));
            }
        }));
        return lines;
    }

    private static String describe(String name, Series series) {
        StringBuilder line = new StringBuilder();
        for (int quarter = 1; quarter <= Series.QUARTERS; quarter++) {
            line.append(String.format(Locale.ROOT, "%10.1f", series.median(quarter)));
        }
        return line + "  " + name;
    }
}
