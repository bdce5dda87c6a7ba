package io.millrace.coordinator.group.state;

import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.Map;

/** One of the {@link SimulatedMembers}, with either protocol. */
abstract class SimulatedConsumer {
    /** The position in each partition that the member holds. */
    final Map<PartitionKey, Long> positions = new HashMap<>();

    boolean alive = true;
    long pausedUntil;
    String id = "";

    abstract void begin();

    abstract void leave();

    /** Returns whether the member processes the partition, and the protocol promises that no other member does. */
    abstract boolean isProcessing(PartitionKey partition);
}
