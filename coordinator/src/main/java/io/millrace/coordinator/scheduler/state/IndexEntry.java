package io.millrace.coordinator.scheduler.state;

import java.util.Comparator;
import java.util.Optional;

/**
 * The state of one message, without its payload.
 *
 * @param id unique within the coordinator, and increasing in the order of storing
 * @param dueMillis the cluster time of the next step: the delivery, a check or a dead letter
 * @param number the number of the write that contains the message, or 0; for a finished message, its rank by age
 * @param half present for a half message
 * @param account the principal whose fair share is charged, or empty; interned, because many entries have the same
 */
public record IndexEntry(
        long topicId,
        long id,
        int partition,
        MessageStatus status,
        long dueMillis,
        long number,
        long payloadOffset,
        int sizeBytes,
        Optional<Half> half,
        String account) {
    static final Comparator<IndexEntry> BY_ID =
            (a, b) -> a.topicId != b.topicId ? Long.compare(a.topicId, b.topicId) : Long.compare(a.id, b.id);
    static final Comparator<IndexEntry> BY_TIME =
            (a, b) -> a.dueMillis != b.dueMillis ? Long.compare(a.dueMillis, b.dueMillis) : Long.compare(a.id, b.id);

    /** The additional state of a half message. */
    public record Half(String producerGroup, int checkIntervalMillis, int checks) {}

    /** Returns a search key for {@link #BY_ID}. */
    static IndexEntry probe(long topicId, long id) {
        return new IndexEntry(topicId, id, 0, MessageStatus.PENDING, 0, 0, 0, 0, Optional.empty(), "");
    }

    /** Returns how many times a message counts towards the limit. A half message needs more memory. */
    static int weight(Optional<Half> half) {
        return half.isPresent() ? 4 : 1;
    }

    String tenant() {
        return account.isEmpty() ? "topic " + topicId : account;
    }

    boolean isInWrite() {
        return number != 0 && !status.isFinished();
    }

    IndexEntry numbered(MessageStatus next, long newNumber) {
        return new IndexEntry(
                topicId, id, partition, next, dueMillis, newNumber, payloadOffset, sizeBytes, half, account);
    }

    IndexEntry queued(MessageStatus next, long atMillis) {
        return new IndexEntry(topicId, id, partition, next, atMillis, 0, payloadOffset, sizeBytes, half, account);
    }

    IndexEntry movedTo(long offset) {
        return new IndexEntry(topicId, id, partition, status, dueMillis, number, offset, sizeBytes, half, account);
    }

    IndexEntry checkedAt(long clusterMillis) {
        Half before = half.orElseThrow();
        Half after = new Half(before.producerGroup, before.checkIntervalMillis, before.checks + 1);
        long nextMillis = clusterMillis + before.checkIntervalMillis;
        return new IndexEntry(
                topicId, id, partition, status, nextMillis, 0, payloadOffset, sizeBytes, Optional.of(after), account);
    }
}
