package io.millrace.copy.standby;

import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.Checkpoint;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * The records that the primary has deleted or compacted before they were copied, and the decision which checkpoints
 * they make unusable. Pure and thread-safe.
 *
 * <p>A checkpoint needs the records that existed when it began, up to its end offsets. For example, a failover discards
 * a later transaction, and the application must then read that transaction's input again. Two kinds of missed records
 * do no harm:
 *
 * <ul>
 *   <li>A record at or after the end offset is newer than the checkpoint. A failover may lose it anyway.
 *   <li>A record that was deleted before the checkpoint began was finished by then, so the checkpoint has its output.
 * </ul>
 *
 * <p>The checkpoint's own log start offsets cannot prove the second case, because it reads the logs one by one. It can
 * read the end of an output first, and the start of the input after the application has written a result and deleted
 * its input. The start offsets therefore come from an earlier read.
 *
 * <p>The stored checkpoint can no longer be dropped, and the copies still lack its {@linkplain OpenTails tails}. A copy
 * therefore takes those batches from here, even if the primary has removed them. A copy calls {@link #add} before
 * {@link #savedBatches}, and the session calls {@link #saveTails} before {@link Watch#affects}. If the two run
 * concurrently, either the copy gets the batches, or the session drops the checkpoint.
 */
final class MissedRecords {
    private record Key(String topic, String topicId, int partition) {
        static Key of(Partition partition) {
            return new Key(partition.topic().getName(), partition.topic().getId(), partition.number());
        }
    }

    /** The records that were missed since one checkpoint began. */
    static final class Watch {
        private final Map<Key, Long> starts = new HashMap<>();

        /** The first missed offset of each partition, without the offsets below {@link #starts}. */
        private final Map<Key, Long> firstMissed = new ConcurrentHashMap<>();

        /** Returns whether the copies lack a record that the checkpoint needs. */
        boolean affects(Checkpoint checkpoint) {
            return !firstMissed.isEmpty()
                    && Checkpoints.partitionsOf(checkpoint.getTopicsList()).stream()
                            .anyMatch(it -> firstMissed.getOrDefault(Key.of(it), Long.MAX_VALUE)
                                    < it.log().getEnd());
        }
    }

    private final List<Watch> watches = new ArrayList<>();
    private boolean hasNew;

    /** The batches of each tail, in order. {@link OpenTails#BYTES_MAX} limits their total size. */
    private volatile Map<Key, List<RecordBatch>> tails = Map.of();

    /**
     * Keeps the tails of the checkpoint that is stored, or is about to be. A newer checkpoint includes all batches of
     * an older one that are not copied yet, so it does not matter if the older one stays stored.
     */
    void saveTails(Checkpoint checkpoint) {
        tails = Checkpoints.partitionsOf(checkpoint.getTopicsList()).stream()
                .filter(it -> it.log().getTailCount() > 0)
                .collect(Collectors.toMap(
                        Key::of,
                        it -> it.log().getTailList().stream()
                                .map(batch -> RecordBatch.at(ByteStrings.toBytes(batch), 0))
                                .toList()));
    }

    /** Returns the batches of the tails that overlap a range, in order. {@code until} is exclusive. */
    List<RecordBatch> savedBatches(Partition partition, long from, long until) {
        return tails.getOrDefault(Key.of(partition), List.of()).stream()
                .filter(it -> it.nextOffset() > from && it.baseOffset() < until)
                .toList();
    }

    /**
     * Records that the copy will lack offsets of this range. {@code until} is exclusive. The caller must call this
     * before it advances the copy, so that no checkpoint appears complete in between.
     */
    synchronized void add(Partition partition, long from, long until) {
        hasNew = true;
        Key key = Key.of(partition);
        for (Watch watch : watches) {
            long start = watch.starts.getOrDefault(key, 0L);
            if (until > start) {
                watch.firstMissed.merge(key, Math.max(from, start), Math::min);
            }
        }
    }

    /** Returns whether a record was missed since the latest call of {@link #watch}. */
    synchronized boolean hasNew() {
        return hasNew;
    }

    /**
     * Starts the watch for a checkpoint that is about to be taken.
     *
     * @param earlier has log start offsets that were read before this call. The watch ignores the offsets below them.
     * @param inUse the watches that are still needed. All others end.
     */
    synchronized Watch watch(Checkpoint earlier, Collection<Watch> inUse) {
        Watch watch = new Watch();
        Checkpoints.partitionsOf(earlier.getTopicsList())
                .forEach(it -> watch.starts.put(Key.of(it), it.log().getStart()));
        watches.retainAll(inUse);
        watches.add(watch);
        hasNew = false;
        return watch;
    }
}
