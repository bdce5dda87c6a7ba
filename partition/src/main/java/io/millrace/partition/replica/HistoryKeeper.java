package io.millrace.partition.replica;

import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.partition.log.LogClosedException;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.Snapshot;
import io.millrace.partition.state.DedupBounds;
import io.millrace.partition.state.ReplicaHistory;
import io.millrace.partition.state.WriteHistory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Manages a replica's {@link ReplicaHistory} and its disk I/O. It loads the latest producer state snapshot, replays the
 * log from there, and periodically writes a new snapshot. It belongs to one {@link PartitionActor}, which passes the
 * events sent by this class back to it and receives the callbacks.
 */
final class HistoryKeeper {
    private static final int READ_BYTES = 4 << 20;
    private static final int WINDOW_SHARE = 4;

    /** The completion of a disk operation. */
    sealed interface Event extends ReplicaMessage {}

    private record Loaded(int logs, HistorySnapshots.@Nullable Snapshot snapshot, @Nullable Throwable failure)
            implements Event {}

    private record Read(int logs, @Nullable HistoryInLog found, @Nullable Throwable failure) implements Event {}

    private record Saved(@Nullable Throwable failure) implements Event {}

    /** Callbacks to the replica. */
    interface Owner {
        /** Called when more of the producer state has been loaded, possibly all of it. */
        void advanced();

        /** Called for a prefix truncation decision that may not have been executed before the last restart. */
        void foundTrim(Entry trim);

        /** Called when replay hits a corrupted part of the log. */
        void damaged(String problem);

        /** Called when the replica cannot continue. */
        void failed(String problem);
    }

    private final ActorContext<ReplicaMessage> actor;
    private final ReplicaId id;
    private final Optional<DedupBounds> bounds;
    private final Disk disk;
    private final Executor blocking;
    /** The log bytes between snapshots, which roughly bounds the replay after a restart. */
    private final long snapshotBytes;

    private final Owner owner;

    /** This field and the next are null until the log is open. */
    private @Nullable ReplicaLog log;

    private @Nullable ReplicaHistory replicaHistory;

    /** Incremented whenever the log is replaced, so that results for an earlier log are ignored. */
    private int logs;

    private boolean beingRead;
    /**
     * Set when replay hit corruption. Appends are then ignored until the log is replaced, because they would only
     * accumulate.
     */
    private boolean awaitsOtherLog;

    private CompletableFuture<?> saving = CompletableFuture.completedFuture(null);
    private boolean beingSaved;
    private long bytesSinceSaved;

    /**
     * Creates the manager for one replica.
     *
     * @param bounds the limits of content deduplication, or empty if it is off
     * @param blocking the executor for disk I/O
     * @param snapshotBytes the log bytes between two snapshots
     */
    HistoryKeeper(
            ActorContext<ReplicaMessage> actor,
            ReplicaId id,
            Optional<DedupBounds> bounds,
            Disk disk,
            Executor blocking,
            long snapshotBytes,
            Owner owner) {
        this.actor = actor;
        this.id = id;
        this.bounds = bounds;
        this.disk = disk;
        this.blocking = blocking;
        this.snapshotBytes = snapshotBytes;
        this.owner = owner;
    }

    // Queries

    /** Returns whether the state reflects the whole log. */
    boolean isComplete() {
        return replicaHistory().isComplete();
    }

    /** Returns whether all committed entries have been replayed. */
    boolean hasAllCommitted() {
        return replicaHistory().hasAllCommitted();
    }

    /** @throws IllegalStateException if the state is not fully loaded */
    WriteHistory complete() {
        return replicaHistory().complete();
    }

    /** Discards proposed writes that did not reach the log and never will. */
    void abandonProposed() {
        replicaHistory().abandonProposed();
    }

    // Log events

    void started(RaftEvent.Started started) {
        log = started.log();
        beginAfter(started.lastIndex(), CompletableFuture.completedFuture(started.start()));
    }

    void installed(Snapshot snapshot) {
        logs++;
        long index = snapshot.position().index();
        replicaHistory = new ReplicaHistory(index);
        replicaHistory().restored(in(snapshot).history(), index);
        beingRead = false;
        awaitsOtherLog = false;
    }

    void appended(List<Entry> entries) {
        if (awaitsOtherLog) {
            return;
        }
        for (Entry entry : entries) {
            bytesSinceSaved += entry.payload().sizeBytes();
        }
        LoggedWrites.in(entries).forEach(replicaHistory()::appended);
    }

    void truncated(long fromIndex) {
        if (fromIndex <= replicaHistory().committedIndex()) {
            // These entries were committed, but a majority has since lost them (decision 013). Rebuild the state
            // without them.
            beginAfter(fromIndex - 1, log().startSnapshot());
        } else {
            replicaHistory().truncated(fromIndex);
        }
    }

    void committed(long index) {
        replicaHistory().committed(index);
        readOn();
        saveIfDue();
    }

    private void beginAfter(long lastIndex, CompletionStage<Optional<Snapshot>> logStart) {
        logs++;
        beingRead = false;
        awaitsOtherLog = false;
        replicaHistory = new ReplicaHistory(lastIndex);
        load(lastIndex, logStart);
    }

