package io.millrace.node.routing;

import io.millrace.protocol.PartitionKey;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A thread-safe view of the leaders that a {@link LeaderDirectory} knows. */
public final class LeaderView {
    private final Map<PartitionKey, Leader> leaders = new ConcurrentHashMap<>();

    private volatile OptionalLong lastLossNanos = OptionalLong.empty();
    private final AtomicLong changes = new AtomicLong();

    private volatile Consumer<PartitionTarget> opener = partition -> {};

    /** Sets the action that starts a partition's replicas. It must not block. */
    public void setOpener(Consumer<PartitionTarget> opener) {
        this.opener = opener;
    }

    /** Reports that a client needs a partition that has no leader. Its replicas may be waiting to be opened. */
    public void onLeaderNeeded(PartitionTarget partition) {
        opener.accept(partition);
    }

    /** Returns a number that grows after each change of a leader or of its in-sync replicas. */
    public long changes() {
        return changes.get();
    }

    public Optional<Leader> leaderOf(PartitionKey partition) {
        return Optional.ofNullable(leaders.get(partition));
    }

    /** Returns the leader if it is reachable and accepts requests. */
    public Optional<Leader> readyLeaderOf(PartitionKey partition) {
        return leaderOf(partition).filter(leader -> leader.readyRef() != null);
    }

    /** Returns whether any partition has lost its leader, or has started an election, within this time. */
    public boolean lostLeaderWithin(Duration time) {
        OptionalLong loss = lastLossNanos;
        return loss.isPresent() && System.nanoTime() - loss.getAsLong() < time.toNanos();
    }

    /** Records that the directory has changed the partition's entry. */
    void onChanged(PartitionKey partition) {
        changes.incrementAndGet();
        if (leaderOf(partition).filter(leader -> leader.readyRef() == null).isPresent()) {
            lastLossNanos = OptionalLong.of(System.nanoTime());
        }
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
