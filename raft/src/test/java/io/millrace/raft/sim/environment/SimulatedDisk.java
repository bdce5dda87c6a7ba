package io.millrace.raft.sim.environment;

import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.redo.MachineDisk;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.model.Entry;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * A member's part of a {@link MachineDisk}, across restarts. It keeps a model of what the production log was given and
 * what that log considers durable. After each crash, it checks the recovered log against that model.
 */
public final class SimulatedDisk {
    /** A listener for entries that are removed from the disk or recovered incorrectly. */
    public interface Observer {
        void onTruncated(List<Entry> entries);

        /** Called before a snapshot replaces a prefix of the log. */
        void onSnapshotTaken(Snapshot snapshot);

        void onViolation(String description);

        /** Returns all entries up to the given committed index. */
        List<Entry> committedUpTo(long index);

        /** Called when recovery finds fewer entries than were flushed, or suspects that it has. */
        void onFlushedEntriesLost(String description);

        /** Called with entries that were acknowledged before the fsync and then lost in a power failure. */
        void onUnflushedEntriesLost(List<Entry> entries);
    }

    private final LogSettings settings;
    private final MachineDisk machine;
    private final String name;
    private final Observer observer;
    private final SimulatedStorage storage;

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

    /** The number of entries that the truncation in progress keeps, or -1 if there is none. */
    private int truncatingTo = -1;

    private @Nullable SegmentedLog log;
    private Optional<Snapshot> startSnapshot = Optional.empty();

    /** @param name the name of the log's directory */
    public SimulatedDisk(MachineDisk machine, String name, LogSettings settings, Observer observer) {
        this.machine = machine;
        this.name = name;
        this.storage = machine.directoryOf(name);
        this.settings = settings;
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
    public void open() throws IOException {
        SegmentedLog opened = machine.openLog(name, settings);
        startSnapshot = opened.startSnapshot();
        truncatingTo = -1;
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
            observer.onFlushedEntriesLost("flushed " + flushed + " entries but recovered " + found.size());
        } else if (LossMark.read(storage) != LossMark.NONE) {
            observer.onFlushedEntriesLost("suspects a loss, but has all flushed entries");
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

    /** Returns the snapshot at which the log started when it was opened. */
    public Optional<Snapshot> startSnapshot() {
        return startSnapshot;
    }

    public long fsyncMicros() {
        return machine.fsyncMicros();
    }

    public void beforeTruncation(long index) {
        int kept = (int) index - 1;
        if (kept < syncedCount()) {
            observer.onTruncated(List.copyOf(written.subList(kept, syncedCount())));
        }
        acknowledged = Math.min(acknowledged, kept);
        flushed = Math.min(flushed, kept); // until the truncation completes, a crash may or may not remove the rest
        truncatingTo = kept;
    }

    public void beforePrefixTruncation(Snapshot snapshot) {
        observer.onSnapshotTaken(snapshot);
        prefixTruncatedTo = Math.max(prefixTruncatedTo, snapshot.position().index());
    }

    /** Reports the flushed entries that differ from those that the snapshot covers as truncated. */
    public void beforeReset(Snapshot snapshot) {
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
    }

    /** Records that the writer has completed a command, including any truncation or reset, and taken these entries. */
    public void afterWrite(List<Entry> entries) {
        if (replacement != null) {
            replaceBy(replacement);
        } else if (truncatingTo >= 0) {
            written.subList(Math.min(truncatingTo, written.size()), written.size())
                    .clear();
        }
        replacement = null;
        truncatingTo = -1;
        noteDurableIndex();
        written.addAll(entries);
        machine.onLogWritten();
    }

    /**
     * Records the entries that have bypassed the writer, through the redo log.
     *
     * @param entries the log as the member sees it, from index 1
     */
    public void noteSharedAppends(List<Entry> entries) {
        int lastIndex = (int) log().lastPosition().index();
        if (lastIndex > written.size()) {
            written.addAll(entries.subList(written.size(), lastIndex));
        }
    }

    /** Records that the entries that the log now considers durable must survive any crash. */
    public void noteDurableIndex() {
        flushed = (int) Math.min(log().durableIndex(), written.size());
    }

    /** Records a report of the writer. With a relaxed flush policy, a power failure may still lose the entries. */
    public void onReported(long index) {
        if (!settings.flush().equals(FlushPolicy.COMMIT)) {
            acknowledged = (int) index;
        }
    }

    /** Flips a bit in one of the log's files, but not in preallocated space. Returns whether there was such a bit. */
    public boolean flipBit(SplittableRandom random) {
        List<String> names = storage.list().stream()
                .filter(file -> !file.endsWith(".intent"))
                .sorted()
                .toList();
        SegmentedLog open = log;
        if (names.isEmpty() || open == null) {
            return false;
        }
        String file = names.get(random.nextInt(names.size()));
        List<SegmentSummary> segments = open.segments();
        SegmentSummary active = segments.get(segments.size() - 1);
        int limit = storage.contentOf(file).length;
        if (file.equals(SegmentHeader.fileName(active.firstIndex()))) {
            limit = (int) Math.min(limit, active.sizeBytes());
        }
        if (limit == 0) {
            return false;
        }
        storage.flipBit(file, random.nextInt(limit), random.nextInt(8));
        return true;
    }

    /** Deletes everything. The log must not be open. */
    public void wipe() {
        storage.wipe();
        written.clear();
        flushed = 0;
        acknowledged = 0;
        prefixTruncatedTo = 0;
        replacement = null;
    }

    /** Records that the member no longer uses the log. */
    public void onStopped() {
        log = null;
    }
}
