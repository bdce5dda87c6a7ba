package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.PartitionCommand;
import java.util.List;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * The known leader of a partition.
 *
 * @param term the term that this information is from; a higher term is newer
 * @param broker empty if the term has no leader yet, or its leader has stepped down or is unreachable
 * @param readyRef the actor that accepts requests; null if it is unknown or not ready
 * @param inSync the brokers of the in-sync replicas, the leader first; empty without {@code readyRef}
 */
public record Leader(
        long term, OptionalInt broker, @Nullable ActorRef<PartitionCommand> readyRef, List<Integer> inSync) {
    public Leader(long term, OptionalInt broker, @Nullable ActorRef<PartitionCommand> readyRef) {
        this(term, broker, readyRef, List.of());
    }
}
