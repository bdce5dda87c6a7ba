package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.BehaviorInterceptor;
import akka.actor.typed.TypedActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.raft.message.ReadOutcome;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/**
 * The commands that wait while a {@link RaftActor} reads or writes its journal, or opens its log. Confined to that
 * actor.
 *
 * <p>It keeps them from Akka's stash, which grows for as long as the disk hangs, and then overflows the stack when it
 * is replayed. A short wait loses nothing. Beyond {@link #LOSSLESS_MAX} commands, the queue stops growing:
 *
 * <pre>
 *  a message from a peer                     is dropped, because Raft repeats it
 *  a read                                    is rejected
 *  a proposal, or an event of the member     is kept, because its sender waits for the result
 *  any other command                         replaces an equal one
 * </pre>
 */
final class CommandBuffer extends BehaviorInterceptor<RaftCommand, RaftCommand> {
    static final int LOSSLESS_MAX = 256;

    private enum Next implements RaftCommand.Internal {
        INSTANCE
    }

    /** Handles commands in front of Akka Persistence, which most of them do not need. */
    interface Shortcut {
        /** Returns what the persistent behavior must still receive, if anything. */
        @Nullable RaftCommand handle(RaftCommand command);
    }

    private final Shortcut shortcut;
    private final ActorRef<RaftCommand> self;
    private final ActorRef<RaftEvent> parent;
    private final ArrayDeque<RaftCommand> waiting = new ArrayDeque<>(0);
    private final ArrayDeque<RaftCommand> deferred = new ArrayDeque<>(0);
    private boolean paused = true;
    private boolean nextScheduled;

    /** Creates a paused buffer, because the actor first replays its journal. */
    CommandBuffer(ActorRef<RaftCommand> self, ActorRef<RaftEvent> parent, Shortcut shortcut) {
        super(RaftCommand.class);
        this.self = self;
        this.parent = parent;
        this.shortcut = shortcut;
    }

    /** Holds back all commands until {@link #resume}. */
    void pause() {
        paused = true;
    }

    void resume() {
        paused = false;
        scheduleNext();
    }

    /** Keeps a command that has been delivered, for {@link #redeliverDeferred}. */
    void defer(RaftCommand command) {
        add(deferred, command);
    }

    /** Delivers the deferred commands again, before all later ones. */
    void redeliverDeferred() {
        while (!deferred.isEmpty()) {
            waiting.addFirst(deferred.removeLast());
        }
        scheduleNext();
    }

    @Override
    public Behavior<RaftCommand> aroundReceive(
            TypedActorContext<RaftCommand> context, RaftCommand command, ReceiveTarget<RaftCommand> target) {
        RaftCommand remaining = receive(command);
        return remaining == null ? Behaviors.same() : target.apply(context, remaining);
    }

    /** Takes a command from the mailbox. Returns what the persistent behavior must receive now, if anything. */
    @Nullable RaftCommand receive(RaftCommand command) {
        if (command == Next.INSTANCE) {
            nextScheduled = false;
        } else if (paused || !waiting.isEmpty()) {
            add(waiting, command);
        } else {
            return shortcut.handle(command);
        }
        if (paused || waiting.isEmpty()) {
            return null;
        }
        RaftCommand remaining = shortcut.handle(waiting.removeFirst());
        scheduleNext();
        return remaining;
    }

    private void scheduleNext() {
        if (!paused && !waiting.isEmpty() && !nextScheduled) {
            nextScheduled = true;
            self.tell(Next.INSTANCE);
        }
    }

    private void add(ArrayDeque<RaftCommand> queue, RaftCommand command) {
        if (queue.size() < LOSSLESS_MAX) {
            queue.add(command);
        } else if (command instanceof RaftMember.FromConnection message) {
            message.frame().release();
        } else if (command instanceof RaftCommand.ReadIndex read) {
            var overloaded = new ReadOutcome.Rejected(ReadOutcome.Reason.OVERLOADED);
            parent.tell(new RaftEvent.ReadIndexResult(read.readId(), overloaded));
        } else if (command instanceof RaftCommand.Propose || command instanceof RaftCommand.Internal) {
            queue.add(command);
        } else if (!(command instanceof RaftCommand.Deliver)) {
            queue.remove(command);
            queue.add(command);
        }
    }
}
