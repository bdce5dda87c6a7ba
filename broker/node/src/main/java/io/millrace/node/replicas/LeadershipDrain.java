package io.millrace.node.replicas;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * An actor that transfers all of a broker's leaderships before the broker stops or is drained. A transfer takes
 * milliseconds, whereas an election after the loss of a leader takes seconds.
 *
 * <p>The number of concurrent transfers and the total time are limited. Groups that are not transferred in time hold a
 * normal election.
 */
final class LeadershipDrain extends AbstractBehavior<LeadershipDrain.Command> {
    static final int PARALLELISM = 64;

    sealed interface Command {}

    private record Replied(PartitionReply reply) implements Command {}

    private enum TimedOut implements Command {
        INSTANCE
    }

    /**
     * The outcome of a drain.
     *
     * @param transferred the number of groups that another broker now leads, or is about to lead
     * @param retained the number of groups that no other replica could take over in time
     */
    record Result(int transferred, int retained) {}

    private final Supplier<? extends Collection<ReplicaId>> led;
    private final PeerRouter replicas;
    private final CompletableFuture<Result> done;
    private final ActorRef<PartitionReply> replies;

    private final Set<ReplicaId> attempted = new HashSet<>();
    private final Deque<ReplicaId> waiting = new ArrayDeque<>();
    private int pending;
    private int transferred;
    private int retained;

    /**
     * Creates the behavior.
     *
     * @param led supplies the local replicas that are currently known to be leaders
     * @param timeout the maximum duration of the drain
     * @param done completed when the drain ends; never fails
     */
    static Behavior<Command> create(
            Supplier<? extends Collection<ReplicaId>> led,
            PeerRouter replicas,
            Duration timeout,
            CompletableFuture<Result> done) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            LeadershipDrain drain = new LeadershipDrain(context, timers, led, replicas, timeout, done);
            return drain.next();
        }));
    }

    private LeadershipDrain(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            Supplier<? extends Collection<ReplicaId>> led,
            PeerRouter replicas,
            Duration timeout,
            CompletableFuture<Result> done) {
        super(context);
        this.led = led;
        this.replicas = replicas;
        this.done = done;
        this.replies = context.messageAdapter(PartitionReply.class, Replied::new);
        timers.startSingleTimer(TimedOut.INSTANCE, timeout);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Replied.class, replied -> onReplied(replied.reply()))
                .onMessageEquals(TimedOut.INSTANCE, this::finish)
                .build();
    }

    private Behavior<Command> next() {
        if (waiting.isEmpty() && pending == 0) {
            enqueueLeaders();
        }
        while (pending < PARALLELISM && !waiting.isEmpty()) {
            ReplicaId replica = waiting.removeFirst();
            if (replicas.send(
                    replica, new PartitionCommand.TransferLeadership(attempted.size(), OptionalInt.empty(), replies))) {
                pending++;
            }
        }
        return pending == 0 ? finish() : this;
    }

    /**
     * Queues the current leaders. Runs again whenever the queue is done, because a replica may have become leader in
     * the meantime. Each replica is tried only once.
     */
    private void enqueueLeaders() {
        for (ReplicaId replica : led.get()) {
            if (attempted.add(replica)) {
                waiting.add(replica);
            }
        }
    }

    private Behavior<Command> onReplied(PartitionReply reply) {
        pending--;
        if (reply instanceof PartitionReply.LeadershipTransferred) {
            transferred++;
        } else if (reply instanceof PartitionReply.TransferFailed) {
            retained++;
        } // otherwise the replica was no longer the leader
        return next();
    }

    private Behavior<Command> finish() {
        done.complete(new Result(transferred, retained + pending + waiting.size()));
        return Behaviors.stopped();
    }
}
