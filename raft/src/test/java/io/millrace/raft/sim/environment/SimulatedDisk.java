package io.millrace.raft.sim.environment;

import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * A member's disk across restarts. It runs the real log on faulty simulated storage, and keeps a model of what was
 * written and flushed. After each crash, it checks the recovered log against that model.
 */
public final class SimulatedDisk {
    /** A listener for entries that are removed from the disk or recovered incorrectly. */
    public interface Observer {
        void onTruncated(List<Entry> entries);

        void onViolation(String description);

        /** Returns all entries up to the given committed index. */
        List<Entry> committedUpTo(long index);

        /** Called when recovery finds fewer entries than were flushed. */
        void onFlushedEntriesLost(int flushed, int found);

        /** Called with entries that were acknowledged before the fsync and then lost in a power failure. */
        void onUnflushedEntriesLost(List<Entry> entries);
    }

    /** The active segment and its size. */
    private record End(long firstIndex, long sizeBytes) {}

    private final LogSettings settings;
    private final Random salts;
    private final Observer observer;
    private final SimulatedStorage storage = new SimulatedStorage();

    /** All entries passed to the log, from index 1. Includes writes in progress and entries replaced by a snapshot. */
    private final ArrayList<Entry> written = new ArrayList<>();
    /** The number of entries that must survive any crash. */
    private int flushed;
    /** The number of entries that were reported as durable without an fsync. */
    private int acknowledged;

    /** The entries covered by a snapshot whose installation may or may not have completed. */
    private @Nullable List<Entry> replacement;
    /** The highest index after which the log may start. */
    private long prefixTruncatedTo;

    private @Nullable SegmentedLog log;
    /**
     * The end of the log at the latest fsync. The next field holds the end at the fsync before, which the latest one
     * proves durable.
     */
    private @Nullable End lastFlushed;

    private @Nullable End provenDurable;

    public SimulatedDisk(LogSettings settings, SplittableRandom random, Observer observer) {
        this.settings = settings;
        this.salts = new Random(random.nextLong());
        this.observer = observer;
    }

    public SimulatedStorage storage() {
        return storage;
    }

    /** Returns the entries, from index 1, that are flushed or were reported as durable. */
    public List<Entry> synced() {
        return written.subList(0, syncedCount());
    }

    /** Returns the term of the last entry that may be on disk, or 0 if there is none. */
    public long lastTerm() {
        return Math.max(lastTermOf(written), lastTermOf(replacement == null ? List.of() : replacement));
    }

    private static long lastTermOf(List<Entry> entries) {
        return entries.isEmpty() ? 0 : entries.get(entries.size() - 1).term();
    }

    public int syncedCount() {
        return Math.max(flushed, acknowledged);
    }

    /** Opens the log and checks its contents. If opening fails, the model is unchanged. */
    public SegmentedLog open() throws IOException {
        SegmentedLog opened = storage.openLog(settings, OffsetReader.recordBatches(), salts::nextLong);
        List<Entry> replacing = replacement;
        replacement = null;
        int start = (int) opened.start().index();
        if (replacing != null && start == replacing.size()) {
            replaceBy(replacing);
        }
        List<Entry> found = new ArrayList<>(written.subList(0, Math.min(start, written.size())));
        found.addAll(opened.read(opened.firstIndex(), Long.MAX_VALUE, Integer.MAX_VALUE));
        if (start > prefixTruncatedTo) {
            observer.onViolation("starts after index " + start + ", but was truncated only up to " + prefixTruncatedTo);
        }
        if (found.size() < flushed) {
            observer.onFlushedEntriesLost(flushed, found.size());
        }
        if (found.size() > written.size() || !found.equals(written.subList(0, found.size()))) {
            observer.onViolation("recovered entries that were never written");
        }
        if (found.size() < acknowledged) {
            observer.onUnflushedEntriesLost(List.copyOf(written.subList(found.size(), acknowledged)));
        }
        written.clear();
        written.addAll(found);
        flushed = written.size();
        acknowledged = 0;
        log = opened;
        provenDurable = null;
        lastFlushed = endOf(opened);
        return opened;
    }

    private void replaceBy(List<Entry> entries) {
        written.clear();
        written.addAll(entries);
        flushed = written.size();
        acknowledged = 0;
        prefixTruncatedTo = flushed;
    }

