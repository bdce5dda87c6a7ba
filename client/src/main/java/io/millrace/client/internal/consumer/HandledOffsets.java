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
 * How far each partition has been handled, although its records may be done in another order than they were begun in. Who goes elsewhere in a partition may meet
 * the same offsets again: so a record is known by its object.
 *
 * <p>Where a partition goes on is known here and by its {@link PartitionFeed}. Whoever changes one or reads both holds this object's monitor meanwhile: else a
 * commit might name a place that the application has just left.
 */
final class HandledOffsets {
    private static final class Progress {
        /** Nobody has said where it goes on. */
        static final long UNKNOWN = -1;

        final TreeMap<Long, ConsumerRecord> open = new TreeMap<>();
        /** Offsets of open records whose handlers have already reported them as handled. */
        final Set<Long> reported = new HashSet<>();
        /** Begun before the application went elsewhere: still being handled, and nobody waits for it. */
        final Set<ConsumerRecord> abandoned = Collections.newSetFromMap(new IdentityHashMap<>());

        long next = UNKNOWN;
        /** Somebody has asked whether it is open, and heard yes. */
        boolean awaited;

        /** Nothing before it is open. */
        long handled() {
            return open.isEmpty() ? next : open.firstKey();
        }

        boolean isOpen() {
            return !open.isEmpty() || !abandoned.isEmpty();
        }

        /** Whether it is open, and not one from before with the same offset. */
        @SuppressWarnings("ReferenceEquality")
        boolean has(ConsumerRecord record) {
            return open.get(record.offset()) == record;
        }
    }

    private final Map<TopicPartition, Progress> partitions = new HashMap<>();
    private long doneCount;

    /** What comes is from here on, unless something is open: also if what was to come is gone by now, and reading goes on elsewhere. */
    synchronized void starts(TopicPartition partition, long offset) {
        Progress progress = partitions.computeIfAbsent(partition, p -> new Progress());
        if (progress.open.isEmpty()) {
            progress.next = offset;
        }
    }

    /** The application goes elsewhere. */
    synchronized void sought(TopicPartition partition) {
        Progress progress = partitions.get(partition);
        if (progress != null) {
            progress.abandoned.addAll(progress.open.values());
            progress.open.clear();
            progress.reported.clear();
            progress.next = Progress.UNKNOWN;
        }
    }

    /** In the order of the offsets. */
    synchronized void began(ConsumerRecord record) {
        Progress progress = partitions.computeIfAbsent(record.partition(), p -> new Progress());
        progress.open.put(record.offset(), record);
        progress.next = record.offset() + 1;
    }

    /** It was the last to begin, and has not after all. */
    synchronized void notBegun(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        if (progress != null && progress.has(record)) {
            progress.open.remove(record.offset());
            progress.next = record.offset();
        }
    }

    /** Returns whether that was the last one for which {@link #isOpen} has said yes. */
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

    /** Whether it was begun, and counts. */
    synchronized boolean isAwaited(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        return progress != null && progress.has(record);
    }

    /** What the handler of this record may commit: never past an open record whose own handler has not reported it as handled. */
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

    /** All that was begun is done, and what comes is from here on. */
    synchronized void reached(TopicPartition partition, long nextOffset) {
        Progress progress = partitions.computeIfAbsent(partition, p -> new Progress());
        progress.open.clear();
        progress.reported.clear();
        progress.abandoned.clear();
        progress.next = nextOffset;
    }

    /** The application has stopped at this record, without handling it. Nothing changes if it has gone further back, or nobody knows where. */
    synchronized void leftAt(TopicPartition partition, long offset) {
        Progress progress = partitions.get(partition);
        if (progress != null) {
            progress.next = Math.min(progress.next, offset);
        }
    }

    /**
     * What is open will not be done: it is to begin again.
     *
     * @return for each partition that has such records, the first of them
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

    /** How many records have been done, ever. */
    synchronized long doneCount() {
        return doneCount;
    }

    synchronized void forget(TopicPartition partition) {
        partitions.remove(partition);
    }

    /** For each partition the offset after the last record before which nothing is open. */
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
     * Whether a record that waited is to be handled: not if the application has gone elsewhere since, nor if its partition was {@link
     * #forget}. To be asked once for each.
     */
    synchronized boolean mayBegin(ConsumerRecord record) {
        Progress progress = partitions.get(record.partition());
        return progress != null && !progress.abandoned.remove(record) && progress.has(record);
    }

    /** Whether a record of it was begun and is not done. */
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
