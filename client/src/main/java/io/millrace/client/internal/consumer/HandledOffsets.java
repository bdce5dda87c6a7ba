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
final class HandledOffsets {
    private static final class Progress {
        /** Marks a position that is not known yet. */
        static final long UNKNOWN = -1;

        final TreeMap<Long, ConsumerRecord> open = new TreeMap<>();
        /** The offsets of in-progress records that their handlers have already reported as handled. */
        final Set<Long> reported = new HashSet<>();
        /**
         * Records that started before a seek. They are still being handled, but no longer affect the committable
         * offset.
         */
        final Set<ConsumerRecord> abandoned = Collections.newSetFromMap(new IdentityHashMap<>());

        long next = UNKNOWN;
        /**
         * Whether {@code hasInProgress} has returned true for this partition, so that a caller is waiting for it to
         * drain.
         */
        boolean awaited;

        /** Returns the offset before which every record is handled. */
        long handled() {
            return open.isEmpty() ? next : open.firstKey();
        }

        boolean isOpen() {
            return !open.isEmpty() || !abandoned.isEmpty();
        }

        /** Returns whether this exact record is in progress, as opposed to an earlier one with the same offset. */
        @SuppressWarnings("ReferenceEquality")
        boolean has(ConsumerRecord record) {
            return open.get(record.offset()) == record;
        }
    }

    private final Map<TopicPartition, Progress> partitions = new HashMap<>();
    private long doneCount;

    /**
     * Sets the position unless records are in progress. This also covers an offset reset after the expected records
     * were deleted.
     */
    synchronized void starts(TopicPartition partition, long offset) {
        Progress progress = partitions.computeIfAbsent(partition, p -> new Progress());
        if (progress.open.isEmpty()) {
            progress.next = offset;
        }
    }

    /** Records a seek, which abandons the partition's in-progress records. */
    synchronized void sought(TopicPartition partition) {
        Progress progress = partitions.get(partition);
        if (progress != null) {
            progress.abandoned.addAll(progress.open.values());
            progress.open.clear();
            progress.reported.clear();
            progress.next = Progress.UNKNOWN;
        }
    }

    /** Marks a record as in progress. Must be called in offset order. */
    synchronized void began(ConsumerRecord record) {
        Progress progress = partitions.computeIfAbsent(record.partition(), p -> new Progress());
        progress.open.put(record.offset(), record);
        progress.next = record.offset() + 1;
    }

    /** Undoes the latest {@link #start}, for a record that could not be started after all. */
    synchronized void notBegun(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        if (progress != null && progress.has(record)) {
            progress.open.remove(record.offset());
            progress.next = record.offset();
        }
    }

    /**
     * Marks a record as handled. Returns whether that drained a partition for which {@link #hasInProgress} returned
     * true.
     */
    synchronized boolean done(ConsumerRecord record) {
        doneCount++;
        Progress progress = partitions.get(record.partition());
        if (progress == null) {
            return false;
        }
        if (!progress.abandoned.remove(record) && progress.has(record)) {
            progress.open.remove(record.offset());
            progress.reported.remove(record.offset());
        }
        return progress.awaited && !progress.isOpen();
    }

    /** Returns whether the record is in progress and was not abandoned. */
    synchronized boolean isAwaited(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        return progress != null && progress.has(record);
    }

    /**
     * Returns the offset that the handler of this record may commit. It never passes an in-progress record whose own
     * handler has not reported it as handled.
     */
    synchronized long through(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        if (progress == null) {
            return record.offset() + 1;
        }
        boolean isOpen = progress.has(record);
        if (isOpen) {
            progress.reported.add(record.offset());
        }
        long end = isOpen ? progress.next : record.offset() + 1;
        return progress.open.keySet().stream()
                .filter(offset -> offset < end && !progress.reported.contains(offset))
                .findFirst()
                .orElse(end);
    }

    /** Marks all started records as handled and sets the position. */
    synchronized void reached(TopicPartition partition, long nextOffset) {
        Progress progress = partitions.computeIfAbsent(partition, p -> new Progress());
        progress.open.clear();
        progress.reported.clear();
        progress.abandoned.clear();
        progress.next = nextOffset;
    }

    /**
     * Records that the application stopped at this offset without handling the record. Has no effect if the position is
     * already lower, or unknown.
     */
    synchronized void leftAt(TopicPartition partition, long offset) {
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
    synchronized Map<TopicPartition, Long> giveUp() {
        Map<TopicPartition, Long> first = new HashMap<>();
        partitions.forEach((partition, progress) -> {
            progress.abandoned.clear();
            progress.reported.clear();
            if (!progress.open.isEmpty()) {
                progress.next = progress.open.firstKey();
                progress.open.clear();
                first.put(partition, progress.next);
            }
        });
        return first;
    }

    /** Returns the total number of records handled so far. */
    synchronized long doneCount() {
        return doneCount;
    }

    synchronized void forget(TopicPartition partition) {
        partitions.remove(partition);
    }

    /** Returns, for each partition, the offset before which every record is handled. */
    synchronized Map<TopicPartition, Long> handled() {
        Map<TopicPartition, Long> handled = new HashMap<>();
        partitions.forEach((partition, progress) -> {
            if (progress.handled() != Progress.UNKNOWN) {
                handled.put(partition, progress.handled());
            }
        });
        return handled;
    }

    /**
     * Returns whether a queued record should still be handled. It should not after a seek, or after a {@link #forget}
     * of its partition. Call it once per record.
     */
    synchronized boolean mayBegin(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        return progress != null && !progress.abandoned.remove(record) && progress.has(record);
    }

    /** Returns whether any record of the partition has started and not finished. */
    synchronized boolean isOpen(TopicPartition partition) {
        Progress progress = partitions.get(partition);
        if (progress == null || !progress.isOpen()) {
            return false;
        }
        progress.awaited = true;
        return true;
    }

    /** Converts plain offsets to commits with empty metadata. */
    static Map<TopicPartition, OffsetAndMetadata> withoutMetadata(Map<TopicPartition, Long> offsets) {
        Map<TopicPartition, OffsetAndMetadata> converted = new HashMap<>();
        offsets.forEach((partition, offset) -> converted.put(partition, new OffsetAndMetadata(offset)));
        return converted;
    }
}
