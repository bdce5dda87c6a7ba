package io.millrace.client.internal.producer;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.Partitioner;
import io.millrace.protocol.record.RecordBatch;
import java.util.Collection;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** One topic's queues, and the choice among them for records that do not name a partition. */
final class TopicQueues {
    /** By so many bytes a record may be larger behind others of its batch than alone: the differences to the first one's time and offset. */
    private static final int DIFFERENCES_BYTES = 3;

    private final ConcurrentMap<Integer, PartitionQueue> queues = new ConcurrentHashMap<>();
    private final AwaitedTopic awaited;
    private final IntFunction<PartitionQueue> factory;
    private final long batchBytesMax;
    /** Modulo their number, the partition that gets records without keys. */
    private int currentTurn;
    /** What a batch of those that it got comes to. */
    private long turnBytes = RecordBatch.HEADER_SIZE;

    /**
     * No queues yet.
     *
     * @param firstTurn any number: so that not every producer begins with partition 0
     * @param batchBytesMax when a batch without keys would pass it, the next partition has its turn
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
     * As Kafka: by the key's hash; without a key, a batch's worth to one partition and then to the next (KIP-480). A batch whose turn is over leaves: it
     * would wait for the next one, to take what little still fits.
     *
     * @param bytes of the record in a batch of its own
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
