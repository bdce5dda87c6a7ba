package io.millrace.partition.replica.api;

import akka.actor.typed.ActorRef;
import io.millrace.partition.routing.ReplicaId;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Sent by a replica to its own broker whenever the partition's leader changes, and by a leader whenever its in-sync
 * replicas change.
 *
 * @param replica the reporting replica
 * @param term the term of the observation; a higher term supersedes a lower one
 * @param leader empty while no leader is known
 * @param leaderRef the actor that accepts requests; present only if {@code replica} itself is the leader and is ready
 * @param inSync the brokers of the in-sync replicas; empty without {@code leaderRef}
 */
public record LeaderObserved(
        ReplicaId replica,
        long term,
        OptionalInt leader,
        Optional<ActorRef<PartitionCommand>> leaderRef,
        List<Integer> inSync) {}
