package io.millrace.partition.replica.api;

import akka.actor.typed.ActorRef;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import java.util.Set;

/** Messages with which a broker controls its own partition replicas. They never cross the network. */
public sealed interface PartitionControl extends ReplicaMessage {

    /** Makes the replica reload the settings of its topic, which may have changed. */
    enum Reconfigure implements PartitionControl {
        INSTANCE
    }

    /**
     * Makes the leader delete the records that have passed the topic's retention limits.
     *
     * @param nowMillis the wall-clock time, in milliseconds since the epoch
     */
    record ApplyRetention(long nowMillis) implements PartitionControl {}

    /**
     * Sets the brokers that must hold the partition. The leader changes the membership to match
     * (docs/dev/controller.md#replica-reassignment).
     *
     * @param index identifies the reassignment; a later reassignment has a greater index
     * @param replyTo is notified when the reassignment is complete
     */
    record Reassign(long index, Set<Integer> brokers, ActorRef<Reassigned> replyTo) implements PartitionControl {
        public Reassign {
            brokers = Set.copyOf(brokers);
        }
    }

    /** Makes the replica save its producer state, because the broker is stopping. */
    enum SaveState implements PartitionControl {
        INSTANCE
    }

    /** Reports corruption that was found in the log while the replica was passive. */
    record ReportCorruption(String problem) implements PartitionControl {}

    /** The response to {@link Reassign}: the committed membership of the group is the requested one. */
    record Reassigned(ReplicaId replica, long index) {}
}
