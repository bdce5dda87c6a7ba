package io.millrace.node.routing;

import io.millrace.node.routing.LeaderDirectory.Claim;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * The leader claims that another broker's directory has not acknowledged yet, with only the latest one per partition.
 * One batch is in flight at a time, and it is resent until it is acknowledged. Messages between brokers are dropped
 * under overload, and a leader announces itself only once.
 */
final class PendingLeaderUpdates {
    /** The maximum number of claims per message. */
    private static final int CLAIMS_MAX = 1_000;

    private final Map<PartitionKey, Claim> unsent = new LinkedHashMap<>();
    private List<Claim> inFlight = List.of();
    private final LongSupplier numbers;
    private long number;

    /**
     * Creates a queue in which all the given claims are unsent.
     *
     * @param numbers supplies the batch numbers, which must be unique across instances, because the peer may still
     *     acknowledge a batch of an earlier one
     */
    PendingLeaderUpdates(Collection<Claim> claims, LongSupplier numbers) {
        this.numbers = numbers;
        claims.forEach(this::add);
    }

    void add(Claim claim) {
        unsent.put(claim.key(), claim);
    }

    /** Starts the next batch. Returns false if nothing is unsent or a batch is already in flight. */
    boolean startNextBatch() {
        if (hasBatchInFlight() || unsent.isEmpty()) {
            return false;
        }
        inFlight = unsent.values().stream().limit(CLAIMS_MAX).toList();
        inFlight.forEach(claim -> unsent.remove(claim.key()));
        number = numbers.getAsLong();
        return true;
    }

    /** Returns whether a batch is in flight. */
    boolean hasBatchInFlight() {
        return !inFlight.isEmpty();
    }

    List<Claim> inFlight() {
        return inFlight;
    }

    /** Returns the number of the current or last batch. */
    long number() {
        return number;
    }

    /** Acknowledges a batch. Duplicate acknowledgements of a resent batch are ignored. */
    void acknowledge(long batchNumber) {
        if (batchNumber == number) {
            inFlight = List.of();
        }
    }
}
