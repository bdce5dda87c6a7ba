package io.millrace.protocol.security;

import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;

/**
 * The limits of a {@link QuotaEntity}. All except {@code storageBytes} apply on each broker. A limit that is absent
 * comes from the next quota in {@link QuotaEntity#precedence}, or else is unlimited. A limit of 0 occurs only in a
 * change, where it removes the limit.
 *
 * @param produceBytesPerSecond the produce rate
 * @param fetchBytesPerSecond the fetch rate
 * @param connections the number of connections to the client port; only for an entity without a client id
 * @param requestPercentage the thread time of Kafka requests, in percent of one thread (KIP-124)
 * @param controllerMutationRate the partitions that Kafka requests create or delete per second (KIP-599)
 * @param storageBytes the disk space of all replicas of the user's topics in the whole cluster; only for an entity
 *     without a client id
 */
public record Quota(
        OptionalLong produceBytesPerSecond,
        OptionalLong fetchBytesPerSecond,
        OptionalInt connections,
        OptionalDouble requestPercentage,
        OptionalDouble controllerMutationRate,
        OptionalLong storageBytes) {
    /** The quota without limits. */
    public static final Quota NONE = new Quota(OptionalLong.empty(), OptionalLong.empty(), OptionalInt.empty());

    /** Rejects negative and infinite limits with {@link IllegalArgumentException}. */
    public Quota {
        if (produceBytesPerSecond.orElse(0) < 0
                || fetchBytesPerSecond.orElse(0) < 0
                || connections.orElse(0) < 0
                || storageBytes.orElse(0) < 0) {
            throw new IllegalArgumentException("a quota limit must not be negative; use 0 to remove a limit");
        }
        for (double limit : new double[] {requestPercentage.orElse(0), controllerMutationRate.orElse(0)}) {
            if (limit < 0 || !Double.isFinite(limit)) {
                throw new IllegalArgumentException("a quota limit is " + limit + "; it must be finite and at least 0");
            }
        }
    }

    /** Creates a quota that does not limit storage. */
    public Quota(
            OptionalLong produceBytesPerSecond,
            OptionalLong fetchBytesPerSecond,
            OptionalInt connections,
            OptionalDouble requestPercentage,
            OptionalDouble controllerMutationRate) {
        this(
                produceBytesPerSecond,
                fetchBytesPerSecond,
                connections,
                requestPercentage,
                controllerMutationRate,
                OptionalLong.empty());
    }

    /** Creates a quota that limits only byte rates and connections. */
    public Quota(OptionalLong produceBytesPerSecond, OptionalLong fetchBytesPerSecond, OptionalInt connections) {
        this(produceBytesPerSecond, fetchBytesPerSecond, connections, OptionalDouble.empty(), OptionalDouble.empty());
    }

    /** Returns a copy with another value of {@link #storageBytes}. */
    public Quota withStorageBytes(OptionalLong limit) {
        return new Quota(
                produceBytesPerSecond,
                fetchBytesPerSecond,
                connections,
                requestPercentage,
                controllerMutationRate,
                limit);
    }

    /** Returns this quota with the limits that are present in {@code change}. A limit of 0 is removed. */
    public Quota alteredBy(Quota change) {
        long produce = change.produceBytesPerSecond.orElse(produceBytesPerSecond.orElse(0));
        long fetch = change.fetchBytesPerSecond.orElse(fetchBytesPerSecond.orElse(0));
        int count = change.connections.orElse(connections.orElse(0));
        double percentage = change.requestPercentage.orElse(requestPercentage.orElse(0));
        double mutations = change.controllerMutationRate.orElse(controllerMutationRate.orElse(0));
        long storage = change.storageBytes.orElse(storageBytes.orElse(0));
        return new Quota(
                produce == 0 ? OptionalLong.empty() : OptionalLong.of(produce),
                fetch == 0 ? OptionalLong.empty() : OptionalLong.of(fetch),
                count == 0 ? OptionalInt.empty() : OptionalInt.of(count),
                percentage == 0 ? OptionalDouble.empty() : OptionalDouble.of(percentage),
                mutations == 0 ? OptionalDouble.empty() : OptionalDouble.of(mutations),
                storage == 0 ? OptionalLong.empty() : OptionalLong.of(storage));
    }
}
