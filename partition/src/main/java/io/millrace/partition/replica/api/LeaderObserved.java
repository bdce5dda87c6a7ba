package io.millrace.partition.replica.api;

import akka.actor.typed.ActorRef;
import io.millrace.partition.raft.routing.ReplicaId;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Sent by a replica to its own broker whenever the partition's leader changes.
 *
 * @param replica the reporting replica
 * @param term the term of the observation; a higher term supersedes a lower one
 * @param leader empty while no leader is known
 * @param leaderRef the actor that accepts requests; present only if {@code replica} itself is the leader and is ready
 */
public record LeaderObserved(
        ReplicaId replica, long term, OptionalInt leader, Optional<ActorRef<PartitionCommand>> leaderRef) {}
