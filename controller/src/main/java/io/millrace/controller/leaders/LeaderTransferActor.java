package io.millrace.controller.leaders;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.common.pacing.Backoff;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * A short-lived actor that transfers one partition's leadership. It sends the request to a replica, follows redirects
 * to the leader, and reports the result.
 */
public final class LeaderTransferActor extends AbstractBehavior<LeaderTransferActor.Command> {

    sealed interface Command {}

    private record Replied(PartitionReply reply) implements Command {}

    private record Retry(int broker) implements Command {}

    private enum TimedOut implements Command {
        INSTANCE
    }

    /**
     * The result of the transfer.
     *
     * @param failure empty if the target is the leader, or about to be
     */
    public record Result(long id, Optional<TransferFailure> failure) {}

    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private final TimerScheduler<Command> timers;
    private final long id;
    private final PeerRouter replicas;
    private final TopicMetadata topic;
    private final int partition;
    private final int target;
    private final ActorRef<Result> replyTo;
    private final ActorRef<PartitionReply> replies;

    private int currentBroker;
    private TransferFailure lastFailure = TransferFailure.NO_LEADER;

    /** Returns a starter that runs each transfer in a watched child of {@code parent}. Only that actor may call it. */
    public static LeaderBalanceManager.TransferStarter starter(
            ActorContext<?> parent, PeerRouter replicas, ActorRef<Result> replyTo) {
        return (id, topic, move) -> parent.watch(parent.spawnAnonymous(create(id, replicas, topic, move, replyTo)));
    }

    private static Behavior<Command> create(
            long id, PeerRouter replicas, TopicMetadata topic, LeaderMove move, ActorRef<Result> replyTo) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startSingleTimer(TimedOut.INSTANCE, TIMEOUT);
            return new LeaderTransferActor(context, timers, id, replicas, topic, move.partition(), move.to(), replyTo)
                    .sendTo(move.from());
        }));
    }

    private LeaderTransferActor(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            long id,
            PeerRouter replicas,
            TopicMetadata topic,
            int partition,
            int target,
            ActorRef<Result> replyTo) {
        super(context);
        this.timers = timers;
        this.id = id;
        this.replicas = replicas;
        this.topic = topic;
        this.partition = partition;
        this.target = target;
        this.replyTo = replyTo;
        this.replies = context.messageAdapter(PartitionReply.class, Replied::new);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Replied.class, replied -> onReplied(replied.reply()))
                .onMessage(Retry.class, retry -> sendTo(retry.broker()))
                .onMessageEquals(TimedOut.INSTANCE, () -> finish(Optional.of(lastFailure)))
                .build();
    }

    private Behavior<Command> sendTo(int broker) {
        currentBroker = broker;
        ReplicaId replica = new ReplicaId(topic.name(), topic.id(), partition, broker);
        boolean sent = replicas.send(
                replica, new PartitionCommand.TransferLeadership(broker, OptionalInt.of(target), replies));
        if (!sent) {
            retryLater(nextReplica());
        } else if (lastFailure != TransferFailure.BEHIND) { // keep the more informative reason
            lastFailure = TransferFailure.NO_RESPONSE;
        }
        return this;
    }

    private void retryLater(int broker) {
        // During an election a replica may redirect to a broker that is not the leader yet or any more. A new leader
        // also does not know its followers' progress yet.
        timers.startSingleTimer(new Retry(broker), Backoff.BUSY.delay());
    }

    private int nextReplica() {
        List<Integer> all = topic.replicas(partition);
        return all.get((all.indexOf(currentBroker) + 1) % all.size());
    }

    private Behavior<Command> onReplied(PartitionReply reply) {
        if (reply.requestId() != currentBroker) {
            return this; // a late reply from an earlier attempt
        } else if (reply instanceof PartitionReply.LeadershipTransferred) {
            return finish(Optional.empty());
        } else if (reply instanceof PartitionReply.TransferFailed rejection
                && rejection.reason() == TransferFailure.BEHIND) {
            lastFailure = TransferFailure.BEHIND;
            retryLater(currentBroker);
            return this;
        } else if (reply instanceof PartitionReply.TransferFailed rejection) {
            return finish(
                    rejection.reason() == TransferFailure.ALREADY_LEADER
                            ? Optional.empty()
                            : Optional.of(rejection.reason()));
        }
        lastFailure = TransferFailure.NO_LEADER;
        if (reply instanceof PartitionReply.NotLeader rejection
                && rejection.leader().isPresent()
                && rejection.leader().getAsInt() != currentBroker) {
            return sendTo(rejection.leader().getAsInt());
        }
        retryLater(nextReplica());
        return this;
    }

    private Behavior<Command> finish(Optional<TransferFailure> failure) {
        replyTo.tell(new Result(id, failure));
        return Behaviors.stopped();
    }
}
