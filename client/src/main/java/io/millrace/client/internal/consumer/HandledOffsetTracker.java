package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.protocol.TopicPartition;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * A tracker of the offset up to which each partition has been handled, given that records can finish out of order.
 * After a seek the same offsets can occur again, so records are compared by identity.
 *
 * <p>Both this tracker and the {@link PartitionFetcher} hold a partition's position. Code that changes either or reads
 * both must hold this object's monitor. Otherwise a commit could use a position from before a seek.
 */
final class HandledOffsetTracker {
    private static final class Progress {
        /** Marks a position that is not known yet. */
        static final long UNKNOWN = -1;

        /** The records that are queued for a worker or are being handled. */
        final TreeMap<Long, ConsumerRecord> inProgress = new TreeMap<>();
        /** The offsets of in-progress records that their handlers have already reported as handled. */
        final Set<Long> reported = new HashSet<>();
        /** The records whose handlers are running. After a seek, they are no longer in {@link #inProgress}. */
        final Set<ConsumerRecord> running = Collections.newSetFromMap(new IdentityHashMap<>());

        long next = UNKNOWN;
        /** Whether the partition is moving to another member, so that no further handler may start. */
        boolean revoking;

        /** Returns the offset before which every record is handled. */
        long handled() {
            return inProgress.isEmpty() ? next : inProgress.firstKey();
        }

        /** Returns whether this exact record is in progress, as opposed to an earlier one with the same offset. */
        @SuppressWarnings("ReferenceEquality")
        boolean contains(ConsumerRecord record) {
            return inProgress.get(record.offset()) == record;
        }
    }

    private final Map<TopicPartition, Progress> partitions = new HashMap<>();
    private long completedCount;

    /**
     * Sets the position unless records are in progress. This also covers an offset reset after the expected records
     * were deleted.
     */
    synchronized void initPosition(TopicPartition partition, long offset) {
        Progress progress = partitions.computeIfAbsent(partition, p -> new Progress());
        if (progress.inProgress.isEmpty()) {
            progress.next = offset;
        }
    }

    /** Records a seek, which abandons the partition's in-progress records. */
    synchronized void onSeek(TopicPartition partition) {
        Progress progress = partitions.get(partition);
        if (progress != null) {

            progress.inProgress.clear();
            progress.reported.clear();
            progress.next = Progress.UNKNOWN;
        }
    }

    /** Marks a record as in progress. Must be called in offset order. */
    synchronized void start(ConsumerRecord record) {
        Progress progress = partitions.computeIfAbsent(record.topicPartition(), p -> new Progress());
        progress.inProgress.put(record.offset(), record);
        progress.next = record.offset() + 1;
    }

    /** Undoes the latest {@link #start}, for a record that could not be started after all. */
    synchronized void undoStart(ConsumerRecord record) {
        Progress progress = partitions.get(record.topicPartition());
        if (progress != null && progress.contains(record)) {
            progress.inProgress.remove(record.offset());
            progress.next = record.offset();
        }
    }

    /**
     * Marks a record as handled. Returns whether a revocation was waiting for it.
     */
    synchronized boolean complete(ConsumerRecord record) {
        completedCount++;
        Progress progress = partitions.get(record.topicPartition());
        if (progress == null) {
            return false;
        }
        progress.running.remove(record);
        if (progress.contains(record)) {
            progress.inProgress.remove(record.offset());
            progress.reported.remove(record.offset());
        }
        return progress.revoking && progress.running.isEmpty();
    }

    /** Returns whether the record is in progress and was not abandoned. */
    synchronized boolean isInProgress(ConsumerRecord record) {
        Progress progress = partitions.get(record.topicPartition());
        return progress != null && progress.contains(record);
    }

    synchronized boolean hasRecordsInProgress(TopicPartition partition) {
        Progress progress = partitions.get(partition);
        return progress != null && !progress.inProgress.isEmpty();
    }

    /**
     * Returns the offset that the handler of this record may commit. It never passes an in-progress record whose own
     * handler has not reported it as handled.
     */
    synchronized long committableOffset(ConsumerRecord record) {
        Progress progress = partitions.get(record.topicPartition());
        if (progress == null) {
            return record.offset() + 1;
        }
        boolean isInProgress = progress.contains(record);
        if (isInProgress) {
            progress.reported.add(record.offset());
        }
        long end = isInProgress ? progress.next : record.offset() + 1;
        return progress.inProgress.keySet().stream()
                .filter(offset -> offset < end && !progress.reported.contains(offset))
                .findFirst()
                .orElse(end);
    }

    /** Marks all started records as handled and sets the position. */
    synchronized void advanceTo(TopicPartition partition, long nextOffset) {
        Progress progress = partitions.computeIfAbsent(partition, p -> new Progress());
        progress.inProgress.clear();
        progress.reported.clear();
        progress.running.clear();
        progress.next = nextOffset;
    }

    /**
     * Records that the application stopped at this offset without handling the record. Has no effect if the position is
     * already lower, or unknown.
     */
    synchronized void rewindTo(TopicPartition partition, long offset) {
        Progress progress = partitions.get(partition);
        if (progress != null) {
            progress.next = Math.min(progress.next, offset);
        }
    }

    /**
     * Discards all in-progress records, so that they are delivered again.
     *
     * @return the first discarded offset of each affected partition
     */
    synchronized Map<TopicPartition, Long> discardInProgress() {
        Map<TopicPartition, Long> first = new HashMap<>();
        partitions.forEach((partition, progress) -> {
            progress.running.clear();
            progress.reported.clear();
            if (!progress.inProgress.isEmpty()) {
                progress.next = progress.inProgress.firstKey();
                progress.inProgress.clear();
                first.put(partition, progress.next);
            }
        });
        return first;
    }

    /** Returns the total number of records handled so far. */
    synchronized long completedCount() {
        return completedCount;
    }

    synchronized void forget(TopicPartition partition) {
        partitions.remove(partition);
    }

    /** Returns, for each partition, the offset before which every record is handled. */
    synchronized Map<TopicPartition, Long> handledOffsets() {
        Map<TopicPartition, Long> handled = new HashMap<>();
        partitions.forEach((partition, progress) -> {
            if (progress.handled() != Progress.UNKNOWN) {
                handled.put(partition, progress.handled());
            }
        });
        return handled;
    }

    /**
     * Returns whether a queued record should still be handled, and if so, marks it as running. It should not after a
     * seek, or if its partition is revoked or forgotten. Call it once per record.
     */
    synchronized boolean shouldHandle(ConsumerRecord record) {
        Progress progress = partitions.get(record.topicPartition());
        return progress != null && !progress.revoking && progress.contains(record) && progress.running.add(record);
    }

    /**
     * Starts no more handlers for a partition, and returns whether none is running. The queued records stay in
     * progress, so that the final commit does not pass them.
     */
    synchronized boolean tryRevoke(TopicPartition partition) {
        Progress progress = partitions.get(partition);
        if (progress == null) {
            return true;
        }
        progress.revoking = true;
        return progress.running.isEmpty();
    }

    /** Converts plain offsets to commits with empty metadata. */
    static Map<TopicPartition, OffsetAndMetadata> withoutMetadata(Map<TopicPartition, Long> offsets) {
        Map<TopicPartition, OffsetAndMetadata> converted = new HashMap<>();
        offsets.forEach((partition, offset) -> converted.put(partition, new OffsetAndMetadata(offset)));
        return converted;
    }
}
