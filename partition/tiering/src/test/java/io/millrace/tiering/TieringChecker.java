package io.millrace.tiering;

import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.replay.PrefixTruncation;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The committed history of a simulated partition, and the invariants. It reads the bucket without faults. */
final class TieringChecker {
    /** The most that a batch adds to an object beyond its own size: an index entry and a byte of flags. */
    private static final int OVERHEAD_BYTES_MAX = Block.ENTRY_BYTES + 1;

    static final class Violation extends RuntimeException {
        private static final long serialVersionUID = 1;

        Violation(String message) {
            super(message);
        }
    }

    private final MemoryStore bucket;
    private final String directory;
    private final Retention retention;
    /** By last offset. */
    private final NavigableMap<Long, RecordBatch> batches = new TreeMap<>();

    private final Map<Long, List<Long>> openByProducer = new HashMap<>();
    private final Set<Long> aborted = new HashSet<>();
    private @Nullable ManifestPointer committed;
    private long startOffset;

    TieringChecker(MemoryStore store, String directory, Retention retention) {
        this.bucket = new MemoryStore(store.objects);
        this.directory = directory;
        this.retention = retention;
    }

    static void require(boolean holds, String violation, Object subject) {
        if (!holds) {
            throw new Violation(violation + ": " + subject);
        }
    }

    void onCommitted(Entry entry, long nowMillis) {
        if (entry.type() == EntryType.TRUNCATE_PREFIX) {
            startOffset = Math.max(
                    startOffset, PrefixTruncation.decode(entry.payload()).offset());
        } else if (entry.type() == EntryType.MANIFEST) {
            committed = ManifestPointer.fromBytes(entry.payload().toByteArray());
            checkRetention(committed.startOffset(), nowMillis);
            startOffset = Math.max(startOffset, committed.startOffset());
        }
        for (RecordBatch batch : SimulatedReplica.batchesOf(entry)) {
            batches.put(batch.lastOffset(), batch);
            List<Long> open = openByProducer.computeIfAbsent(batch.producerId(), id -> new ArrayList<>());
            if (batch.isControl()) {
                aborted.addAll(TransactionMarker.of(batch).commit() ? List.of() : open);
                open.clear();
            } else if (batch.isTransactional()) {
                open.add(batch.baseOffset());
            }
        }
    }

    private void checkRetention(long newStartOffset, long nowMillis) {
        long bytesLeft = 0;
        for (RecordBatch batch :
                batches.tailMap(startOffset, true).descendingMap().values()) {
            require(
                    batch.lastOffset() >= newStartOffset
                            || bytesLeft >= retention.maxBytes()
                            || nowMillis - batch.maxTimestampMillis() > retention.maxAgeMillis(),
                    "retention deleted too much",
                    batch);
            bytesLeft += batch.sizeInBytes() + OVERHEAD_BYTES_MAX;
        }
    }

    void check(List<SimulatedReplica> replicas, long nowMillis) {
        RemoteReader reader = new RemoteReader(bucket, 64 << 20);
        try {
            if (committed != null) {
                RemoteManifest current = reader.manifest(committed.key());
                RemoteManifest latest = reader.latestManifest(directory).orElseThrow();
                require(latest.endOffset() >= committed.endOffset(), "the latest manifest is behind", committed);
                checkRetention(latest.startOffset(), nowMillis);
                checkManifest(reader, current);
                if (!latest.equals(current)) {
                    checkManifest(reader, latest);
                }
            }
            for (SimulatedReplica replica : replicas) {
                checkReplica(replica);
            }
        } catch (IOException e) {
            throw new Violation("a retained record is unreadable: " + e.getMessage());
        }
    }

    /** A replica whose pointer is outdated refers remote reads to the leader, so only its range matters. */
    private void checkReplica(SimulatedReplica replica) throws IOException {
        ManifestPointer pointer = replica.state.manifest();
        long start = replica.state.logStartOffset();
        require(start <= startOffset, "a log start offset is not committed", start);
        require(
                pointer == null || (committed != null && pointer.generation().compareTo(committed.generation()) <= 0),
                "a pointer is not committed",
                directory);
        require(
                replica.localStartOffset() <= Math.max(start, pointer == null ? 0 : pointer.endOffset()),
                "a replica has a gap before its local log",
                replica.localStartOffset());
        long from = Math.max(start, replica.localStartOffset());
        checkRange(replica.reader(from, replica.lastStableOffset()), from, replica.lastStableOffset());
    }

    private void checkManifest(RemoteReader reader, RemoteManifest manifest) throws IOException {
        long from = manifest.startOffset();
        long to = manifest.endOffset();
        checkRange(offset -> reader.read(manifest, offset, 1_500), from, to);
        if (from < to) {
            long millis = batchAt((from + to) / 2).maxTimestampMillis();
            Optional<Long> expected = batches.tailMap(from).values().stream()
                    .filter(batch -> batch.maxTimestampMillis() >= millis)
                    .map(batch -> Math.max(from, batch.baseOffset()))
                    .findFirst();
            var found = reader.findTimestamp(manifest.objects(), millis, from, to);
            require(found.map(OffsetAndTimestamp::offset).equals(expected), "wrong timestamp lookup", found);
        }
    }

    private void checkRange(LocalBatches log, long from, long to) throws IOException {
        for (long offset = from; offset < to; ) {
            RemoteLog.Batches read = log.read(offset);
            require(!read.slice().isEmpty(), "empty read", offset);
            for (RecordBatch batch : read.slice().batches()) {
                require(batch.bytes().equals(batchAt(offset).bytes()), "wrong bytes", batch);
                require(
                        offset >= to || read.isAborted().test(batch) == aborted.contains(batch.baseOffset()),
                        "wrong aborted flag",
                        batch);
                offset = batch.nextOffset();
            }
        }
    }

    private RecordBatch batchAt(long offset) {
        return Objects.requireNonNull(batches.ceilingEntry(offset)).getValue();
    }

    /** Checks that the uploads and retention have caught up, and returns the keys that the partition needs. */
    Set<String> checkSettled(long lastStableOffset, long nowMillis) throws IOException {
        ManifestPointer pointer = Objects.requireNonNull(committed);
        require(
                pointer.startOffset() == startOffset && pointer.endOffset() == lastStableOffset,
                "the uploads have stalled",
                pointer);
        require(
                pointer.sizeBytes() == 0
                        || !retention.allowsDeleting(
                                pointer.firstObjectMillis(),
                                pointer.sizeBytes() - pointer.firstObjectBytes(),
                                nowMillis),
                "retention has stalled",
                pointer);
        RemoteReader reader = new RemoteReader(bucket, 64 << 20);
        Set<String> keys = new HashSet<>(Set.of(pointer.key()));
        for (long offset = startOffset; offset < lastStableOffset; offset++) {
            reader.pathTo(reader.manifest(pointer.key()), offset).forEach(ref -> keys.add(ref.key()));
        }
        return keys;
    }
}
