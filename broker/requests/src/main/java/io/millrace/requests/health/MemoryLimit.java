package io.millrace.requests.health;

import com.sun.management.OperatingSystemMXBean;
import io.millrace.common.memory.HeapBudget;
import io.millrace.protocol.ByteSize;
import java.lang.management.ManagementFactory;
import java.util.Optional;

/**
 * The maximum heap size and the memory that is available to the process.
 *
 * @param totalBytes the container's memory limit, or else the machine's memory; 0 if it is unknown
 */
public record MemoryLimit(long heapBytes, long totalBytes) {
    /** The minimum off-heap memory of a broker with few partitions: code, threads and network buffers. */
    private static final long OFF_HEAP_BYTES = 300L << 20;

    public static MemoryLimit ofProcess() {
        return new MemoryLimit(
                HeapBudget.heapBytes(),
                ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
                        ? system.getTotalMemorySize()
                        : 0);
    }

    /** Returns a warning if the broker does not fit. The kernel would kill it under load, without any log message. */
    public Optional<String> warningAtStart() {
        return totalBytes <= 0 || heapBytes + OFF_HEAP_BYTES <= totalBytes
                ? Optional.empty()
                : Optional.of("The broker may be killed for lack of memory: it needs " + ByteSize.format(heapBytes)
                        + " of heap and at least " + ByteSize.format(OFF_HEAP_BYTES) + " more, but the limit is "
                        + ByteSize.format(totalBytes) + ". Raise the limit or lower -Xmx in MILLRACE_BROKER_JAVA_OPTS");
    }
}
