package io.millrace.broker.routing;

import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;

/** A thread-safe view of the leaders that a {@link LeaderDirectory} knows. */
public final class LeaderView {
    private final Map<PartitionKey, Leader> leaders = new ConcurrentHashMap<>();

    public Optional<Leader> leaderOf(PartitionKey partition) {
        return Optional.ofNullable(leaders.get(partition));
    }

    /** Returns the number of partitions that a broker leads and serves. */
    public int ledBy(int broker) {
        int led = 0;
        for (Leader leader : leaders.values()) {
            led += leader.readyRef() != null && leader.broker().equals(OptionalInt.of(broker)) ? 1 : 0;
        }
        return led;
    }

    /** Returns the mutable map. Only the directory may write to it. */
    Map<PartitionKey, Leader> leaders() {
        return leaders;
    }
}
