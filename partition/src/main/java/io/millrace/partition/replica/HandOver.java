package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.RaftStatus;
import io.millrace.partition.replica.PartitionCommand.TransferLeadership;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Handles leadership transfer requests on a leader. It determines the eligible targets, tries the requested one or each
 * in turn, and replies with the result. Only one request is handled at a time.
 */
public final class HandOver {
    /** Longer than the Raft member needs under any settings, so it expires only if the member has stopped. */
    private static final Duration ANSWERED_WITHIN = Duration.ofSeconds(30);

    /** Messages that this class sends to the replica's actor, which must pass them to {@link #on}. */
    public sealed interface Internal extends ReplicaMessage {}

    private record StatusKnown(@Nullable RaftStatus status) implements Internal {}

    private record Tried(int broker, @Nullable TransferOutcome outcome) implements Internal {}

    private final ActorContext<ReplicaMessage> actor;
    private final int partition;
    private final ActorRef<RaftCommand> raft;
    private final IntPredicate reachable;

    private @Nullable TransferLeadership asked;
    /** The targets to try after the current one. */
    private Deque<Integer> next = new ArrayDeque<>();

    /**
     * Creates the handler for one replica.
     *
     * @param partition rotates the order of targets, so that the leaders on one broker transfer to different brokers
     * @param raft the replica's Raft actor
     * @param reachable whether a broker is a reachable member of the cluster
     */
    public HandOver(
            ActorContext<ReplicaMessage> actor, int partition, ActorRef<RaftCommand> raft, IntPredicate reachable) {
        this.actor = actor;
        this.partition = partition;
        this.raft = raft;
        this.reachable = reachable;
    }

    /**
     * Starts a transfer, or rejects the request.
     *
     * @param isLeader whether the replica is the leader, even if it is not ready yet
     * @param leader the leader known to the replica
     */
    public void begin(TransferLeadership request, boolean leads, OptionalInt leader) {
        if (!leads) {
            request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), leader));
        } else if (asked != null) {
            refuse(request, TransferFailure.BUSY);
        } else {
            asked = request;
            actor.ask(
                    RaftStatus.class,
                    raft,
                    ANSWERED_WITHIN,
                    RaftCommand.GetStatus::new,
                    (status, failure) -> new StatusKnown(status));
        }
    }

    public void on(Internal event) {
        TransferLeadership request = asked;
        if (request == null) {
            return;
        } else if (event instanceof StatusKnown known && known.status() != null) {
            choose(request, new Heirs(known.status(), reachable));
        } else if (event instanceof Tried tried && tried.outcome() instanceof TransferOutcome.HandedOver) {
            asked = null;
            request.replyTo().tell(new PartitionReply.HandedOver(request.requestId(), tried.broker()));
        } else if (event instanceof Tried tried && tried.outcome() != null && !next.isEmpty()) {
            tryNext();
        } else if (event instanceof Tried tried && tried.outcome() != null) {
            end(request, failureOf(tried.outcome()));
        } else {
            end(request, TransferFailure.NO_ELIGIBLE_REPLICA); // the Raft member has stopped
        }
    }

    private void choose(TransferLeadership request, Heirs heirs) {
        Optional<TransferFailure> objection = request.target().isPresent()
                ? heirs.objectionTo(request.target().getAsInt())
                : Optional.empty();
        List<Integer> able =
                request.target().isPresent() ? List.of(request.target().getAsInt()) : heirs.inTurn(partition);
        if (objection.isPresent()) {
            end(request, objection.get());
        } else if (able.isEmpty()) {
            end(request, TransferFailure.NO_ELIGIBLE_REPLICA);
        } else {
            next = new ArrayDeque<>(able);
            tryNext();
        }
    }

    private void tryNext() {
        int broker = next.removeFirst();
        actor.ask(
                TransferOutcome.class,
                raft,
                ANSWERED_WITHIN,
                replyTo -> new RaftCommand.TransferLeadership(new NodeId(broker), replyTo),
                (outcome, failure) -> new Tried(broker, outcome));
    }

    private void end(TransferLeadership request, TransferFailure why) {
        asked = null;
        next.clear();
        refuse(request, why);
    }

    private static void refuse(TransferLeadership request, TransferFailure why) {
        request.replyTo().tell(new PartitionReply.NotHandedOver(request.requestId(), why));
    }

    private static TransferFailure failureOf(TransferOutcome outcome) {
        if (outcome instanceof TransferOutcome.Refused refused) {
            return switch (refused.reason()) {
                case NOT_LEADER -> TransferFailure.NO_ELIGIBLE_REPLICA;
                case TRANSFERRING -> TransferFailure.BUSY;
                case NOT_A_VOTER -> TransferFailure.NOT_A_VOTER;
                case UNCHANGED -> TransferFailure.ALREADY_LEADER;
                case SILENT -> TransferFailure.UNREACHABLE;
            };
        }
        return TransferFailure.TRANSFER_TIMED_OUT;
    }
}
