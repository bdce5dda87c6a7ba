package io.millrace.client.queue;

import java.time.Duration;
import java.util.Optional;

/**
 * The progress of a share group over all partitions that the caller may describe. Immutable.
 *
 * @param backlog the number of offsets that are not finished
 * @param oldestAge the age of the oldest unfinished message by its timestamp; empty if none was found
 * @param oldestAgeIsLowerBound whether an older message may exist; the broker reads from at most 16 partitions
 * @param deadLettered the number of dead letters written so far, including redriven and purged ones
 */
public record ShareGroupTotals(
        long backlog, Optional<Duration> oldestAge, boolean oldestAgeIsLowerBound, long deadLettered) {}
