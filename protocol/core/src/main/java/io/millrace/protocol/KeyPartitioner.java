package io.millrace.protocol;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Maps a key to a partition in the same way as Kafka's default partitioner, so Millrace and Kafka clients send a given
 * key to the same partition.
 *
 * <p>The hash is 32-bit MurmurHash2 with Kafka's seed ({@code org.apache.kafka.common.utils.Utils#murmur2}).
 */
public final class KeyPartitioner {
    private static final int SEED = 0x9747b28c;
    private static final int MULTIPLIER = 0x5bd1e995;

    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

    private KeyPartitioner() {}

    /**
     * Returns the partition for the key. The result changes when the partition count changes.
     *
     * @return a value from 0 to {@code partitions - 1}
     * @throws IllegalArgumentException if {@code partitions} is not positive
     */
    public static int forKey(Bytes key, int partitions) {
        if (partitions <= 0) {
            throw new IllegalArgumentException("partition count must be positive, but is " + partitions);
        }
        // Clear the sign bit, like Kafka's toPositive. Math.abs would pick a different partition and is negative for
        // MIN_VALUE.
        return (murmur2(key) & Integer.MAX_VALUE) % partitions;
    }

    static int murmur2(Bytes key) {
        byte[] array = key.unsafeArray();
        int at = key.unsafeOffset();
        int end = at + key.size();
        int hash = SEED ^ key.size();
        for (; end - at >= Integer.BYTES; at += Integer.BYTES) {
            int word = (int) INT.get(array, at) * MULTIPLIER;
            word = (word ^ word >>> 24) * MULTIPLIER;
            hash = hash * MULTIPLIER ^ word;
        }
        if (at < end) {
            int tail = 0;
            for (int shift = 0; at < end; at++, shift += Byte.SIZE) {
                tail |= (array[at] & 0xff) << shift;
            }
            hash = (hash ^ tail) * MULTIPLIER;
        }
        hash = (hash ^ hash >>> 13) * MULTIPLIER;
        return hash ^ hash >>> 15;
    }
}
