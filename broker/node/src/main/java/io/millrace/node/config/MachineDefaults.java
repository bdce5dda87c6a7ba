package io.millrace.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.protocol.ByteSize;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The defaults that depend on the cores and the heap. Those in reference.conf suit up to four cores and 1 GiB. */
final class MachineDefaults {
    /** Below this heap size, the pools in reference.conf could exhaust the heap. */
    private static final long SMALL_HEAP_BYTES = 768L << 20;

    private static final long RECEIVE_BYTES_DEFAULT = 64L << 20;

    /** Still larger pools would only make requests wait longer on an overloaded broker. */
    private static final int HEAP_FACTOR_MAX = 8;

    /** Every router is notified of every leader change in the cluster. */
    private static final int ROUTERS_MAX = 32;

    private static final String ROUTERS = "millrace.client.routers";

    private static final List<String> PER_GIB_OF_HEAP = List.of(
            "millrace.client.receive-memory",
            "millrace.client.pending-bytes",
            "millrace.client.pending-requests",
            "millrace.client.response-memory",
            "millrace.partition.cache-size");

    private MachineDefaults() {}

    /** Returns the defaults that replace those in reference.conf. */
    static Config of(int cores, long heapBytes) {
        Config reference = BuiltInDefaults.REFERENCE;
        Map<String, Integer> forCores =
                cores > reference.getInt(ROUTERS) ? Map.of(ROUTERS, Math.min(cores, ROUTERS_MAX)) : Map.of();
        Map<String, Long> forHeap = new HashMap<>(
                heapBytes < SMALL_HEAP_BYTES ? forSmallHeap(heapBytes) : forLargeHeap(heapBytes, reference));
        forHeap.put("millrace.cluster.receive-memory", heapBytes / 8);
        return ConfigFactory.parseMap(forHeap, "default for a heap of " + ByteSize.format(heapBytes))
                .withFallback(ConfigFactory.parseMap(forCores, "default for " + cores + " cores"));
    }

    private static Map<String, Long> forSmallHeap(long heapBytes) {
        long receiveBytes = Math.min(heapBytes / 8, RECEIVE_BYTES_DEFAULT);
        return Map.of(
                "millrace.client.receive-memory", receiveBytes,
                "millrace.client.pending-bytes", heapBytes / 8,
                "millrace.client.response-memory", heapBytes / 8,
                "millrace.client.connection-bytes", heapBytes / 16);
    }

    private static Map<String, Long> forLargeHeap(long heapBytes, Config reference) {
        long factor = Math.min(heapBytes >> 30, HEAP_FACTOR_MAX);
        Map<String, Long> defaults = new HashMap<>();
        if (factor > 1) {
            PER_GIB_OF_HEAP.forEach(key -> defaults.put(key, factor * reference.getBytes(key)));
        }
        return defaults;
    }
}
