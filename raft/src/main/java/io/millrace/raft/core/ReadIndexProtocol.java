package io.millrace.raft.core;

import io.millrace.raft.leader.LeaderState;
import io.millrace.raft.leader.Progress;
import io.millrace.raft.leader.ReadIndexQueue;
import io.millrace.raft.message.Message.LeadershipConfirmed;
import io.millrace.raft.message.Message.LeadershipProbe;
import io.millrace.raft.message.Message.ReadIndexRequest;
import io.millrace.raft.message.Message.ReadIndexResponse;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.NodeId;
import java.util.List;
import java.util.Optional;

/**
 * Linearizable reads (§6.4): finds the index that a member must have applied before it serves a read.
 *
 * <p>The leader confirms with a majority that it still leads, and then returns its commit index. A follower forwards
 * the request to its leader.
 */
final class ReadIndexProtocol {
    private final RaftState state;
    private final FollowerReplication follower;
    private final ForwardedReads forwarded;

    ReadIndexProtocol(RaftState state, FollowerReplication follower, ForwardedReads forwarded) {
        this.state = state;
        this.follower = follower;
        this.forwarded = forwarded;
    }

    /** Handles a read that was requested on this member. */
    void onReadIndex(long readId) {
        LeaderState leadership = state.leadership();
        Optional<NodeId> leader = state.leader();
        if (leadership != null) {
            enqueue(leadership, state.self(), readId);
        } else if (leader.isEmpty()) {
            refuse(List.of(readId), ReadOutcome.Reason.NO_LEADER);
        } else if (forwarded.isFull()) {
            refuse(List.of(readId), ReadOutcome.Reason.OVERLOADED);
        } else {
            long wireId = forwarded.add(readId, state.nowMillis());
            state.send(new ReadIndexRequest(state.self(), leader.get(), state.term(), wireId));
        }
    }

    // ---------------------------------------------------------------------------------------------------------- leader

    void onReadIndexRequest(ReadIndexRequest request) {
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            enqueue(leadership, request.from(), request.readId());
        } else {
            ReadOutcome refused = new ReadOutcome.Rejected(ReadOutcome.Reason.NOT_LEADER);
            state.send(new ReadIndexResponse(state.self(), request.from(), state.term(), request.readId(), refused));
        }
    }

    void onLeadershipConfirmed(LeadershipConfirmed response) {
        LeaderState leadership = state.leadership();
        Progress progress = state.recordContact(response, response.incarnation());
        if (leadership != null && progress != null && leadership.countsForQuorum(response.from(), progress)) {
            leadership.onLeadershipConfirmed(
                    response.from(),
                    response.round(),
                    state.nowMillis(),
                    state.log().commitIndex(),
                    state.out());
        }
    }

    private void enqueue(LeaderState leadership, NodeId from, long readId) {
        leadership.addRead(
                new ReadIndexQueue.Read(from, readId),
                state.nowMillis(),
                state.log().commitIndex(),
                state.out());
    }

    // -------------------------------------------------------------------------------------------------------- follower

    void onLeadershipProbe(LeadershipProbe probe) {
        if (probe.term() == state.term()) {
            follower.onLeaderContact(probe.from());
        }
        state.send(
                new LeadershipConfirmed(state.self(), probe.from(), state.term(), probe.round(), state.incarnation()));
    }

    void onReadIndexResponse(ReadIndexResponse response) {
        forwarded.complete(response.readId()).ifPresent(readId -> state.out().completeRead(readId, response.outcome()));
    }

    /** Returns when the oldest forwarded read times out, or {@code Long.MAX_VALUE}. */
    long deadlineMillis() {
        return forwarded.deadlineMillis();
    }

    void expireForwardedReads() {
        refuse(forwarded.expire(state.nowMillis()), ReadOutcome.Reason.NO_RESPONSE);
    }

    /** Fails all forwarded reads, after a change of role, term or leader. */
    void abandonForwardedReads() {
        refuse(forwarded.removeAll(), ReadOutcome.Reason.NOT_LEADER);
    }

    private void refuse(List<Long> readIds, ReadOutcome.Reason reason) {
        readIds.forEach(readId -> state.out().completeRead(readId, new ReadOutcome.Rejected(reason)));
    }
}
