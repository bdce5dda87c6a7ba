package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.PreRestart;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.log.IncomingCompactedLog;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The writer of a replica's log. It runs on the blocking I/O dispatcher.
 *
 * <p>Group commit: entries wait for a flush message that queues behind any other pending writes, so that one append and
 * one fsync cover them all. If the {@link FlushPolicy} does not require an fsync, a flush of only records is
 * acknowledged immediately, and the fsync follows after the policy's interval, if it has one. Nothing is written after
 * the first failure.
 *
 * <p>Small appends on a busy broker bypass this actor; see {@link LogAppender}.
 */
final class LogWriter extends AbstractBehavior<LogWriter.Command> {
    sealed interface Command {}

    /**
     * Truncates the log from {@code truncateFrom}, then appends {@code entries}.
     *
     * @param epoch echoed in {@link Durable}
     */
    record Write(long epoch, OptionalLong truncateFrom, List<Entry> entries) implements Command {}

    /**
     * Discards the whole log and restarts it after the snapshot.
     *
     * @param epoch as in {@link Write}
     */
    record Reset(long epoch, Snapshot snapshot) implements Command {}

    /** Stores a chunk of the leader's compacted log. */
    record StoreChunk(SnapshotChunk chunk) implements Command {}

    /** Deletes the entries that the snapshot covers. */
    record TruncatePrefix(Snapshot snapshot) implements Command {}

    /** Starts a new segment, unless the active one is empty. */
    enum Roll implements Command {
        INSTANCE
    }

    /** Removes the log's {@link io.millrace.raft.log.table.LossMark}. */
    enum ClearLossMark implements Command {
        INSTANCE
    }

    /** Creates the log if none exists. */
    enum Create implements Command {
        INSTANCE
    }

    /** Entry types that follow the flush policy. All others are always fsynced, and so are transaction markers. */
    private static final Set<EntryType> POLICY_FLUSHED_TYPES =
            EnumSet.of(EntryType.DATA, EntryType.DIGEST, EntryType.TIME);

    /** Notices about the appends that have bypassed this actor. */
    enum Shared implements Command {
        /** Sent with the first one, and then at most once in {@link #SHARED_NOTICE_MILLIS}. */
        APPENDED,
        /** Enough of them have been collected for a write to the segment. */
        WRITE_DUE,
        /** The redo log has not made one durable. */
        FAILED,
        /** The timer that fires after the last one. */
        IDLE
    }

    static final long SHARED_NOTICE_MILLIS = 5_000;

    private enum Flush implements Command {
        INSTANCE
    }

    /** The flush interval has elapsed for writes that are not fsynced yet. */
    enum FsyncTimeout implements Command {
        INSTANCE
    }

    /** Time to write the flush marker, because no later entry has recorded that the last one was fsynced. */
    private enum MarkerTimeout implements Command {
        INSTANCE
    }

    /** Changes the flush policy. Earlier writes are fsynced if the new policy requires it. */
    record SetPolicy(FlushPolicy policy) implements Command {}

    /** Changes the size at which a new segment is started. */
    record SetSegmentBytes(long bytes) implements Command {}

    /** Closes and deletes the files, then stops. */
    enum Delete implements Command {
        INSTANCE
    }

    /** Closes and quarantines the files, then stops. */
    enum Quarantine implements Command {
        INSTANCE
    }

    /** Notifications from the writer to the {@link RaftActor}. */
    sealed interface Event {}

    /**
     * The log is open.
     *
     * @param created whether the log was newly created
     * @param start the snapshot that precedes the first entry; empty if the log was never truncated
     */
    record Opened(SegmentedLog log, boolean created, Optional<Snapshot> start) implements Event {}

    /** No log exists. The writer waits for {@link Create} or to be stopped. */
    record Absent(DataLossDetector.LogState found) implements Event {}

    /**
     * The log is as durable as the policy requires up to this position. The epoch is that of the last {@link Write}.
     */
    record Durable(long epoch, LogPosition position) implements Event {}

    /** The response to {@link StoreChunk}. */
    record ChunkStored(IncomingCompactedLog.Received received) implements Event {}

    /** The response to {@link TruncatePrefix}. The log now starts after this position. */
    record PrefixTruncated(LogPosition start) implements Event {}

    /**
     * The writer has failed and writes nothing more.
     *
     * @param ioError as in {@link RaftEvent.Failed}
     */
    record Failed(String problem, boolean ioError) implements Event {}

    /** The storage location of the log. All methods block. */
    interface LogLocation {
        /** Opens the existing log, or reports that there is none or that it is unusable. */
        Event open() throws IOException;

        Opened create() throws IOException;

        /** Deletes the producer state snapshots, which do not describe the entries that follow a reset. */
        void deleteProducerSnapshots() throws IOException;

        default void clearLossMark() throws IOException {}

        /** Closes the log and deletes its files. */
        default void delete(SegmentedLog log) throws IOException {
            log.delete();
        }

        /** Quarantines the log, which must be closed. */
        void quarantine() throws IOException;
    }

