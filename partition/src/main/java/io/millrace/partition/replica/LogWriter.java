package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.PreRestart;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.log.SegmentedLog;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Snapshot;
import io.millrace.protocol.FlushPolicy;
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
 * The single writer of a replica's log. It runs on the blocking I/O dispatcher.
 *
 * <p>Group commit: entries wait for a flush message that queues behind any other pending writes, so that one append and
 * one fsync cover them all. If the {@link FlushPolicy} does not require an fsync, a flush of only records is
 * acknowledged immediately, and the fsync follows after the policy's interval, if it has one. Nothing is written after
 * the first failure.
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

    /** Deletes the entries that the snapshot covers. */
    record Trim(Snapshot snapshot) implements Command {}

    /** Starts a new segment, unless the active one is empty. */
    enum Roll implements Command {
        INSTANCE
    }

    /** Creates the log if none exists. */
    enum Begin implements Command {
        INSTANCE
    }

    /** Entry types that follow the flush policy. All others are always fsynced. */
    private static final Set<EntryType> LIKE_RECORDS = EnumSet.of(EntryType.DATA, EntryType.DIGEST, EntryType.TIME);

    private enum Flush implements Command {
        INSTANCE
    }

    /** The flush interval has elapsed for writes that are not fsynced yet. */
    enum ForceDue implements Command {
        INSTANCE
    }

    /** Time to write the flush marker, because no later entry has recorded that the last one was fsynced. */
    private enum MarkDue implements Command {
        INSTANCE
    }

    /** Changes the flush policy. Earlier writes are fsynced if the new policy requires it. */
    record SetPolicy(FlushPolicy policy) implements Command {}

    /** Closes and deletes the files, then stops. */
    enum Delete implements Command {
        INSTANCE
    }

    /** Closes and quarantines the files, then stops. */
    enum SetAside implements Command {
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
    record Opened(SegmentedLog log, boolean begun, Optional<Snapshot> start) implements Event {}

    /** No log exists. The writer waits for {@link Begin} or to be stopped. */
    record Absent(LostDisk.LogFound found) implements Event {}

    /**
     * The log is as durable as the policy requires up to this position. The epoch is that of the last {@link Write}.
     */
    record Durable(long epoch, LogPosition position) implements Event {}

    /** The response to {@link Trim}. The log now starts after this position. */
    record Trimmed(LogPosition start) implements Event {}

    /**
     * The writer has failed and writes nothing more.
     *
     * @param outOfSpace whether a full disk was the only cause
     */
    record Failed(String problem, boolean outOfSpace) implements Event {}

    /** The storage location of the log. All methods block. */
    interface Place {
        /** Opens the existing log, or reports that there is none. */
        Event open() throws IOException;

        Opened begin() throws IOException;

        /** Deletes the producer state snapshots, which do not describe the entries that follow a reset. */
        void forgetHistory() throws IOException;

        /** Quarantines the log, which must be closed. */
        void setAside() throws IOException;
    }

    /**
     * Delay before the flush marker is written, so that acknowledgements need not wait for it. Until then, only a
     * following entry records that the last one was fsynced.
     */
    private static final Duration MARK_DELAY = Duration.ofMillis(100);

    private final TimerScheduler<Command> timers;
    private final Place place;
    private FlushPolicy policy;
    private final ActorRef<Event> listener;
    private final LongConsumer forcedNanos;
    private @Nullable SegmentedLog log;
    /** Entries to append at the next flush, or before any other change to the log. */
    private final List<Entry> gathered = new ArrayList<>();

    private boolean flushScheduled;
    /** Whether an entry was written that must be flushed before it is reported. */
    private boolean mustForce;
    /**
     * Whether another fsync happened since the {@link MarkDue} timer started. The log is then busy, and a marker would
     * only be overwritten.
     */
    private boolean forcedAgain;

    private long epoch;

    /** @param fsyncNanos receives the duration of each fsync */
    static Behavior<Command> create(
            Place place, FlushPolicy policy, ActorRef<Event> listener, LongConsumer forcedNanos) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new LogWriter(context, timers, place, policy, listener, forcedNanos)));
    }

    private LogWriter(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            Place place,
            FlushPolicy policy,
            ActorRef<Event> listener,
            LongConsumer forcedNanos) {
        super(context);
        this.timers = timers;
        this.place = place;
        this.policy = policy;
        this.listener = listener;
        this.forcedNanos = forcedNanos;
        try {
            Event found = place.open();
            if (found instanceof Opened opened) {
                log = opened.log();
            }
            listener.tell(found);
        } catch (IOException | RuntimeException e) {
            fail("cannot open the log", e);
        }
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Begin.INSTANCE, this::onBegin)
                .onMessage(Write.class, this::onWrite)
                .onMessage(Reset.class, this::onReset)
                .onMessage(Trim.class, this::onTrim)
                .onMessageEquals(Roll.INSTANCE, () -> change(epoch, SegmentedLog::roll))
                .onMessage(SetPolicy.class, this::onSetPolicy)
                .onMessageEquals(Flush.INSTANCE, this::onFlush)
                .onMessageEquals(ForceDue.INSTANCE, this::onForceDue)
                .onMessageEquals(MarkDue.INSTANCE, this::onMarkDue)
                .onMessageEquals(Delete.INSTANCE, this::onDelete)
                .onMessageEquals(SetAside.INSTANCE, this::onSetAside)
                .onSignal(PostStop.class, signal -> onStop())
                .onSignal(PreRestart.class, signal -> onStop())
                .build();
    }

    private Behavior<Command> onBegin() {
        try {
            Opened begun = place.begin();
            log = begun.log();
            listener.tell(begun);
        } catch (IOException | RuntimeException e) {
            fail("cannot create the log", e);
        }
        return this;
    }

    private interface Change {
        void of(SegmentedLog log) throws IOException;
    }

    private Behavior<Command> onWrite(Write write) {
        // The truncation is durable when the call returns.
        write.truncateFrom().ifPresent(index -> change(write.epoch(), open -> open.truncateFrom(index)));
        if (log != null) {
            gathered.addAll(write.entries());
            epoch = write.epoch();
            scheduleFlush();
        }
        return this;
    }

    private Behavior<Command> onReset(Reset reset) {
        return change(reset.epoch(), open -> {
            place.forgetHistory();
            open.reset(reset.snapshot());
        });
    }

    private Behavior<Command> onTrim(Trim trim) {
        return change(epoch, open -> {
            open.trimPrefix(trim.snapshot());
            listener.tell(new Trimmed(open.start()));
        });
    }

    private Behavior<Command> change(long newEpoch, Change change) {
        appendGathered();
        attempt(change);
        if (log != null) {
            epoch = newEpoch;
            scheduleFlush();
        }
        return this;
    }

    private void appendGathered() {
        if (!gathered.isEmpty()) {
            attempt(open -> open.append(gathered));
            mustForce |= gathered.stream().anyMatch(entry -> !LIKE_RECORDS.contains(entry.type()));
            gathered.clear();
        }
    }

    private void attempt(Change change) {
        SegmentedLog open = log;
        if (open == null) {
            return; // the failure has already been reported
        }
        try {
            change.of(open);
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
        policy = change.policy();
        timers.cancel(ForceDue.INSTANCE);
        scheduleFlush();
        return this;
    }

    private Behavior<Command> onFlush() {
        flushScheduled = false;
        appendGathered();
        SegmentedLog open = log;
        if (open == null) {
            return this;
        }
        if (policy.when() == FlushPolicy.When.COMMIT || mustForce) {
            force(open).ifPresent(last -> listener.tell(new Durable(epoch, last)));
            return this;
        }
        listener.tell(new Durable(epoch, open.lastPosition()));
        if (policy.intervalMillis() > 0 && !timers.isTimerActive(ForceDue.INSTANCE)) {
            timers.startSingleTimer(ForceDue.INSTANCE, Duration.ofMillis(policy.intervalMillis()));
        }
        return this;
    }

    private Behavior<Command> onForceDue() {
        if (log != null) {
            force(log);
        }
        return this;
    }

    private Behavior<Command> onMarkDue() {
        if (forcedAgain) {
            awaitMark();
        } else {
            attempt(SegmentedLog::mark);
        }
        return this;
    }

    private void awaitMark() {
        forcedAgain = false;
        timers.startSingleTimer(MarkDue.INSTANCE, MARK_DELAY);
    }

    /** Fsyncs the log. Returns the last durable position, or empty on failure. */
    private Optional<LogPosition> force(SegmentedLog open) {
        try {
            long begin = System.nanoTime();
            LogPosition last = open.force();
            forcedNanos.accept(System.nanoTime() - begin);
            mustForce = false;
            timers.cancel(ForceDue.INSTANCE);
            if (timers.isTimerActive(MarkDue.INSTANCE)) {
                forcedAgain = true;
            } else {
                awaitMark();
            }
            return Optional.of(last);
        } catch (IOException | RuntimeException e) {
            fail("cannot fsync the log", e);
            return Optional.empty();
        }
    }

    private Behavior<Command> onDelete() {
        SegmentedLog open = log;
        log = null;
        if (open != null) {
            try {
                open.delete();
            } catch (IOException | RuntimeException e) {
                getContext().getLog().warn("Cannot delete the log's files yet", e);
            }
        }
        return Behaviors.stopped();
    }

    private Behavior<Command> onSetAside() {
        close();
        try {
            place.setAside();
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

    private void fail(String what, Exception cause) {
        getContext().getLog().debug("{}", what, cause); // the replica's owner logs the error once
        close();
        listener.tell(new Failed(what + ": " + cause.getMessage(), OutOfSpace.isIn(cause)));
    }

    private void close() {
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
