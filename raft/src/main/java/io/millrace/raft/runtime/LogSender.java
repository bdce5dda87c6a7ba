package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import io.millrace.raft.core.RaftCore;
import io.millrace.raft.leader.ReplicationFlow;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.cache.CachedLog;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.snapshot.SnapshotChunk;
import io.millrace.raft.transport.SendWindow;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries and snapshots that followers lack from the leader's log and sends them. Sends to catching-up
 * members are throttled. Part of {@link RaftMember}, which feeds the returned inputs to the Raft core.
 *
 * <p>Each message needs space in the {@link SendWindow} of the follower's broker. A silent follower gets only
 * heartbeats and holds no space, so that a replica that has failed or is not open yet does not block other groups.
 */
final class LogSender {
    /** The continuation of an operation started by this class. */
    sealed interface Event extends RaftCommand.Internal {}

    private record EntriesRead(
            Output.Replicate request,
            List<Entry> entries,
            @Nullable Throwable failure) implements Event {}

    private record SnapshotRead(
            Output.SendSnapshot request,
            @Nullable SnapshotChunk chunk,
            @Nullable Throwable failure) implements Event {}

    /** A throttled send that may now be ready. */
    private record SendEntries(Output.Replicate request) implements Event {}

    private record SendSnapshotChunk(Output.SendSnapshot request) implements Event {}

    /** Time to check whether a follower still needs the open compacted log. */
    private enum CheckSnapshot implements Event {
        INSTANCE
    }

    private record WindowOpened(NodeId to) implements Event {}

    /** The flow control for one follower. */
    private static final class Follower {
        final SendWindow.Account account;

        /** The send that waits for the window. */
        @Nullable Event waiting;

        /** The last snapshot chunk that was sent, until it counts as lost. */
        Output.@Nullable SendSnapshot chunk;

        long chunkSentMillis;
        int lastMessageBytes;

        Follower(SendWindow.Account account) {
            this.account = account;
        }

        void onSent(int sizeBytes) {
            account.onSent(sizeBytes);
            lastMessageBytes = sizeBytes;
        }
    }

    /**
     * The election timeouts after which a snapshot chunk counts as lost. The core asks for it again after each
     * heartbeat, but a chunk that waits for a slow disk is far more likely than a lost one.
     */
    private static final int CHUNK_ELECTION_TIMEOUTS = 10;

    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

    private final ActorHost<RaftCommand> actor;
    private final RaftGroup group;
    private final RaftContext context;
    private final RaftCore core;
    private final CachedLog log;
    private final SnapshotSender snapshots;
    private final Consumer<Message> peers;
    private final CatchUpThrottle throttle;
    private final Map<NodeId, Follower> followers = new HashMap<>();

    LogSender(
            ActorHost<RaftCommand> actor,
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
        this.snapshots = snapshots;
        this.peers = peers;
        this.throttle = new CatchUpThrottle(context, actor, this::isCatchingUp);
    }

    /** Returns whether sends to this member count against the broker-wide reassignment throttle. */
    private boolean isCatchingUp(NodeId member) {
        return !group.id().isMetadata() && !core.membership().isVoter(member);
    }

    /** Returns acknowledged bytes to the windows, and releases the delayed sends of members that have caught up. */
    void afterStep() {
        throttle.releaseCaughtUp();
        followers.forEach(this::updateWindow);
    }

    private void updateWindow(NodeId member, Follower follower) {
        ReplicationFlow flow = core.flowTo(member);
        if (follower.chunk != null
                && (!flow.needsSnapshot()
                        || context.monotonicMillis().getAsLong() - follower.chunkSentMillis
                                > CHUNK_ELECTION_TIMEOUTS * context.raft().electionTimeoutMillisMin())) {
            follower.chunk = null;
        }
        follower.account.setInflight(flow.inflightBytes() + (follower.chunk == null ? 0 : follower.lastMessageBytes));
    }

    void stop() {
        followers.values().forEach(follower -> follower.account.close());
    }

    private Follower follower(NodeId member) {
        return followers.computeIfAbsent(member, to -> {
            // The metadata group must not wait behind records, so it has a window of its own, without a limit.
            SendWindow window = group.id().isMetadata()
                    ? new SendWindow()
                    : context.connections().sendWindow(to.value());
            ActorRef<RaftCommand> self = actor.self();
            return new Follower(window.newAccount(() -> self.tell(new WindowOpened(to))));
        });
    }

    /** Sends entries. Returns the result if they were sent from the cache; otherwise the result follows in an event. */
    Optional<Input> send(Output.Replicate request) {
        if (!isNeeded(request)) {
            return Optional.of(nothingSent(request));
        }
        boolean isRecent = log.isCached(request.firstIndex());
        return throttle.mustWait(request.to(), isRecent, new SendEntries(request))
                ? Optional.empty()
                : sendWithinWindow(request);
    }

    /** Sends a snapshot chunk. Returns the result if there is nothing to send; otherwise it follows in an event. */
    Optional<Input> send(Output.SendSnapshot request) {
        Follower follower = follower(request.to());
        if (request.equals(follower.chunk) || !core.flowTo(request.to()).needsSnapshot()) {
            return Optional.of(new Input.SnapshotSent(request.to(), request.term(), false));
        }
        follower.chunk = null;
        if (!throttle.mustWait(request.to(), false, new SendSnapshotChunk(request))) {
            sendWithinWindow(request);
        }
        return Optional.empty();
    }

    /** Returns false if the follower is silent, or has asked for other entries while the request was waiting. */
    private boolean isNeeded(Output.Replicate request) {
        return core.isLeaderIn(request.term()) && core.flowTo(request.to()).nextIndex() == request.firstIndex();
    }

