package io.millrace.partition.replica.api;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * An aborted transaction in a fetch response (KIP-98). The client skips the producer's batches up to the next marker.
 *
 * @param firstOffset the base offset of its first batch in the response
 */
public record AbortedTransaction(long producerId, long firstOffset) {
    static final int BYTES = 2 * Long.BYTES;

    static void putAll(ByteBuffer to, List<AbortedTransaction> all) {
        to.putInt(all.size());
        all.forEach(one -> to.putLong(one.producerId).putLong(one.firstOffset));
    }

    static List<AbortedTransaction> getAll(ByteBuffer from) {
        List<AbortedTransaction> all = new ArrayList<>();
        for (int left = from.getInt(); left > 0; left--) {
            all.add(new AbortedTransaction(from.getLong(), from.getLong()));
        }
        return all;
    }
}
