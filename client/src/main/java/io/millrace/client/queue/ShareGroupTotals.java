package io.millrace.client.queue;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The progress of a share group over all of its topics that the caller may describe, including those that no worker has
 * read yet. Immutable.
 *
 * @param backlog the number of offsets that are not finished
 * @param oldestAge the age of the oldest unfinished message by its timestamp; empty if none was found
 * @param oldestAgeIsLowerBound whether an older message may exist; the broker reads from at most 16 partitions
 * @param deadLettered the number of dead letters written so far, including redriven and purged ones
 * @param topics the unfinished messages of each topic, ordered by name
 * @param countsAreLowerBounds whether a partition or a scheduler was unavailable, so that the counts may be too low
 */
public record ShareGroupTotals(
        long backlog,
        Optional<Duration> oldestAge,
        boolean oldestAgeIsLowerBound,
        long deadLettered,
        List<TopicCounts> topics,
        boolean countsAreLowerBounds) {
    /**
     * Creates totals without topics.
     *
     * @param backlog the number of offsets that are not finished
     * @param oldestAge the age of the oldest unfinished message by its timestamp; empty if none was found
     * @param oldestAgeIsLowerBound whether an older message may exist
     * @param deadLettered the number of dead letters written so far
     */
    public ShareGroupTotals(
            long backlog, Optional<Duration> oldestAge, boolean oldestAgeIsLowerBound, long deadLettered) {
        this(backlog, oldestAge, oldestAgeIsLowerBound, deadLettered, List.of(), false);
    }

    /**
     * Sums {@link TopicCounts#visible} over all topics.
     *
     * @return the number of messages that wait for a worker
     */
    public long visible() {
        return topics.stream().mapToLong(TopicCounts::visible).sum();
    }

    /**
     * Sums {@link TopicCounts#inFlight} over all topics.
     *
     * @return the number of messages that workers hold
     */
    public long inFlight() {
        return topics.stream().mapToLong(TopicCounts::inFlight).sum();
    }

    /**
     * Sums {@link TopicCounts#delayed} over all topics.
     *
     * @return the number of messages that wait for a time
     */
    public long delayed() {
        return topics.stream().mapToLong(TopicCounts::delayed).sum();
    }

    /**
     * The group's unfinished messages in one topic. Each is either visible, in flight or delayed.
     *
     * @param topic the topic's name
     * @param visible the messages that wait for a worker
     * @param inFlight the messages that workers hold
     * @param delayed the messages that wait for a retry or for their delivery time. Unlike the backlog, it includes
     *     those that the scheduler has not written to the topic yet.
     * @param blocked the visible messages that are known to wait for an earlier message with the same key
     * @param deletesFinishedRecords whether the topic deletes the records that its readers have finished or purged
     */
    public record TopicCounts(
            String topic, long visible, long inFlight, long delayed, long blocked, boolean deletesFinishedRecords) {}
}
