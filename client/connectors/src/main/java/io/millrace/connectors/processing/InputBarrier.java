package io.millrace.connectors.processing;

import io.millrace.client.admin.GroupDescription.PartitionProgress;
import io.millrace.protocol.TopicPartition;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds out when a task behind {@code groupBy} has received everything that one of its inputs had at some moment. That
 * input can then no longer hold back the windows that other inputs had passed at that moment. Without this, an idle
 * input, or one whose keys all go to other partitions, would keep every window open. Pure, and not thread-safe.
 *
 * <p>The barrier follows the records through the topics. It notes the end offsets of the first stage, and waits until
 * the group has processed them. All their output is then in the next stage, for which it does the same. The last stage is
 * the task's own partition.
 */
final class InputBarrier {
    private final Deque<List<TopicPartition>> stages;
    private final Map<TopicPartition, Long> endOffsets = new HashMap<>();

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
        boolean hasPassed = true;
        for (TopicPartition partition : stages.element()) {
            PartitionProgress progress = group.get(partition);
            if (progress != null) {
                progress.endOffset().ifPresent(end -> endOffsets.putIfAbsent(partition, end));
            }
            Long end = endOffsets.get(partition);
            hasPassed &= progress != null && end != null && processedOffset(progress) >= end;
        }
        if (hasPassed) {
            stages.remove();
        }
        return stages.isEmpty();
    }

    /** An earlier task may have read records whose results it still holds back; see {@link Task#offsetMetadata}. */
    private long processedOffset(PartitionProgress progress) {
        return stages.size() > 1 && progress.metadata().startsWith(Task.WAITING_SINCE)
                ? Long.parseLong(progress.metadata().substring(Task.WAITING_SINCE.length()))
                : progress.committedOffset().orElse(0);
    }
}
