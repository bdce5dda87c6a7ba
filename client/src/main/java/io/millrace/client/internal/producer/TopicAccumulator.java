package io.millrace.client.internal.producer;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.record.RecordBatch;
import java.util.Collection;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** The partition accumulators of one topic, and the default partitioning of records that do not specify a partition. */
final class TopicAccumulator {
    /**
     * The extra bytes that a record may need when it is not the first of its batch, for its timestamp and offset
     * deltas.
     */
    private static final int DELTA_BYTES = 3;

    private enum Use {
        /** The topic has had a record since the last call of {@link #retireIfIdle}. */
        RECENT,
        IDLE,
        /** The producer has dropped this instance, and creates another one for the next record. */
        RETIRED
    }

    private final AtomicReference<Use> use = new AtomicReference<>(Use.RECENT);
    private final ConcurrentMap<Integer, PartitionAccumulator> accumulators = new ConcurrentHashMap<>();
    private final TopicCreationWait creationWait;
    private final IntFunction<PartitionAccumulator> factory;
    private final long batchBytesMax;
    /** The partition that currently receives records without a key, modulo the partition count. */
    private int stickyIndex;
    /** The size of the batch formed by the records sent to that partition so far. */
    private long stickyBytes = RecordBatch.HEADER_SIZE;

    /**
     * Creates an instance without accumulators.
     *
     * @param firstStickyIndex an arbitrary number, so that producers do not all start with partition 0
     * @param batchBytesMax the batch size at which records without a key switch to the next partition
     */
    TopicAccumulator(
            TopicCreationWait creationWait,
            IntFunction<PartitionAccumulator> factory,
            int firstStickyIndex,
            long batchBytesMax) {
        this.creationWait = creationWait;
        this.factory = factory;
        this.stickyIndex = firstStickyIndex & 0xffff;
        this.batchBytesMax = batchBytesMax;
    }

    /** Marks the topic as used. Returns false if this instance is retired, and must not get another record. */
    boolean tryUse() {
        return use.get() == Use.RECENT
                || use.updateAndGet(before -> before == Use.RETIRED ? before : Use.RECENT) == Use.RECENT;
    }

    /** Retires this instance if the topic was not used since the previous call, and had no pending record then. */
    boolean retireIfIdle() {
        if (!all().stream().allMatch(PartitionAccumulator::isDone)) {
            use.set(Use.RECENT); // A batch that times out may still arrive. Only the same producer id can fence it.
            return false;
        }
        return !use.compareAndSet(Use.RECENT, Use.IDLE) && use.compareAndSet(Use.IDLE, Use.RETIRED);
    }

    TopicCreationWait creationWait() {
        return creationWait;
    }

    PartitionAccumulator accumulator(int partition) {
        PartitionAccumulator existing = accumulators.get(partition);
        return existing == null ? accumulators.computeIfAbsent(partition, factory::apply) : existing;
    }

    Collection<PartitionAccumulator> all() {
        return accumulators.values();
    }

    /**
     * Chooses a partition as Kafka does. The key's hash determines the partition of a record with a key. Records
     * without a key fill one batch per partition in turn (KIP-480). The previous partition's batch is closed at the
     * switch, because it would otherwise stay open until this partition is chosen again.
     *
     * @param bytes the size of the record in a batch of its own
     */
    int choosePartition(@Nullable Bytes key, long bytes, int partitions) {
        if (key != null) {
            return KeyPartitioner.forKey(key, partitions);
        }
        if (partitions == 1) {
            return 0;
        }
        long addedBytes = bytes - RecordBatch.HEADER_SIZE + DELTA_BYTES;
        boolean switchPartition;
        int index;
        synchronized (this) {
            switchPartition = stickyBytes > RecordBatch.HEADER_SIZE && stickyBytes + addedBytes > batchBytesMax;
            if (switchPartition) {
                stickyIndex++;
                stickyBytes = RecordBatch.HEADER_SIZE;
            }
            stickyBytes += addedBytes;
            index = stickyIndex;
        }
        if (switchPartition) {
            accumulator(Math.floorMod(index - 1, partitions)).onPartitionSwitch();
        }
        return Math.floorMod(index, partitions);
    }
}
