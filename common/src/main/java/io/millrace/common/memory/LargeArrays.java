package io.millrace.common.memory;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;

/**
 * The heap that a large array wastes. The G1 collector gives an array of half a region or more whole regions of its own.
 * With regions of 4 MiB, a record of 2.1 MB thus takes twice its size. The components that hold records count this too.
 */
public final class LargeArrays {
    /** Half of the smallest region. */
    private static final long SMALL_BYTES_MAX = 512 << 10;

    private LargeArrays() {}

    /** Loaded only for the first large array. */
    private static final class Region {
        /** 0 with other collectors. */
        static final long BYTES = find();

        private static long find() {
            try {
                var options = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
                return Boolean.parseBoolean(options.getVMOption("UseG1GC").getValue())
                        ? Long.parseLong(options.getVMOption("G1HeapRegionSize").getValue())
                        : 0;
            } catch (RuntimeException | LinkageError otherJvm) {
                return 0;
            }
        }
    }

    /** Returns the bytes that an array of this length takes beyond its length, in this process. */
    public static long wasteOf(long length) {
        return length < SMALL_BYTES_MAX ? 0 : wasteOf(length, Region.BYTES);
    }

    static long wasteOf(long length, long regionBytes) {
        return regionBytes == 0 || length < regionBytes / 2 ? 0 : Math.floorMod(-length, regionBytes);
    }
}
