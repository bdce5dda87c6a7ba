package io.millrace.client.internal.producer;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.Partitioner;
import io.millrace.protocol.record.RecordBatch;
import java.util.Collection;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** The partition accumulators of one topic, and the default partitioning of records that do not specify a partition. */
final class TopicQueues {
    /**
     * The extra bytes that a record may need when it is not the first of its batch, for its timestamp and offset
     * deltas.
     */
    private static final int DIFFERENCES_BYTES = 3;

    private final ConcurrentMap<Integer, PartitionQueue> queues = new ConcurrentHashMap<>();
    private final AwaitedTopic awaited;
    private final IntFunction<PartitionQueue> factory;
    private final long batchBytesMax;
    /** The partition that currently receives records without a key, modulo the partition count. */
    private int currentTurn;
    /** The size of the batch formed by the records sent to that partition so far. */
    private long turnBytes = RecordBatch.HEADER_SIZE;

    /**
     * Creates an instance without accumulators.
     *
     * @param firstStickyIndex an arbitrary number, so that producers do not all start with partition 0
     * @param batchBytesMax the batch size at which records without a key switch to the next partition
     */
    TopicQueues(AwaitedTopic awaited, IntFunction<PartitionQueue> factory, int firstTurn, long batchBytesMax) {
        this.awaited = awaited;
        this.factory = factory;
        this.currentTurn = firstTurn & 0xffff;
        this.batchBytesMax = batchBytesMax;
    }

    AwaitedTopic awaited() {
        return awaited;
    }

    PartitionQueue queue(int partition) {
        PartitionQueue known = queues.get(partition);
        return known == null ? queues.computeIfAbsent(partition, factory::apply) : known;
    }

    Collection<PartitionQueue> all() {
        return queues.values();
    }

    /**
     * Chooses a partition as Kafka does. A record with a key goes by the key's hash. Records without a key fill one
     * batch per partition in turn (KIP-480). The previous partition's batch is closed at the switch, because it would
     * otherwise wait a full round for the little that still fits.
     *
     * @param bytes the size of the record in a batch of its own
     */
    int choosePartition(@Nullable Bytes key, long bytes, int partitions) {
        if (key != null) {
            return Partitioner.forKey(key, partitions);
        }
        if (partitions == 1) {
            return 0;
        }
        long more = bytes - RecordBatch.HEADER_SIZE + DIFFERENCES_BYTES;
        boolean isNextTurn;
        int turn;
        synchronized (this) {
            isNextTurn = turnBytes > RecordBatch.HEADER_SIZE && turnBytes + more > batchBytesMax;
            if (isNextTurn) {
                currentTurn++;
                turnBytes = RecordBatch.HEADER_SIZE;
            }
            turnBytes += more;
            turn = currentTurn;
        }
        if (isNextTurn) {
            queue(Math.floorMod(turn - 1, partitions)).turnIsOver();
        }
        return Math.floorMod(turn, partitions);
    }
}