    public SegmentedLog log() {
        SegmentedLog open = log;
        if (open == null) {
            throw new IllegalStateException("the log is not open");
        }
        return open;
    }

    public void truncateFrom(long index) throws IOException {
        int kept = (int) index - 1;
        if (kept < syncedCount()) {
            observer.onTruncated(List.copyOf(written.subList(kept, syncedCount())));
        }
        acknowledged = Math.min(acknowledged, kept);
        flushed = Math.min(flushed, kept); // until the truncation completes, a crash may or may not remove the rest
        log().truncateFrom(index);
        written.subList(Math.min(kept, written.size()), written.size()).clear();
        flushed = written.size();
        provenDurable = null;
        lastFlushed = endOf(log());
    }

    public void truncatePrefix(Snapshot snapshot) throws IOException {
        prefixTruncatedTo = Math.max(prefixTruncatedTo, snapshot.position().index());
        log().truncatePrefix(snapshot);
    }

    public LogPosition start() {
        return log().start();
    }

    /**
     * Replaces the log with a snapshot. Flushed entries that differ from those covered by the snapshot are reported as
     * truncated.
     */
    public void reset(Snapshot snapshot) throws IOException {
        List<Entry> replacing = observer.committedUpTo(snapshot.position().index());
        int same = 0;
        while (same < Math.min(syncedCount(), replacing.size())
                && written.get(same).equals(replacing.get(same))) {
            same++;
        }
        observer.onTruncated(List.copyOf(written.subList(same, syncedCount())));
        acknowledged = 0;
        flushed = Math.min(flushed, same); // until the reset completes, a crash may or may not remove the rest
        replacement = replacing;
        log().reset(snapshot);
        replacement = null;
        replaceBy(replacing);
        provenDurable = null;
        lastFlushed = endOf(log());
    }

    public void append(List<Entry> entries) throws IOException {
        written.addAll(entries);
        log().append(entries);
    }

    /** Reports all written entries as durable without an fsync. A power failure may lose them. */
    public void acknowledgeUnflushed() {
        acknowledged = written.size();
    }

    public void sync() throws IOException {
        log().sync();
        if (flushed < written.size()) {
            provenDurable = lastFlushed;
            lastFlushed = endOf(log());
        }
        flushed = written.size();
    }

    private static End endOf(SegmentedLog log) {
        List<SegmentSummary> segments = log.segments();
        SegmentSummary active = segments.get(segments.size() - 1);
        return new End(active.firstIndex(), active.sizeBytes());
    }

    /**
     * Flips a bit in data that is flushed and proven durable by a later flushed frame. Corruption of only the last
     * fsync looks like a torn write.
     *
     * @return whether such a bit exists
     */
    public boolean flipBit(SplittableRandom random) {
        List<String> names = storage.list().stream()
                .filter(name -> !name.endsWith(".intent"))
                .sorted()
                .toList();
        SegmentedLog open = log;
        if (names.isEmpty() || open == null) {
            return false;
        }
        String name = names.get(random.nextInt(names.size()));
        End end = provenDurable;
        long active = endOf(open).firstIndex();
        int limit = storage.contentOf(name).length;
        if (name.startsWith(String.format(Locale.ROOT, "%020d", active)) && name.endsWith(".log")) {
            limit = end != null && end.firstIndex() == active ? (int) end.sizeBytes() : 0;
        }
        if (limit == 0) {
            return false;
        }
        storage.flipBit(name, random.nextInt(limit), random.nextInt(8));
        return true;
    }

    /** Deletes everything. The log must not be open. */
    public void wipe() {
        storage.clearFaults();
        storage.limitTo(Long.MAX_VALUE);
        try {
            for (String name : storage.list()) {
                storage.delete(name);
            }
            storage.syncDirectory();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        written.clear();
        flushed = 0;
        acknowledged = 0;
        prefixTruncatedTo = 0;
        replacement = null;
    }

    /** Simulates a power failure. */
    public void crash(SplittableRandom random) {
        storage.crash(new Random(random.nextLong()));
        log = null;
    }

    /** Simulates a process crash that the operating system survives. */
    public void kill() {
        storage.kill();
        log = null;
    }
}
