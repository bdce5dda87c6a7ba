package io.millrace.controller.quorum;

import akka.actor.typed.ActorRef;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.raft.model.Entry;
import java.util.HashMap;
import java.util.Map;

/**
 * The metadata proposals that are waiting for their outcome. Each gets exactly one.
 *
 * <pre>
 * registered ──appended at i──▶ awaiting commit of i ──applied──▶ Applied
 *     │ rejected ▶ NoLeader          │ leadership lost ▶ OutcomeUnknown
 * </pre>
 */
final class PendingProposals {
    private record Waiter(long term, long requestId, ActorRef<ProposalOutcome> replyTo) {}

    private final int limit;
    private final Map<Long, Waiter> awaitingAppend = new HashMap<>();
    private final Map<Long, Waiter> awaitingCommit = new HashMap<>();
    private long lastProposalId;

    PendingProposals(int limit) {
        this.limit = limit;
    }

    boolean isFull() {
        return awaitingAppend.size() + awaitingCommit.size() >= limit;
    }

    /** Registers a proposal and returns its id. */
    long register(long term, long requestId, ActorRef<ProposalOutcome> replyTo) {
        lastProposalId++;
        awaitingAppend.put(lastProposalId, new Waiter(term, requestId, replyTo));
        return lastProposalId;
    }

    /**
     * Records a proposal's index. A leader never overwrites its own entries, so the index identifies the proposal for
     * the rest of the term.
     *
     * @param leaderTerm the term in which this replica is currently the leader; 0 if it is not
     */
    void onAppended(long proposalId, long index, long leaderTerm) {
        Waiter waiter = awaitingAppend.remove(proposalId);
        if (waiter == null) {
            return;
        }
        if (waiter.term == leaderTerm) {
            awaitingCommit.put(index, waiter);
        } else {
            waiter.replyTo.tell(new ProposalOutcome.OutcomeUnknown(waiter.requestId));
        }
    }

    void onRejected(long proposalId) {
        Waiter waiter = awaitingAppend.remove(proposalId);
        if (waiter != null) {
            waiter.replyTo.tell(new ProposalOutcome.NoLeader(waiter.requestId));
        }
    }

    void onApplied(Entry entry, MetadataResult result) {
        Waiter waiter = awaitingCommit.remove(entry.index());
        if (waiter == null) {
            return;
        }
        if (waiter.term == entry.term()) {
            waiter.replyTo.tell(new ProposalOutcome.Applied(waiter.requestId, entry.index(), result));
        } else {
            waiter.replyTo.tell(new ProposalOutcome.OutcomeUnknown(waiter.requestId));
        }
    }

    /** Fails the appended proposals. Those not yet appended still get a response from the Raft member. */
    void onLeadershipLost() {
        awaitingCommit
                .values()
                .forEach(waiter -> waiter.replyTo.tell(new ProposalOutcome.OutcomeUnknown(waiter.requestId)));
        awaitingCommit.clear();
    }

    /** Fails all proposals with an unknown outcome. */
    void abandonAll() {
        onLeadershipLost();
        awaitingAppend
                .values()
                .forEach(waiter -> waiter.replyTo.tell(new ProposalOutcome.OutcomeUnknown(waiter.requestId)));
        awaitingAppend.clear();
    }
}
