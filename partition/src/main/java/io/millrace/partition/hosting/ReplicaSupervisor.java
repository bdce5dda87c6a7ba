package io.millrace.partition.hosting;

import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.raft.model.IdleState;

/**
 * The broker's side of one run of a replica. The replica reports what happens to it, and the supervisor decides when it
 * stops and starts again. The methods are called on many threads, and must not block.
 */
public interface ReplicaSupervisor {
    /** When a starting replica first campaigns. */
    enum FirstCampaign {
        AT_ONCE,
        AFTER_ELECTION_TIMEOUT,
        /** Another replica should win, even if its broker is slow. */
        POSTPONED
    }

    FirstCampaign firstCampaign();

    void onLeaderObserved(LeaderObserved observed);

    /** Reports that records were written, replicated, read or compacted. A fetch that finds no records is no use. */
    void onUsed();

    /** Responds to a {@link PassivationCheck}, if the replica could passivate now. */
    void onIdle(IdleState state);

    /** Responds to a {@link PassivationRequest}: the replica keeps running. */
    void onPassivationRefused();

    /** Responds to a {@link PassivationRequest}: the replica has closed its log, and its actor is about to stop. */
    void onPassivated(ReplicaSummary summary);

    /** Returns a request that a stopping replica has not served. */
    void onReturned(PartitionCommand request);

    /** Reports that the replica cannot continue. It rejects all requests until the supervisor stops it. */
    void onFailed(ReplicaFailure failure);
}
