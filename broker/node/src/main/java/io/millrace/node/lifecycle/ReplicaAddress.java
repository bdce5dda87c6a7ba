package io.millrace.node.lifecycle;

import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.transport.NamedRef;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The permanent address of one local replica, which routers know as the partition's leader. It passes requests directly
 * to a running replica, and everything else to the {@link ReplicaManager}. It keeps the order of requests, and takes no
 * decision. Thread-safe.
 */
final class ReplicaAddress extends NamedRef<PartitionCommand> {
    final ReplicaId id;
    private final ActorRef<ReplicaManager.Command> manager;

    /** A copy for metrics, health checks and the scrubber. */
    volatile LifecycleState state = new LifecycleState.Absent();

    /** The size of the log at the latest {@link ReplicaRegistry#forEachSize} that could measure it. */
    volatile long sizeBytes;

    private @Nullable ActorRef<ReplicaMessage> directPath;

    /** The number of messages that the manager has not handled yet. The direct path would overtake them. */
    private int atManager;

    ReplicaAddress(ReplicaId id, ActorRef<ReplicaManager.Command> manager) {
        this.id = id;
        this.manager = manager;
    }

    @Override
    protected String name() {
        return ReplicaRegistry.SERVICE + "/" + id.entityId();
    }

    @Override
    public synchronized void tell(PartitionCommand command) {
        if (directPath != null && atManager == 0) {
            directPath.tell(command);
        } else {
            atManager++;
            manager.tell(new ReplicaManager.Addressed(this, command));
        }
    }

    synchronized void onHandled() {
        atManager--;
    }

    /** After a call with null, all requests that took the direct path are in the replica's mailbox. */
    synchronized void setDirectPath(@Nullable ActorRef<ReplicaMessage> replica) {
        directPath = replica;
    }

    Optional<ReplicaSummary> summaryIfPassive() {
        return state instanceof LifecycleState.Passive passive ? passive.summary() : Optional.empty();
    }
}
