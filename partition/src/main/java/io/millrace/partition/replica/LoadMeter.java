package io.millrace.partition.replica;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Counters for the traffic that a replica has served as leader since it started. Only the replica's actor writes them,
 * at the cost of a plain field write. Any thread may read them and may see slightly stale values.
 */
public final class LoadMeter {
    private final AtomicLong bytesIn = new AtomicLong();
    private final AtomicLong bytesOut = new AtomicLong();
    private final AtomicLong requests = new AtomicLong();
    private final AtomicInteger behind = new AtomicInteger();
    private volatile @Nullable ReplicaLog log;

    void produced(int bytes) {
        add(bytesIn, bytes);
        add(requests, 1);
    }

    void fetched(int bytes) {
        add(bytesOut, bytes);
        add(requests, 1);
    }

    void of(ReplicaLog opened) {
        log = opened;
    }

    void membersBehind(int count) {
        behind.lazySet(count);
    }

    private static void add(AtomicLong counter, long more) {
        counter.lazySet(counter.getPlain() + more);
    }

    /** Returns the bytes of accepted produce requests, including duplicates. */
    public long bytesIn() {
        return bytesIn.get();
    }

    /** Returns the bytes fetched by consumers. Replication traffic is not counted. */
    public long bytesOut() {
        return bytesOut.get();
    }

    public long requests() {
        return requests.get();
    }

    /** Returns the size of the log. */
    public long sizeBytes() {
        ReplicaLog opened = log;
        return opened == null ? 0 : opened.sizeBytes();
    }

    /** Returns the number of other members not known to have everything that was committed a second ago. */
    public int behind() {
        return behind.get();
    }
}
