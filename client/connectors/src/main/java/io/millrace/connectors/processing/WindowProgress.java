package io.millrace.connectors.processing;

import io.millrace.client.admin.GroupDescription.PartitionProgress;
import io.millrace.protocol.TopicPartition;
import java.util.Map;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The progress of one aggregation in one task. A task commits it as the metadata of its offset, where the tasks of
 * other instances can read it.
 *
 * @param highestTimeMillis the highest event time that the task knows of
 * @param nextCloseMillis the event time that closes its oldest window, or {@link #NEVER}
 */
record WindowProgress(long highestTimeMillis, long nextCloseMillis) {
    static final long NEVER = Long.MAX_VALUE;

    private static final Pattern FORMAT = Pattern.compile("time=(\\d+),closes=(\\d+)");

    /** Encodes the aggregations of a task, in the order of their creation. */
    static String encode(Stream<WindowProgress> aggregations) {
        return aggregations
                .map(one -> "time=" + one.highestTimeMillis + ",closes=" + one.nextCloseMillis)
                .collect(Collectors.joining(" "));
    }

    /** Returns what the tasks of a topic have committed for the aggregation with this index. */
    static Stream<WindowProgress> of(Map<TopicPartition, PartitionProgress> group, String topic, int aggregation) {
        return group.values().stream()
                .filter(task -> task.partition().topic().equals(topic))
                .flatMap(task -> FORMAT.matcher(task.metadata())
                        .results()
                        .skip(aggregation)
                        .limit(1))
                .map(found -> new WindowProgress(Long.parseLong(found.group(1)), Long.parseLong(found.group(2))));
    }

    /** Returns the highest event time of an aggregation in all tasks of a topic, or empty if none has committed one. */
    static OptionalLong highestTime(Map<TopicPartition, PartitionProgress> group, String topic, int aggregation) {
        return of(group, topic, aggregation)
                .mapToLong(WindowProgress::highestTimeMillis)
                .max();
    }
}
