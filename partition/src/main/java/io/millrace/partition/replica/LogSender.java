package io.millrace.partition.replica;

import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.Input;
import io.millrace.partition.raft.Message;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.Output;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.raft.RaftCore;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries and snapshots that followers lack from the leader's log and sends them. Sends to catching-up
 * members are throttled. Part of {@link RaftMember}, which feeds the returned inputs to the Raft core.
 */
final class LogSender {
    /** The continuation of an operation started by this class. */
    sealed interface Event extends RaftCommand.Internal {}

    private record EntriesRead(Output.Replicate asked, List<Entry> entries, @Nullable Throwable failure)
            implements Event {}

    private record SnapshotRead(Output.SendSnapshot asked, @Nullable Payload snapshot, @Nullable Throwable failure)
            implements Event {}

    /** A throttled send that may now be ready. */
    private record SendEntries(Output.Replicate asked) implements Event {}

    private record SendPiece(Output.SendSnapshot asked) implements Event {}

    private final ActorContext<RaftCommand> actor;
    private final RaftGroup group;
    private final ReplicaContext context;
    private final RaftCore core;
    private final CachedLog log;
    private final Peers peers;
    private final CatchUpThrottle throttle;

    LogSender(
            ActorContext<RaftCommand> actor,
            TimerScheduler<RaftCommand> timers,
            RaftGroup group,
            ReplicaContext context,
            RaftCore core,
            CachedLog log,
            Peers peers) {
        this.actor = actor;
        this.group = group;
        this.context = context;
        this.core = core;
        this.log = log;
        this.peers = peers;
        this.throttle = new CatchUpThrottle(context, timers, actor.getSelf(), this::catchesUp);
    }

    /** Returns whether sends to this member count against the broker-wide reassignment throttle. */
    private boolean catchesUp(NodeId member) {
        return !group.id().isOfMetadata() && !core.membership().isVoter(member);
    }

    /** Releases the delayed sends of members that have caught up. */
    void letGo() {
        throttle.letGo();
    }

    /** Sends entries. Returns the result if they were sent from the cache; otherwise the result follows in an event. */
    Optional<Input> send(Output.Replicate asked) {
        boolean isRecent = log.hasInMemory(asked.firstIndex());
        return throttle.mustWait(asked.to(), isRecent, new SendEntries(asked)) ? Optional.empty() : readAndSend(asked);
    }

    void send(Output.SendSnapshot asked) {
        if (!throttle.mustWait(asked.to(), false, new SendPiece(asked))) {
            readAndSend(asked);
        }
    }

    Optional<Input> on(Event event) {
        if (event instanceof EntriesRead read) {
            return Optional.of(onEntriesRead(read));
        } else if (event instanceof SnapshotRead read) {
            return Optional.of(onSnapshotRead(read));
        } else if (event instanceof SendEntries due
                && throttle.isDue(due.asked().to(), due)) {
            return readAndSend(due.asked());
        } else if (event instanceof SendPiece due && throttle.isDue(due.asked().to(), due)) {
            readAndSend(due.asked());
        }
        return Optional.empty();
    }

    private Optional<Input> readAndSend(Output.Replicate asked) {
        CompletableFuture<List<Entry>> entries = log.read(asked.firstIndex(), asked.lastIndex(), asked.maxBytes())
                .toCompletableFuture();
        if (entries.isDone() && !entries.isCompletedExceptionally()) {
            return Optional.of(send(asked, entries.join()));
        }
        actor.pipeToSelf(entries, (read, failure) -> new EntriesRead(asked, read == null ? List.of() : read, failure));
        return Optional.empty();
    }

    private void readAndSend(Output.SendSnapshot asked) {
        actor.pipeToSelf(
                log.encodedSnapshot(asked.position()),
                (snapshot, failure) -> new SnapshotRead(asked, snapshot, failure));
    }

    private Input onEntriesRead(EntriesRead read) {
        if (read.failure() != null) {
            actor.getLog()
                    .warn(
                            "{} cannot read entries for broker {}",
                            group.id(),
                            read.asked().to(),
                            read.failure());
        }
        noteDamage(read.failure());
        return send(read.asked(), read.entries());
    }

    private Input onSnapshotRead(SnapshotRead read) {
        Output.SendSnapshot asked = read.asked();
        Payload snapshot = read.snapshot();
        boolean sends = snapshot != null && core.isLeaderIn(asked.term());
        int sizeBytes = 0;
        if (snapshot != null && sends) {
            Message.InstallSnapshot message = core.installSnapshot(asked, snapshot);
            sizeBytes = message.piece().sizeBytes();
            peers.send(message);
        }
        throttle.sent(asked.to(), sizeBytes);
        noteDamage(read.failure());
        return new Input.SnapshotSent(asked.to(), asked.term(), sends);
    }

    private void noteDamage(@Nullable Throwable failure) {
        LogDamage.in(failure).ifPresent(problem -> actor.getSelf().tell(new RaftCommand.Damaged(problem)));
    }

    private Input send(Output.Replicate asked, List<Entry> entries) {
        if (entries.isEmpty() || !core.isLeaderIn(asked.term())) {
            throttle.sent(asked.to(), 0);
            return new Input.Sent(asked.to(), asked.term(), asked.firstIndex(), asked.firstIndex() - 1, 0);
        }
        peers.send(core.appendRequest(asked, entries));
        int sizeBytes = 0;
        for (Entry entry : entries) {
            sizeBytes += entry.payload().sizeBytes();
        }
        context.metrics().replicated(sizeBytes);
        throttle.sent(asked.to(), sizeBytes);
        return new Input.Sent(
                asked.to(),
                asked.term(),
                asked.firstIndex(),
                entries.get(entries.size() - 1).index(),
                sizeBytes);
    }
}
