package io.millrace.partition.hosting;

import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.passivation.IdleState;
import java.util.Optional;

/**
 * The broker's side of one replica. The replica's actors call it on their own threads, so no method may block. An owner
 * that never passivates its replica needs only {@link #onLeaderObserved}.
 */
@FunctionalInterface
public interface ReplicaOwner {
    void onLeaderObserved(LeaderObserved observed);

    /** Reports a new instance of the replica. Requests may go to it directly, and all else goes to its supervisor. */
    default void onStarted(ActorRef<ReplicaMessage> supervisor, ActorRef<ReplicaMessage> replica) {}

    /** When a starting replica first campaigns. */
    enum FirstCampaign {
        AT_ONCE,
        AFTER_ELECTION_TIMEOUT,
        /** Clients have sent their requests to another replica, which should win even if its broker is slow. */
        POSTPONED
    }

    default FirstCampaign firstCampaign(boolean isPreferredLeader) {
        return isPreferredLeader ? FirstCampaign.AT_ONCE : FirstCampaign.AFTER_ELECTION_TIMEOUT;
    }

    /** Responds to a check, unless the replica stops for it. The state is present if the replica is idle. */
    default void onChecked(PassivationCheck check, Optional<IdleState> idle) {}

    /** Returns a request that a stopping replica has not served. */
    default void onReturned(PartitionCommand request) {}

    /** Reports that the replica has stopped serving, and responds to all requests with its problem. */
    default void onFailed() {}

    /** Reports that all actors have stopped. The summary is present if the replica has passivated. */
    default void onStopped(Optional<ReplicaSummary> summary) {}
}