    Optional<Input> on(Event event) {
        return switch (event) {
            case EntriesRead read -> Optional.of(onEntriesRead(read));
            case SnapshotRead read -> Optional.of(onSnapshotRead(read));
            case SendEntries(Output.Replicate request) ->
                mayProceed(request.to(), request.term(), event) ? sendWithinWindow(request) : Optional.empty();
            case SendSnapshotChunk(Output.SendSnapshot request) -> {
                if (mayProceed(request.to(), request.term(), event)) {
                    sendWithinWindow(request);
                }
                yield Optional.empty();
            }
            case WindowOpened opened -> onWindowOpened(follower(opened.to()));
            case CheckSnapshot _ -> {
                closeSnapshotIfUnused();
                yield Optional.empty();
            }
        };
    }

    /**
     * Returns whether a throttled send is due. One from an earlier term is dropped. If this member has been elected
     * again, it could otherwise replace a send of the new term that waits for the window, whose result the core still
     * expects.
     */
    private boolean mayProceed(NodeId to, long term, Event delayed) {
        if (!throttle.mayProceed(to, delayed)) {
            return false;
        }
        boolean isCurrent = core.isLeaderIn(term);
        if (!isCurrent) {
            throttle.onSent(to, 0);
        }
        return isCurrent;
    }

    /** The size of cached entries is known. A read from the disk starts only when it has space for a full message. */
    private Optional<Input> sendWithinWindow(Output.Replicate request) {
        Follower follower = follower(request.to());
        CompletableFuture<List<Entry>> cached = log.isCached(request.firstIndex()) ? read(request) : null;
        int sizeBytes = cached != null && hasSucceeded(cached)
                ? sizeOf(cached.join())
                : Math.max(request.maxBytes(), follower.lastMessageBytes);
        if (!follower.account.reserve(sizeBytes)) {
            follower.waiting = new SendEntries(request);
            return Optional.empty();
        }
        follower.waiting = null;
        return sendWhenRead(request, cached == null ? read(request) : cached);
    }

    private void sendWithinWindow(Output.SendSnapshot request) {
        Follower follower = follower(request.to());
        follower.waiting = null;
        if (follower.account.reserve(context.raft().appendBytesMax())) {
            readAndSend(request);
        } else {
            follower.waiting = new SendSnapshotChunk(request);
        }
    }

    private Optional<Input> onWindowOpened(Follower follower) {
        if (follower.account.isWaiting()) {
            return Optional.empty(); // The notice was for a send of an earlier term.
        }
        Event waiting = follower.waiting;
        follower.waiting = null;
        if (waiting instanceof SendEntries entries) {
            Output.Replicate request = entries.request();
            return isNeeded(request) ? sendWhenRead(request, read(request)) : Optional.of(send(request, List.of()));
        } else if (waiting instanceof SendSnapshotChunk chunk) {
            readAndSend(chunk.request());
        }
        return Optional.empty();
    }

    private CompletableFuture<List<Entry>> read(Output.Replicate request) {
        return log.read(request.firstIndex(), request.lastIndex(), request.maxBytes())
                .toCompletableFuture();
    }

    private static boolean hasSucceeded(CompletableFuture<?> read) {
        return read.isDone() && !read.isCompletedExceptionally();
    }

    private Optional<Input> sendWhenRead(Output.Replicate request, CompletableFuture<List<Entry>> entries) {
        if (hasSucceeded(entries)) {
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
            actor.startTimer(CheckSnapshot.INSTANCE, CHECK_INTERVAL);
        }
    }

    private Input onEntriesRead(EntriesRead read) {
        // The parent logs corruption once, whereas this read is repeated for as long as the follower needs the entries.
        if (read.failure() != null && LogCorruption.find(read.failure()).isEmpty()) {
            actor.log()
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
            context.metrics().replicated(sizeBytes);
        }
        Follower follower = follower(request.to());
        follower.onSent(sizeBytes);
        follower.chunk = sizeBytes > 0 ? request : null;
        follower.chunkSentMillis = context.monotonicMillis().getAsLong();
        throttle.onSent(request.to(), sizeBytes);
        reportCorruption(read.failure());
        closeSnapshotIfUnused();
        return new Input.SnapshotSent(request.to(), request.term(), shouldSend);
    }

    private void reportCorruption(@Nullable Throwable failure) {
        LogCorruption.find(failure).ifPresent(problem -> actor.self().tell(new RaftCommand.ReportCorruption(problem)));
    }

    private Input send(Output.Replicate request, List<Entry> entries) {
        if (entries.isEmpty() || !isNeeded(request)) {
            throttle.onSent(request.to(), 0);
            follower(request.to()).onSent(0);
            return nothingSent(request);
        }
        peers.accept(core.appendRequest(request, entries));
        int sizeBytes = sizeOf(entries);
        follower(request.to()).onSent(sizeBytes);
        context.metrics().replicated(sizeBytes);
        throttle.onSent(request.to(), sizeBytes);
        return new Input.Sent(
                request.to(),
                request.term(),
                request.firstIndex(),
                entries.get(entries.size() - 1).index(),
                sizeBytes);
    }

    private static Input nothingSent(Output.Replicate request) {
        return new Input.Sent(request.to(), request.term(), request.firstIndex(), request.firstIndex() - 1, 0);
    }

    private static int sizeOf(List<Entry> entries) {
        int sizeBytes = 0;
        for (Entry entry : entries) {
            sizeBytes += entry.payload().sizeBytes();
        }
        return sizeBytes;
    }
}
