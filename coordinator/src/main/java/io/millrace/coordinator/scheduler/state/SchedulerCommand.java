package io.millrace.coordinator.scheduler.state;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/** A command for the scheduler. The names of the records and their components are a format between brokers. */
public sealed interface SchedulerCommand {
    /**
     * @param millis a delay if {@code relative}, and otherwise a time since the epoch
     * @param restoredId the id from a backup, or 0 for a new id
     */
    record NewMessage(
            int partition, boolean relative, long millis, long payloadOffset, int sizeBytes, long restoredId) {
        public NewMessage(int partition, boolean relative, long millis, long payloadOffset, int sizeBytes) {
            this(partition, relative, millis, payloadOffset, sizeBytes, 0);
        }
    }

    /** Continues the ids at the current time in microseconds, which is above all ids of a restored cluster. */
    record SkipIds() implements SchedulerCommand {}

    /**
     * Adds messages whose payloads are committed.
     *
     * @param loadElsewhere the recent {@link SchedulerReply.Load} of all other coordinators together
     * @param ownElsewhere the caller's part of it
     */
    record Store(
            long topicId,
            UUID requestKey,
            List<NewMessage> messages,
            Optional<IndexEntry.Half> half,
            long loadElsewhere,
            long ownElsewhere)
            implements SchedulerCommand {}

    record Cancel(long topicId, long id) implements SchedulerCommand {}

    record Commit(long topicId, long id) implements SchedulerCommand {}

    record Describe(long topicId, long id) implements SchedulerCommand {}

    record ListMessages(long topicId, long afterId, int limit) implements SchedulerCommand {}

    /** Waits until the group has checks. It takes none, because the caller may be gone by then. */
    record AwaitChecks(long topicId, String producerGroup, UUID waitKey) implements SchedulerCommand {}

    record TakeChecks(long topicId, String producerGroup) implements SchedulerCommand {}

    record GetLoad() implements SchedulerCommand {}

    /**
     * The result of a write.
     *
     * @param rejected the ids of the messages that were left out
     * @param missing the offsets of the payloads that were not found; if there are any, the attempt wrote nothing
     */
    record Written(long number, Set<Long> rejected, Set<Long> missing) implements SchedulerCommand {}

    /** The result of a write whose outcome is unknown. */
    record WriteFailed(long number) implements SchedulerCommand {}

    /** @param offsets the new payload offsets by message id, without the payloads that are missing */
    record Copied(List<IndexEntry> entries, Map<Long, Long> offsets) implements SchedulerCommand {}
}
