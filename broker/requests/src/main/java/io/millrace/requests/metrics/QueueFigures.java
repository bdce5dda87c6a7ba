package io.millrace.requests.metrics;

import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.backlog.Backlog;
import java.util.List;

/**
 * The figures of one share group at one time. Its size does not depend on the group's partitions or workers.
 *
 * @param deadLetterTopic the setting {@code dead.letter.topic}, or empty
 * @param outcomes the counts of {@link #OUTCOMES}, in their order
 */
record QueueFigures(Levels levels, String deadLetterTopic, long arrived, long deadLetters, List<Long> outcomes) {
    static final List<Outcome> OUTCOMES =
            List.of(Outcome.DELIVERED, Outcome.ACKNOWLEDGED, Outcome.RETRIED, Outcome.LOST);

    /** The figures that can rise and fall, of one group or of several. */
    record Levels(
            long visible, long inFlight, long delayed, long blocked, long oldestAgeMillis, long workers, long paused) {
        Levels plus(Levels other) {
            return new Levels(
                    visible + other.visible,
                    inFlight + other.inFlight,
                    delayed + other.delayed,
                    blocked + other.blocked,
                    Math.max(oldestAgeMillis, other.oldestAgeMillis),
                    workers + other.workers,
                    paused + other.paused);
        }

        boolean isIdle() {
            return visible + inFlight + delayed + workers == 0;
        }
    }

    static QueueFigures of(ShareReply.Described group, Backlog backlog) {
        ShareGroupDescription description = backlog.description();
        MessageCounts counts = description.getCounts();
        return new QueueFigures(
                new Levels(
                        counts.getVisible(),
                        counts.getInFlight(),
                        counts.getDelayed(),
                        counts.getBlocked(),
                        description.getOldestAgeMillis(),
                        (long) group.getMembersCount() + group.getPollersCount(),
                        group.getPaused() ? 1 : 0),
                group.getSettingsOrDefault(ShareSettings.NAMED_TOPIC, ""),
                backlog.endOffsets(),
                description.getPartitionsList().stream()
                        .mapToLong(ShareGroupPartition::getDeadLettered)
                        .sum(),
                OUTCOMES.stream()
                        .map(outcome -> group.getOutcomesOrDefault(outcome.name(), 0))
                        .toList());
    }
}
