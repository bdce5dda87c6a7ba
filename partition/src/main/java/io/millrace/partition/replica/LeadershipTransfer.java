package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.partition.replica.api.PartitionCommand.TransferLeadership;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.TransferOutcome;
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
public final class LeadershipTransfer {
    /** Longer than the Raft member needs under any settings, so it expires only if the member has stopped. */
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(30);

    /** Messages that this class sends to the replica's actor, which must pass them to {@link #on}. */
    public sealed interface Internal extends ReplicaMessage {}

    private record StatusReceived(@Nullable RaftStatus status) implements Internal {}

    private record AttemptFinished(int broker, @Nullable TransferOutcome outcome) implements Internal {}

    private final ActorContext<ReplicaMessage> actor;
    private final int partition;
    private final ActorRef<RaftCommand> raft;
    private final IntPredicate running;

    private @Nullable TransferLeadership currentRequest;
    /** The targets to try after the current one. */
    private Deque<Integer> remainingTargets = new ArrayDeque<>();

    /**
     * Creates the handler for one replica.
     *
     * @param partition rotates the order of targets, so that the leaders on one broker transfer to different brokers
     * @param raft the replica's Raft actor
     * @param running whether a broker is reachable and is not shutting down
     */
    public LeadershipTransfer(
            ActorContext<ReplicaMessage> actor, int partition, ActorRef<RaftCommand> raft, IntPredicate running) {
        this.actor = actor;
        this.partition = partition;
        this.raft = raft;
        this.running = running;
    }

    /**
     * Starts a transfer, or rejects the request.
     *
     * @param isLeader whether the replica is the leader, even if it is not ready yet
     * @param leader the leader known to the replica
     */
    public void start(TransferLeadership request, boolean isLeader, OptionalInt leader) {
        if (!isLeader) {
            request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), leader));
        } else if (currentRequest != null) {
            reject(request, TransferFailure.BUSY);
        } else {
            currentRequest = request;
            actor.ask(
                    RaftStatus.class,
                    raft,
                    RESPONSE_TIMEOUT,
                    RaftCommand.GetStatus::new,
                    (status, failure) -> new StatusReceived(status));
        }
    }

    boolean isInProgress() {
        return currentRequest != null;
    }

    public void on(Internal event) {
        remainingTargets.removeIf(broker -> !running.test(broker));
        TransferLeadership request = currentRequest;
        if (request == null) {
            return;
        } else if (event instanceof StatusReceived known && known.status() != null) {
            selectTargets(request, new TransferCandidates(known.status(), running));
        } else if (event instanceof AttemptFinished attempt
                && attempt.outcome() instanceof TransferOutcome.Transferred) {
            currentRequest = null;
            request.replyTo().tell(new PartitionReply.LeadershipTransferred(request.requestId(), attempt.broker()));
        } else if (event instanceof AttemptFinished attempt
                && attempt.outcome() != null
                && !remainingTargets.isEmpty()) {
            tryNext();
        } else if (event instanceof AttemptFinished attempt && attempt.outcome() != null) {
            fail(request, failureOf(attempt.outcome()));
        } else {
            fail(request, TransferFailure.NO_ELIGIBLE_REPLICA); // the Raft member has stopped
        }
    }

    private void selectTargets(TransferLeadership request, TransferCandidates candidates) {
        Optional<TransferFailure> rejection = request.target().isPresent()
                ? candidates.rejectionReason(request.target().getAsInt())
                : Optional.empty();
        List<Integer> targets =
                request.target().isPresent() ? List.of(request.target().getAsInt()) : candidates.eligible(partition);
        if (rejection.isPresent()) {
            fail(request, rejection.get());
        } else if (targets.isEmpty()) {
            fail(request, TransferFailure.NO_ELIGIBLE_REPLICA);
        } else {
            remainingTargets = new ArrayDeque<>(targets);
            tryNext();
        }
    }

    private void tryNext() {
        int broker = remainingTargets.removeFirst();
        actor.ask(
                TransferOutcome.class,
                raft,
                RESPONSE_TIMEOUT,
                replyTo -> new RaftCommand.TransferLeadership(new NodeId(broker), replyTo),
                (outcome, failure) -> new AttemptFinished(broker, outcome));
    }

    private void fail(TransferLeadership request, TransferFailure reason) {
        currentRequest = null;
        remainingTargets.clear();
        reject(request, reason);
    }

    private static void reject(TransferLeadership request, TransferFailure reason) {
        request.replyTo().tell(new PartitionReply.TransferFailed(request.requestId(), reason));
    }

    private static TransferFailure failureOf(TransferOutcome outcome) {
        if (outcome instanceof TransferOutcome.Rejected refused) {
            return switch (refused.reason()) {
                case NOT_LEADER -> TransferFailure.NO_ELIGIBLE_REPLICA;
                case TRANSFERRING -> TransferFailure.BUSY;
                case NOT_A_VOTER -> TransferFailure.NOT_A_VOTER;
                case ALREADY_LEADER -> TransferFailure.ALREADY_LEADER;
                case TARGET_UNRESPONSIVE -> TransferFailure.UNREACHABLE;
            };
        }
        return TransferFailure.TRANSFER_TIMED_OUT;
    }
}
