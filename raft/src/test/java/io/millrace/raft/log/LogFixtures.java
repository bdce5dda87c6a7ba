package io.millrace.raft.log;

import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.StateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;

/** Entries, snapshots and settings for log tests. */
public final class LogFixtures {
    static final LogSettings SMALL = new LogSettings(2_000, 200, 1_024);

    private LogFixtures() {}

    /** Returns a budget that a single cache may use entirely. */
    public static CacheBudget cacheBudget(long bytes) {
        return new CacheBudget(new CacheBudget.Limits(bytes, bytes));
    }

    /**
     * Returns a record batch with only the header fields that the log reads, followed by a body generated from the
     * seed.
     */
    static byte[] batch(long baseOffset, int records, long maxTimestamp, int bodyBytes, long seed) {
        ByteBuffer bytes = ByteBuffer.allocate(61 + bodyBytes);
        bytes.putLong(0, baseOffset)
                .putInt(8, 49 + bodyBytes)
                .put(16, (byte) 2)
                .putInt(23, records - 1)
                .putLong(35, maxTimestamp);
        byte[] body = new byte[bodyBytes];
        new Random(seed).nextBytes(body);
        bytes.put(61, body);
        return bytes.array();
    }

    public static Entry data(long index, long term, long baseOffset, int records, int bodyBytes) {
        byte[] batch = batch(baseOffset, records, 1_000 * index, bodyBytes, index * 31 + term);
        return new Entry(index, term, EntryType.DATA, Payload.wrap(batch));
    }

    public static Entry noop(long index, long term) {
        return new Entry(index, term, EntryType.NOOP, Payload.EMPTY);
    }

    public static long nextOffset(Entry entry, long before) {
        return entry.type() == EntryType.DATA
                ? OffsetReader.recordBatches().nextOffset(entry.payload(), before)
                : before;
    }

    public static long nextOffsetAfter(List<Entry> log) {
        long offset = 0;
        for (Entry entry : log) {
            offset = nextOffset(entry, offset);
        }
        return offset;
    }

    /** Returns entries that follow {@code log}. Each data entry has one to three records. */
    public static List<Entry> entriesAfter(List<Entry> log, int count, long term, int bodyBytes) {
        long offset = nextOffsetAfter(log);
        List<Entry> entries = new ArrayList<>();
        long index = log.size() + 1L;
        for (int i = 0; i < count; i++, index++) {
            Entry entry = (index + term) % 7 == 0
                    ? noop(index, term)
                    : data(index, term, offset, (int) (1 + index % 3), bodyBytes);
            offset = nextOffset(entry, offset);
            entries.add(entry);
        }
        return entries;
    }

    static final Configuration BOOTSTRAP = Configuration.bootstrap(Membership.ofVoters(Set.of(new NodeId(1))));

    /** Deletes all segments that end before the given entry. */
    public static void truncatePrefix(SegmentedLog log, long firstKept) throws IOException {
        LogPosition position = log.prefixTruncationPoint(firstKept - 1);
        if (position.index() > log.start().index()) {
            log.truncatePrefix(SnapshotBuilder.build(log, position, BOOTSTRAP, new HashingStateMachine()));
        }
    }

    /** Returns the snapshot of a log that consists of these entries. */
    public static Snapshot snapshotOf(List<Entry> entries) {
        HashingStateMachine state = new HashingStateMachine();
        long nextOffset = 0;
        for (Entry entry : entries) {
            state.apply(entry);
            nextOffset = nextOffset(entry, nextOffset);
        }
        LogPosition last = entries.get(entries.size() - 1).position();
        return new Snapshot(last, nextOffset, BOOTSTRAP, state.snapshot());
    }

    /** A state machine that hashes every entry. */
    private static final class HashingStateMachine implements StateMachine {
        private long lastIndex;
        private long hash;

        @Override
        public void apply(Entry entry) {
            if (entry.index() != lastIndex + 1) {
                throw new IllegalStateException(entry + " after " + lastIndex);
            }
            lastIndex = entry.index();
            hash = (31 * hash + entry.term()) * 31 + entry.payload().hashCode();
        }

        @Override
        public Payload snapshot() {
            return Payload.wrap(
                    ByteBuffer.allocate(16).putLong(lastIndex).putLong(hash).array());
        }

        @Override
        public void restore(Payload snapshot) {
            ByteBuffer bytes = ByteBuffer.wrap(snapshot.toByteArray());
            lastIndex = bytes.getLong();
            hash = bytes.getLong();
        }
    }

    /** Opens a log with small segments and deterministic salts. */
    static SegmentedLog open(Storage storage) throws IOException {
        return open(storage, SMALL);
    }

    /** Opens a log whose first segment has five entries that are large enough for a {@link FileSlice}. */
    public static SegmentedLog withLargeEntries(Storage storage) throws IOException {
        SegmentedLog log = open(storage, new LogSettings(1 << 20, 30_000, 4_096));
        log.append(entriesAfter(List.of(), 5, 1, 150_000));
        log.sync();
        return log;
    }

    static SegmentedLog open(Storage storage, LogSettings settings) throws IOException {
        return SegmentedLog.open(storage, settings, OffsetReader.recordBatches(), new Random(42)::nextLong);
    }
}