    /**
     * Delay before the flush marker is written, so that acknowledgements need not wait for it. Until then, only a
     * following entry records that the last one was fsynced.
     */
    private static final Duration MARKER_DELAY = Duration.ofMillis(500);

    private final TimerScheduler<Command> timers;
    private final LogLocation location;
    private FlushPolicy policy;
    private final ActorRef<Event> listener;
    private final LongConsumer fsyncNanos;
    private final IncomingCompactedLog incoming = new IncomingCompactedLog();
    private @Nullable SegmentedLog log;
    /** Entries to append at the next flush, or before any other change to the log. */
    private final List<Entry> pendingEntries = new ArrayList<>();

    private boolean flushScheduled;

    /** Whether an entry was written that must be flushed before it is reported. */
    private boolean mustFsync;
    /**
     * Whether another fsync happened since the {@link MarkerTimeout} timer started. The log is then busy, and a marker would
     * only be overwritten.
     */
    private boolean fsyncedSinceTimerStart;

    private long epoch;

    /** @param fsyncNanos receives the duration of each fsync */
    static Behavior<Command> create(
            LogLocation location, FlushPolicy policy, ActorRef<Event> listener, LongConsumer fsyncNanos) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new LogWriter(context, timers, location, policy, listener, fsyncNanos)));
    }

    private LogWriter(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            LogLocation location,
            FlushPolicy policy,
            ActorRef<Event> listener,
            LongConsumer fsyncNanos) {
        super(context);
        this.timers = timers;
        this.location = location;
        this.policy = policy;
        this.listener = listener;
        this.fsyncNanos = fsyncNanos;
        try {
            Event found = location.open();
            if (found instanceof Opened opened) {
                log = opened.log();
                applyPolicy(log);
            }
            listener.tell(found);
        } catch (IOException | RuntimeException e) {
            fail("cannot open the log", e);
        }
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Create.INSTANCE, this::onCreate)
                .onMessage(Write.class, this::onWrite)
                .onMessage(Shared.class, this::onShared)
                .onMessage(Reset.class, this::onReset)
                .onMessage(StoreChunk.class, this::onStoreChunk)
                .onMessage(TruncatePrefix.class, this::onTruncatePrefix)
                .onMessageEquals(Roll.INSTANCE, () -> change(epoch, SegmentedLog::roll))
                .onMessageEquals(ClearLossMark.INSTANCE, () -> change(epoch, open -> location.clearLossMark()))
                .onMessage(SetPolicy.class, this::onSetPolicy)
                .onMessage(SetSegmentBytes.class, size -> change(epoch, open -> open.setSegmentBytes(size.bytes())))
                .onMessageEquals(Flush.INSTANCE, this::onFlush)
                .onMessageEquals(FsyncTimeout.INSTANCE, this::onFsyncTimeout)
                .onMessageEquals(MarkerTimeout.INSTANCE, this::onMarkerTimeout)
                .onMessageEquals(Delete.INSTANCE, this::onDelete)
                .onMessageEquals(Quarantine.INSTANCE, this::onQuarantine)
                .onSignal(PostStop.class, signal -> onStop())
                .onSignal(PreRestart.class, signal -> onStop())
                .build();
    }

    private Behavior<Command> onCreate() {
        try {
            Opened created = location.create();
            log = created.log();
            applyPolicy(log);
            listener.tell(created);
        } catch (IOException | RuntimeException e) {
            fail("cannot create the log", e);
        }
        return this;
    }

    private interface Change {
        void applyTo(SegmentedLog log) throws IOException;
    }

    private Behavior<Command> onWrite(Write write) {
        discardIncoming(); // A follower that receives entries needs no snapshot.
        // The truncation is durable when the call returns.
        write.truncateFrom().ifPresent(index -> change(write.epoch(), open -> open.truncateFrom(index)));
        if (log != null) {
            pendingEntries.addAll(write.entries());
            epoch = write.epoch();
            scheduleFlush();
        }
        return this;
    }

    private Behavior<Command> onReset(Reset reset) {
        discardIncoming();
        return change(reset.epoch(), open -> {
            location.deleteProducerSnapshots();
            open.reset(reset.snapshot());
        });
    }

    private Behavior<Command> onStoreChunk(StoreChunk command) {
        attempt(open -> listener.tell(new ChunkStored(incoming.add(open.compacted(), command.chunk()))));
        return this;
    }

    private void discardIncoming() {
        try {
            incoming.discard();
        } catch (IOException e) {
            getContext().getLog().warn("Cannot delete a partly received compacted log", e);
        }
    }

    private Behavior<Command> onTruncatePrefix(TruncatePrefix command) {
        return change(epoch, open -> {
            open.truncatePrefix(command.snapshot());
            listener.tell(new PrefixTruncated(open.start()));
        });
    }

    private Behavior<Command> change(long newEpoch, Change change) {
        appendPending();
        attempt(change);
        if (log != null) {
            epoch = newEpoch;
            scheduleFlush();
        }
        return this;
    }

    private void appendPending() {
        if (!pendingEntries.isEmpty()) {
            attempt(open -> {
                open.append(pendingEntries);
                // If an abort marker were lost, the producer's next commit would include the aborted records.
                mustFsync |= pendingEntries.stream()
                        .anyMatch(entry -> !POLICY_FLUSHED_TYPES.contains(entry.type()) || open.hasMarker(entry));
            });
            pendingEntries.clear();
        }
    }

    private void attempt(Change change) {
        SegmentedLog open = log;
        if (open == null) {
            return; // the failure has already been reported
        }
        try {
            change.applyTo(open);
        } catch (IOException | RuntimeException e) {
            fail("cannot write to the log", e);
        }
    }

    private void scheduleFlush() {
        if (!flushScheduled) {
            flushScheduled = true;
            getContext().getSelf().tell(Flush.INSTANCE);
        }
    }

    private Behavior<Command> onSetPolicy(SetPolicy change) {
        mustFsync |= policy.when() == FlushPolicy.When.COMMIT; // for the shared appends in flight
        policy = change.policy();
        attempt(this::applyPolicy);
        timers.cancel(FsyncTimeout.INSTANCE);
        scheduleFlush();
        return this;
    }

    private Behavior<Command> onFlush() {
        flushScheduled = false;
        appendPending();
        SegmentedLog open = log;
        if (open == null) {
            return this;
        }
        if (policy.when() == FlushPolicy.When.COMMIT || mustFsync) {
            fsync(open).ifPresent(last -> listener.tell(new Durable(epoch, last)));
            return this;
        }
        listener.tell(new Durable(epoch, open.lastPosition()));
        if (policy.intervalMillis() > 0 && !timers.isTimerActive(FsyncTimeout.INSTANCE)) {
            timers.startSingleTimer(FsyncTimeout.INSTANCE, Duration.ofMillis(policy.intervalMillis()));
        }
        return this;
    }

    private Behavior<Command> onShared(Shared notice) {
        switch (notice) {
            case APPENDED -> timers.startSingleTimer(Shared.IDLE, Duration.ofMillis(2 * SHARED_NOTICE_MILLIS));
            case WRITE_DUE -> attempt(SegmentedLog::writeShared);
            case IDLE -> attempt(SegmentedLog::writeFlushMarker);
            case FAILED -> {
                mustFsync = true;
                scheduleFlush();
            }
        }
        return this;
    }

    /** A relaxed policy needs no fsync that could be shared. */
    private void applyPolicy(SegmentedLog open) throws IOException {
        open.setSharing(policy.when() == FlushPolicy.When.COMMIT);
    }

    private void onFlushed(SegmentedLog open, LogPosition last, long startNanos) {
        open.recentFsyncs().add(last.index(), startNanos, System.nanoTime() - startNanos);
        if (timers.isTimerActive(MarkerTimeout.INSTANCE)) {
            fsyncedSinceTimerStart = true;
        } else {
            scheduleMarker();
        }
    }

    private Behavior<Command> onFsyncTimeout() {
        if (log != null) {
            fsync(log);
        }
        return this;
    }

    private Behavior<Command> onMarkerTimeout() {
        if (fsyncedSinceTimerStart) {
            scheduleMarker();
        } else {
            attempt(SegmentedLog::writeFlushMarker);
        }
        return this;
    }

    private void scheduleMarker() {
        fsyncedSinceTimerStart = false;
        timers.startSingleTimer(MarkerTimeout.INSTANCE, MARKER_DELAY);
    }

    /** Fsyncs the log. Returns the last durable position, or empty on failure. */
    private Optional<LogPosition> fsync(SegmentedLog open) {
        try {
            long startNanos = System.nanoTime();
            LogPosition last = open.flush();
            fsyncNanos.accept(System.nanoTime() - startNanos);
            onFlushed(open, last, startNanos);
            mustFsync = false;
            timers.cancel(FsyncTimeout.INSTANCE);
            return Optional.of(last);
        } catch (IOException | RuntimeException e) {
            fail("cannot fsync the log", e);
            return Optional.empty();
        }
    }

    private Behavior<Command> onDelete() {
        discardIncoming();
        SegmentedLog open = log;
        log = null;
        if (open != null) {
            try {
                location.delete(open);
            } catch (IOException | RuntimeException e) {
                getContext().getLog().warn("Cannot delete the log's files yet", e);
            }
        }
        return Behaviors.stopped();
    }

    private Behavior<Command> onQuarantine() {
        close();
        try {
            location.quarantine();
        } catch (IOException | RuntimeException e) {
            fail("cannot quarantine the corrupted log", e);
            return this;
        }
        return Behaviors.stopped();
    }

    private Behavior<Command> onStop() {
        close();
        return this;
    }

    private void fail(String description, Exception cause) {
        getContext().getLog().debug("{}", description, cause); // the replica's owner logs the error once
        close();
        boolean ioError = cause instanceof IOException && !(cause instanceof LogCorruptedException);
        listener.tell(new Failed(description + ": " + cause.getMessage(), ioError));
    }

    private void close() {
        discardIncoming();
        SegmentedLog open = log;
        log = null;
        if (open != null) {
            try {
                open.close();
            } catch (IOException | RuntimeException e) {
                getContext().getLog().warn("Cannot close the log", e);
            }
        }
    }
}
