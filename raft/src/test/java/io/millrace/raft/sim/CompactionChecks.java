package io.millrace.raft.sim;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.sim.model.Batches;
import io.millrace.raft.sim.model.Compaction;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;

/** The model of a compacted partition, which keeps every committed record, and the checks against it. */
final class CompactionChecks {
    private record CommittedBatch(long index, RecordBatch batch) {}

    private final World world;

    /** All committed records, by offset. */
    private final List<StoredRecord> records = new ArrayList<>();

    private final List<CommittedBatch> batches = new ArrayList<>();
    private long logStartOffset;

    CompactionChecks(World world) {
        this.world = world;
    }

    void committed(Entry entry) {
        for (RecordBatch batch : Batches.in(entry.payload())) {
            batches.add(new CommittedBatch(entry.index(), batch));
            batch.records().forEach(records::add);
        }
    }

    /** Returns the offset before which replicas may delete all records. */
    long logStartOffset() {
        return logStartOffset;
    }

    /** Moves the log start offset past a committed entry, in one third of the scenarios. Returns whether it did. */
    boolean deleteUpTo(long index, SplittableRandom random) {
        if (world.scenario.seed() % 3 != 0 || random.nextBoolean()) {
            return false;
        }
        batches.stream()
                .filter(committed -> committed.index() <= index)
                .forEach(committed -> logStartOffset =
                        Math.max(logStartOffset, committed.batch().nextOffset()));
        return true;
    }

    /**
     * Reads a replica as a consumer does, and compares the records and the resulting state with the model.
     *
     * @param stableIndex the index up to which the entries in the log's files are committed
     */
    void checkReplica(NodeId node, SegmentedLog log, long stableIndex) throws IOException {
        Map<Bytes, Long> state = new HashMap<>();
        long position = logStartOffset;
        world.checks.check(
                log.firstStoredOffset() <= position,
                Property.COMPACTION_PRESERVES_STATE,
                "%s has no records before offset %s, but the log starts at %s",
                node,
                log.firstStoredOffset(),
                position);
        try (CompactedLog file = log.compacted().open()) {
            while (file != null && position < file.summary().endOffset()) {
                long next = consume(node, file.read(position, Long.MAX_VALUE, 1 << 20), position, state);
                world.checks.check(next > position, Property.READ_INTEGRITY, "%s is stuck at offset %s", node, next);
                position = next;
            }
        }
        world.checks.check(
                log.logStartOffset() <= position,
                Property.COMPACTION_PRESERVES_STATE,
                "%s has a hole from offset %s to %s",
                node,
                position,
                log.logStartOffset());
        if (stableIndex >= log.firstIndex()) {
            for (Entry entry : log.read(log.firstIndex(), stableIndex, Integer.MAX_VALUE)) {
                position = entry.type() == EntryType.DATA ? consume(node, entry.payload(), position, state) : position;
            }
        }
        Map<Bytes, Long> expected = new HashMap<>();
        records.subList((int) logStartOffset, (int) position).forEach(record -> apply(record, expected));
        world.checks.check(
                state.equals(expected),
                Property.COMPACTION_PRESERVES_STATE,
                "at offset %s, the keys on %s have the offsets %s instead of %s",
                position,
                node,
                state,
                expected);
    }

    /** Applies the records from a position on, and returns the next position. */
    private long consume(NodeId node, Payload payload, long from, Map<Bytes, Long> state) {
        long position = from;
        for (RecordBatch batch : Batches.in(payload)) {
            world.checks.check(
                    batch.nextOffset() <= records.size(),
                    Property.READ_INTEGRITY,
                    "%s serves %s, which is not committed",
                    node,
                    batch);
            for (StoredRecord record : batch.records()) {
                world.checks.check(
                        record.equals(records.get((int) record.offset())),
                        Property.READ_INTEGRITY,
                        "%s serves %s, which differs from the committed record",
                        node,
                        record);
                if (record.offset() >= position) {
                    apply(record, state);
                }
            }
            position = Math.max(position, batch.nextOffset());
        }
        return position;
    }

    private static void apply(StoredRecord record, Map<Bytes, Long> state) {
        Bytes key = Objects.requireNonNull(record.key());
        if (record.value() == null) {
            state.remove(key);
        } else {
            state.put(key, record.offset());
        }
    }

    /** Checks that a snapshot recognizes the retry of each producer's last batch, even if it was removed. */
    void checkDuplicatesAreDetected(NodeId node, Snapshot snapshot) {
        Compaction compaction = world.behavior.compaction().orElseThrow();
        Map<Long, RecordBatch> latest = new HashMap<>();
        batches.stream()
                .filter(committed -> committed.index() <= snapshot.position().index())
                .forEach(committed -> latest.put(committed.batch().producerId(), committed.batch()));
        for (RecordBatch batch : latest.values()) {
            Optional<String> problem = compaction.problemWithRetry(snapshot, batch);
            world.checks.check(
                    problem.isEmpty(),
                    Property.SNAPSHOT_INTEGRITY,
                    "the snapshot of %s gives %s for a retry of %s",
                    node,
                    problem.orElse(""),
                    batch);
        }
    }
}
