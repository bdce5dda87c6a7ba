package io.millrace.requests.metrics;

import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.backlog.Backlog;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongBinaryOperator;

/**
 * The figures of one share group at one time. Its size does not depend on the group's partitions or workers.
 *
 * @param deadLetterTopic the setting {@code dead.letter.topic}, or empty
 * @param outcomes the counts of {@link #OUTCOMES}, in their order
 */
record QueueFigures(Levels levels, String deadLetterTopic, long arrived, long deadLetters, List<Long> outcomes) {
    static final List<Outcome> OUTCOMES =
            List.of(Outcome.DELIVERED, Outcome.ACKNOWLEDGED, Outcome.RETRIED, Outcome.LOST);

    /**
     * The figures that can rise and fall, of one group or of several.
     *
     * @param oldestAgeMillis empty if it is unknown
     * @param openDeadLetters those in {@code TOPIC.dlq}; empty if their number is unknown
     */
    record Levels(
            long visible,
            long inFlight,
            long delayed,
            long blocked,
            OptionalLong oldestAgeMillis,
            OptionalLong openDeadLetters,
            long workers,
            long paused) {
        Levels plus(Levels other) {
            return new Levels(
                    visible + other.visible,
                    inFlight + other.inFlight,
                    delayed + other.delayed,
                    blocked + other.blocked,
                    combine(oldestAgeMillis, other.oldestAgeMillis, Math::max),
                    combine(openDeadLetters, other.openDeadLetters, Long::sum),
                    workers + other.workers,
                    paused + other.paused);
        }

        private static OptionalLong combine(OptionalLong a, OptionalLong b, LongBinaryOperator operator) {
            return a.isPresent() && b.isPresent()
                    ? OptionalLong.of(operator.applyAsLong(a.getAsLong(), b.getAsLong()))
                    : OptionalLong.empty();
        }

        /** Dead letters that are still being counted need further samples, so their group is not idle. */
        boolean isIdle() {
            return visible + inFlight + delayed + workers == 0 && openDeadLetters.equals(OptionalLong.of(0));
        }
    }

    static QueueFigures of(ShareReply.Described group, Backlog backlog, OptionalLong openDeadLetters) {
        ShareGroupDescription description = backlog.description();
        MessageCounts counts = description.getCounts();
        return new QueueFigures(
                new Levels(
                        counts.getVisible(),
                        counts.getInFlight(),
                        counts.getDelayed(),
                        counts.getBlocked(),
                        backlog.isAgeUnknown()
                                ? OptionalLong.empty()
                                : OptionalLong.of(description.getOldestAgeMillis()),
                        openDeadLetters,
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
