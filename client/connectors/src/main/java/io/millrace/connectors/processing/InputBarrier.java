package io.millrace.connectors.processing;

import io.millrace.client.admin.GroupDescription.PartitionProgress;
import io.millrace.protocol.TopicPartition;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * A check that all records that were in an input at the barrier's start have reached a task. That input can then no
 * longer hold back the windows that other inputs had passed by that time. Without barriers, an idle input, or one whose
 * keys all go to other partitions, would keep every window open. Pure, and not thread-safe.
 *
 * <p>The barrier follows the records through the topics. It notes the end offsets of the first stage, and waits until
 * the group has processed them, and has emitted the windows that they close. All their output is then in the next
 * stage, for which it does the same. The last stage is the task's own partition.
 */
final class InputBarrier {
    private final Deque<List<TopicPartition>> stages;
    private final Map<TopicPartition, Long> endOffsets = new HashMap<>();

    /** For each aggregation of the current stage, the event time up to which its windows must be emitted. */
    private final List<Long> timesMillis = new ArrayList<>();

    InputBarrier(List<List<TopicPartition>> stages) {
        this.stages = new ArrayDeque<>(stages);
    }

    /**
     * Takes the next step, and returns whether the barrier has passed the last stage. It passes one stage at most,
     * because the end offsets of the next stage must be read afterwards.
     *
     * @param group the progress of the application's group, read after the previous call
     */
    boolean advance(Map<TopicPartition, PartitionProgress> group) {
        if (!stages.isEmpty() && isProcessed(group) && (stages.size() == 1 || areWindowsEmitted(group))) {
            stages.remove();
            timesMillis.clear();
        }
        return stages.isEmpty();
    }

    private boolean isProcessed(Map<TopicPartition, PartitionProgress> group) {
        boolean hasPassed = true;
        for (TopicPartition partition : stages.element()) {
            PartitionProgress progress = group.get(partition);
            if (progress != null) {
                progress.endOffset().ifPresent(end -> endOffsets.putIfAbsent(partition, end));
            }
            Long end = endOffsets.get(partition);
            hasPassed &= progress != null
                    && end != null
                    && progress.committedOffset().orElse(0) >= end;
        }
        return hasPassed;
    }

    /** The aggregations are checked in order, because the results of one can be the events of the next. */
    private boolean areWindowsEmitted(Map<TopicPartition, PartitionProgress> group) {
        String topic = stages.element().get(0).topic();
        for (int aggregation = 0; ; aggregation++) {
            OptionalLong highest = WindowProgress.highestTime(group, topic, aggregation);
            if (highest.isEmpty()) {
                return true;
            }
            if (aggregation == timesMillis.size()) {
                timesMillis.add(highest.getAsLong());
            }
            long timeMillis = timesMillis.get(aggregation);
            if (WindowProgress.of(group, topic, aggregation).anyMatch(task -> task.nextCloseMillis() <= timeMillis)) {
                return false;
            }
        }
    }
}
