package io.millrace.coordinator.scheduler.state;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import java.util.Comparator;
import java.util.Set;

/** Functions on the entries of the index. {@code scheduler_records.proto} describes their fields and statuses. */
public final class IndexEntries {
    /** The statuses that never change again. */
    public static final Set<MessageStatus> OUTCOMES =
            Set.of(MessageStatus.DELIVERED, MessageStatus.CANCELLED, MessageStatus.DEAD_LETTER, MessageStatus.LOST);

    static final Comparator<IndexEntry> BY_ID = (a, b) -> a.getTopicId() != b.getTopicId()
            ? Long.compare(a.getTopicId(), b.getTopicId())
            : Long.compare(a.getId(), b.getId());

    /** The order of delivery. Messages with the same time keep the order in which they were stored. */
    static final Comparator<IndexEntry> BY_TIME = (a, b) -> a.getDueMillis() != b.getDueMillis()
            ? Long.compare(a.getDueMillis(), b.getDueMillis())
            : a.getId() != b.getId() ? Long.compare(a.getId(), b.getId()) : BY_ID.compare(a, b);

    private IndexEntries() {}

    public static boolean isFinished(IndexEntry entry) {
        return OUTCOMES.contains(entry.getStatus());
    }

    /** Returns whether the message still has to be written to the dead-letter topic. */
    public static boolean needsDeadLetter(IndexEntry entry) {
        return entry.getStatus() == MessageStatus.UNDECIDED || entry.getStatus() == MessageStatus.REJECTED;
    }

    /** Returns whether this is an unfinished half message that was not committed. */
    public static boolean isUndecided(IndexEntry entry) {
        return entry.getStatus() == MessageStatus.PREPARED || entry.getStatus() == MessageStatus.UNDECIDED;
    }

    public static boolean isHalf(IndexEntry entry) {
        return !entry.getProducerGroup().isEmpty();
    }

    static boolean isInWrite(IndexEntry entry) {
        return entry.getNumber() != 0 && !isFinished(entry);
    }

    /** Returns whether a change of status is legal. An unfinished message may also keep its status. */
    static boolean canBecome(IndexEntry entry, MessageStatus next) {
        MessageStatus status = entry.getStatus();
        if (next == status) {
            return !isFinished(entry);
        }
        return switch (next) {
            case DELIVERING, CANCELLED -> status == MessageStatus.PENDING || status == MessageStatus.PREPARED;
            case UNDECIDED -> status == MessageStatus.PREPARED;
            case DELIVERED, REJECTED -> status == MessageStatus.DELIVERING;
            case DEAD_LETTER -> needsDeadLetter(entry);
            case LOST -> !isFinished(entry);
            case PENDING, PREPARED, UNRECOGNIZED -> false;
        };
    }

    static String tenant(IndexEntry entry) {
        return entry.getAccount().isEmpty() ? "topic " + entry.getTopicId() : entry.getAccount();
    }

    static IndexEntry numbered(IndexEntry entry, MessageStatus next, long number) {
        return entry.toBuilder().setStatus(next).setNumber(number).build();
    }

    /** Returns the entry outside of any write, waiting for a cluster time. */
    static IndexEntry queued(IndexEntry entry, MessageStatus next, long dueMillis) {
        return entry.toBuilder()
                .setStatus(next)
                .setDueMillis(dueMillis)
                .clearNumber()
                .build();
    }
}