    // Disk I/O

    /** Handles an event that this class sent to the actor. */
    void on(Event event) {
        if (event instanceof Loaded loaded && loaded.logs() == logs) {
            onLoaded(loaded);
        } else if (event instanceof Read read && read.logs() == logs) {
            onRead(read);
        } else if (event instanceof Saved saved) {
            onSaved(saved);
        }
    }

    /** @param logStart the snapshot that precedes the first log entry; not retained, because it can be megabytes */
    private void load(long lastIndex, CompletionStage<Optional<Snapshot>> logStart) {
        int asked = logs;
        actor.pipeToSelf(
                saving.handle((done, failure) -> lastIndex)
                        .thenCombineAsync(
                                logStart, (last, start) -> snapshots().latest(atStart(start), last), blocking),
                (snapshot, failure) -> new Loaded(asked, snapshot, failure));
    }

    private void onLoaded(Loaded loaded) {
        HistorySnapshots.Snapshot snapshot = loaded.snapshot();
        if (LogClosedException.isIn(loaded.failure())) {
            return;
        } else if (snapshot == null) {
            owner.failed("cannot open the log's directory: " + loaded.failure());
        } else if (snapshot.index() > replicaHistory().lastFound()) {
            load(replicaHistory().lastFound(), log().startSnapshot()); // the log was truncated in the meantime
        } else {
            replicaHistory().restored(snapshot.history(), snapshot.index());
            readOn();
            owner.advanced();
        }
    }

    /** Reads the next range of committed entries that the state lacks. At most one read is in flight. */
    private void readOn() {
        Optional<ReplicaHistory.Range> range =
                beingRead ? Optional.empty() : replicaHistory().toRead();
        if (range.isPresent()) {
            beingRead = true;
            var entries = log().read(range.get().first(), range.get().last(), READ_BYTES);
            int asked = logs;
            actor.pipeToSelf(entries.thenApply(HistoryInLog::of), (found, failure) -> new Read(asked, found, failure));
        }
    }

    private void onRead(Read read) {
        HistoryInLog found = read.found();
        Optional<String> damaged = LogDamage.in(read.failure());
        if (damaged.isPresent()) {
            // Leave the read marked as in progress. The replica cannot serve, and must not retry, until its log is
            // replaced.
            awaitsOtherLog = true;
            owner.damaged(damaged.get());
            return;
        }
        beingRead = false;
        if (LogClosedException.isIn(read.failure())) {
            return;
        } else if (found == null) {
            owner.failed("cannot read the log: " + read.failure());
            return;
        }
        replicaHistory().read(found.writes(), found.lastIndex());
        found.trims().forEach(owner::foundTrim);
        bytesSinceSaved += found.sizeBytes();
        readOn();
        owner.advanced();
    }

    private void saveIfDue() {
        if (!beingSaved && replicaHistory().isComplete() && bytesSinceSaved >= bytesUntilSaved()) {
            beingSaved = true;
            bytesSinceSaved = 0;
            var snapshot = new HistorySnapshots.Snapshot(
                    replicaHistory().committedIndex(),
                    replicaHistory().complete().committedCopy());
            CompletableFuture<Void> written =
                    CompletableFuture.runAsync(() -> snapshots().write(snapshot), this::runInChild);
            saving = written;
            actor.pipeToSelf(written, (done, failure) -> new Saved(failure));
        }
    }

    /**
     * Runs a task in a child actor on the blocking I/O dispatcher. The replica cannot terminate before its children, so
     * no files appear after it has stopped.
     */
    private void runInChild(Runnable task) {
        actor.spawnAnonymous(
                Behaviors.setup(child -> {
                    task.run();
                    return Behaviors.stopped();
                }),
                DispatcherSelector.fromConfig(ReplicaContext.LOG_DISPATCHER));
    }

    /** Scales the interval with the deduplication window, so that snapshots stay a small share of all writes. */
    private long bytesUntilSaved() {
        return Math.max(
                snapshotBytes, WINDOW_SHARE * replicaHistory().complete().windowBytes());
    }

    private void onSaved(Saved saved) {
        beingSaved = false;
        if (saved.failure() != null) {
            actor.getLog().warn("{} cannot save a producer state snapshot; the next start will take longer", id, saved.failure());
        }
    }

    private HistorySnapshots.Snapshot atStart(Optional<Snapshot> logStart) {
        return logStart.map(this::in).orElseGet(() -> new HistorySnapshots.Snapshot(0, new WriteHistory(bounds)));
    }

    private HistorySnapshots.Snapshot in(Snapshot snapshot) {
        return new HistorySnapshots.Snapshot(
                snapshot.position().index(), PartitionStateMachine.historyIn(snapshot.state(), bounds));
    }

    /** Blocks on disk I/O. */
    private HistorySnapshots snapshots() {
        try {
            return new HistorySnapshots(disk.storageOf(id), bounds);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private ReplicaLog log() {
        return Optional.ofNullable(log).orElseThrow(() -> new IllegalStateException("the log is not open"));
    }

    private ReplicaHistory replicaHistory() {
        return Optional.ofNullable(replicaHistory).orElseThrow(() -> new IllegalStateException("the log is not open"));
    }
}
