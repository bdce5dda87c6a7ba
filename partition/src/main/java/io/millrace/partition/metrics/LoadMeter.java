package io.millrace.partition.metrics;

import io.millrace.partition.producer.Seal;
import io.millrace.raft.log.cache.ReplicaLog;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Counters for the traffic that a replica has served as leader since it started, and the parts of the replica that other
 * threads may read. Thread-safe. Only {@link #offsets} is never stale.
 */
public final class LoadMeter {
    /** The leader epoch of the committed batch at an offset. */
    private record EpochAt(long offset, int epoch) {}

    private volatile @Nullable EpochAt lastEpochLookup;
    private final AtomicLong bytesIn = new AtomicLong();
    private final AtomicLong bytesOut = new AtomicLong();
    private final AtomicLong requests = new AtomicLong();
    private final AtomicInteger laggingMembers = new AtomicInteger();
    private final AtomicInteger openTransactions = new AtomicInteger();
    private final AtomicLong stableOffsetLag = new AtomicLong();
    private final AtomicLong oldestTransactionOffset = new AtomicLong(-1);
    private final AtomicLong logStartOffset = new AtomicLong();
    private final PublishedOffsets offsets = new PublishedOffsets();
    private volatile @Nullable ReplicaLog log;
    private volatile long restoredEndOffset;
    private volatile Seal seal = Seal.NONE;
    private final AtomicLong uploadedEndOffset = new AtomicLong(-1);
    private final RemoteReadFailures remoteFailures = new RemoteReadFailures(System::nanoTime);

    /** The size of a passive replica's log. */
    private volatile long passiveBytes;

    private final Runnable onUsed;

    public LoadMeter() {
        this(() -> {});
    }

    /** @param onUsed runs on the caller's thread whenever records are appended or fetched */
    public LoadMeter(Runnable onUsed) {
        this.onUsed = onUsed;
    }

    public PublishedOffsets offsets() {
        return offsets;
    }

    /** Returns whether the published offsets are those of a passive replica, which has no open log. */
    public boolean isPassive() {
        return log == null;
    }

    public void setPassiveBytes(long sizeBytes) {
        passiveBytes = sizeBytes;
    }

    /** Returns the log, which is open once offsets have been published, unless the replica {@link #isPassive}. */
    public ReplicaLog log() {
        return Objects.requireNonNull(log);
    }

    public void produced(int bytes) {
        bytesIn.addAndGet(bytes);
        requests.incrementAndGet();
    }

    /** Records that the log has new entries, on a leader or on a follower. */
    public void appended() {
        onUsed.run();
    }

    public void fetched(int bytes) {
        if (bytes > 0) {
            onUsed.run();
        }
        bytesOut.addAndGet(bytes);
        requests.incrementAndGet();
    }

    public void setLog(ReplicaLog opened) {
        log = opened;
    }

    public void setLogStartOffset(long offset) {
        logStartOffset.lazySet(offset);
    }

    public void setLaggingMembers(int count) {
        laggingMembers.lazySet(count);
    }

    public void setTransactions(int open, long lastStableOffset, long highWatermark) {
        openTransactions.lazySet(open);
        stableOffsetLag.lazySet(highWatermark - lastStableOffset);
        oldestTransactionOffset.lazySet(open == 0 ? -1 : lastStableOffset);
    }

    /** Returns the bytes of accepted produce requests, including duplicates. */
    public long bytesIn() {
        return bytesIn.get();
    }

    /** Returns the bytes fetched by consumers. Replication traffic is not counted. */
    public long bytesOut() {
        return bytesOut.get();
    }

    public long logStartOffset() {
        return logStartOffset.get();
    }

    public long requests() {
        return requests.get();
    }

    public int openTransactions() {
        return openTransactions.get();
    }

    /** Returns the number of offsets from the last stable offset to the high watermark. */
    public long stableOffsetLag() {
        return stableOffsetLag.get();
    }

    /** Returns the first offset of the oldest open transaction, or -1 if there is none. */
    public long oldestTransactionOffset() {
        return oldestTransactionOffset.get();
    }

    /** Returns the size of the log. */
    public long sizeBytes() {
        ReplicaLog opened = log;
        return opened == null ? passiveBytes : opened.sizeBytes();
    }

    /** Returns the number of other members not known to have everything that was committed a second ago. */
    public int laggingMembers() {
        return laggingMembers.get();
    }

    public void setRemoteLog(long restoredEnd, long uploadedEnd) {
        restoredEndOffset = restoredEnd;
        uploadedEndOffset.accumulateAndGet(uploadedEnd, Math::max);
    }

    /** Returns the offset after the remote log, or -1 if there is none. */
    public long uploadedEndOffset() {
        return uploadedEndOffset.get();
    }

    /** Returns the offset below which records must be read from the remote log, or 0 if there is none. */
    public long localStartOffset() {
        ReplicaLog opened = log;
        return opened == null || uploadedEndOffset() < 0 ? 0 : Math.max(opened.firstStoredOffset(), restoredEndOffset);
    }

    /** Returns the epoch of the batch at an offset, if that was the latest one to be looked up. */
    public OptionalInt knownEpochAt(long offset) {
        EpochAt last = lastEpochLookup;
        return last != null && last.offset() == offset ? OptionalInt.of(last.epoch()) : OptionalInt.empty();
    }

    public void rememberEpochAt(long offset, int epoch) {
        lastEpochLookup = new EpochAt(offset, epoch);
    }

    public RemoteReadFailures remoteFailures() {
        return remoteFailures;
    }

    /** Returns the offset below which {@link #log} has only empty batches, in place of restored records. */
    public long restoredEndOffset() {
        return restoredEndOffset;
    }

    /** Returns the committed seal. */
    public Seal seal() {
        return seal;
    }

    public void setSeal(Seal committed) {
        seal = committed;
    }
}
