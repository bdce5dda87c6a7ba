package io.millrace.raft.runtime;

import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.raft.core.RaftCore;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.cache.CachedLog;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries and snapshots that followers lack from the leader's log and sends them. Sends to catching-up
 * members are throttled. Part of {@link RaftMember}, which feeds the returned inputs to the Raft core.
 */
final class LogSender {
    /** The continuation of an operation started by this class. */
    sealed interface Event extends RaftCommand.Internal {}

    private record EntriesRead(Output.Replicate request, List<Entry> entries, @Nullable Throwable failure)
            implements Event {}

    private record SnapshotRead(Output.SendSnapshot request, @Nullable SnapshotChunk chunk, @Nullable Throwable failure)
            implements Event {}

    /** A throttled send that may now be ready. */
    private record SendEntries(Output.Replicate request) implements Event {}

    private record SendSnapshotChunk(Output.SendSnapshot request) implements Event {}

    /** Time to check whether a follower still needs the open compacted log. */
    private enum CheckSnapshot implements Event {
        INSTANCE
    }

    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

    private final ActorContext<RaftCommand> actor;
    private final TimerScheduler<RaftCommand> timers;
    private final RaftGroup group;
    private final RaftContext context;
    private final RaftCore core;
    private final CachedLog log;
    private final SnapshotSender snapshots;
    private final Consumer<Message> peers;
    private final CatchUpThrottle throttle;

    LogSender(
            ActorContext<RaftCommand> actor,
            TimerScheduler<RaftCommand> timers,
            RaftGroup group,
            RaftContext context,
            RaftCore core,
            CachedLog log,
            SnapshotSender snapshots,
            Consumer<Message> peers) {
        this.actor = actor;
        this.group = group;
        this.context = context;
        this.core = core;
        this.log = log;
        this.timers = timers;
        this.snapshots = snapshots;
        this.peers = peers;
        this.throttle = new CatchUpThrottle(context, timers, actor.getSelf(), this::isCatchingUp);
    }

    /** Returns whether sends to this member count against the broker-wide reassignment throttle. */
    private boolean isCatchingUp(NodeId member) {
        return !group.id().isMetadata() && !core.membership().isVoter(member);
    }

    /** Releases the delayed sends of members that have caught up. */
    void releaseCaughtUp() {
        throttle.releaseCaughtUp();
    }

    /** Sends entries. Returns the result if they were sent from the cache; otherwise the result follows in an event. */
    Optional<Input> send(Output.Replicate request) {
        boolean isRecent = log.isCached(request.firstIndex());
        return throttle.mustWait(request.to(), isRecent, new SendEntries(request))
                ? Optional.empty()
                : readAndSend(request);
    }

    void send(Output.SendSnapshot request) {
        if (!throttle.mustWait(request.to(), false, new SendSnapshotChunk(request))) {
            readAndSend(request);
        }
    }

    Optional<Input> on(Event event) {
        if (event instanceof EntriesRead read) {
            return Optional.of(onEntriesRead(read));
        } else if (event instanceof SnapshotRead read) {
            return Optional.of(onSnapshotRead(read));
        } else if (event instanceof SendEntries delayed
                && throttle.mayProceed(delayed.request().to(), delayed)) {
            return readAndSend(delayed.request());
        } else if (event instanceof SendSnapshotChunk delayed
                && throttle.mayProceed(delayed.request().to(), delayed)) {
            readAndSend(delayed.request());
        } else if (event instanceof CheckSnapshot) {
            closeSnapshotIfUnused();
        }
        return Optional.empty();
    }

    private Optional<Input> readAndSend(Output.Replicate request) {
        CompletableFuture<List<Entry>> entries = log.read(request.firstIndex(), request.lastIndex(), request.maxBytes())
                .toCompletableFuture();
        if (entries.isDone() && !entries.isCompletedExceptionally()) {
            return Optional.of(send(request, entries.join()));
        }
        actor.pipeToSelf(
                entries, (read, failure) -> new EntriesRead(request, read == null ? List.of() : read, failure));
        return Optional.empty();
    }

    private void readAndSend(Output.SendSnapshot request) {
        actor.pipeToSelf(
                snapshots.read(request, context.raft().appendBytesMax()),
                (snapshot, failure) -> new SnapshotRead(request, snapshot, failure));
    }

    private void closeSnapshotIfUnused() {
        if (snapshots.closeIfUnused(
                core.replicatedIndex(context.monotonicMillis().getAsLong()))) {
            timers.startSingleTimer(CheckSnapshot.INSTANCE, CHECK_INTERVAL);
        }
    }

    private Input onEntriesRead(EntriesRead read) {
        if (read.failure() != null) {
            actor.getLog()
                    .warn(
                            "{} cannot read entries for broker {}",
                            group.id(),
                            read.request().to(),
                            read.failure());
        }
        reportCorruption(read.failure());
        return send(read.request(), read.entries());
    }

    private Input onSnapshotRead(SnapshotRead read) {
        Output.SendSnapshot request = read.request();
        SnapshotChunk snapshot = read.chunk();
        boolean shouldSend = snapshot != null && core.isLeaderIn(request.term());
        int sizeBytes = 0;
        if (snapshot != null && shouldSend) {
            Message.InstallSnapshot message = core.installSnapshot(request, snapshot);
            sizeBytes = message.chunk().sizeBytes();
            peers.accept(message);
        }
        throttle.onSent(request.to(), sizeBytes);
        reportCorruption(read.failure());
        closeSnapshotIfUnused();
        return new Input.SnapshotSent(request.to(), request.term(), shouldSend);
    }

    private void reportCorruption(@Nullable Throwable failure) {
        LogCorruption.find(failure)
                .ifPresent(problem -> actor.getSelf().tell(new RaftCommand.ReportCorruption(problem)));
    }

    private Input send(Output.Replicate request, List<Entry> entries) {
        if (entries.isEmpty() || !core.isLeaderIn(request.term())) {
            throttle.onSent(request.to(), 0);
            return new Input.Sent(request.to(), request.term(), request.firstIndex(), request.firstIndex() - 1, 0);
        }
        peers.accept(core.appendRequest(request, entries));
        int sizeBytes = 0;
        for (Entry entry : entries) {
            sizeBytes += entry.payload().sizeBytes();
        }
        context.metrics().replicated(sizeBytes);
        throttle.onSent(request.to(), sizeBytes);
        return new Input.Sent(
                request.to(),
                request.term(),
                request.firstIndex(),
                entries.get(entries.size() - 1).index(),
                sizeBytes);
    }
}
