package io.millrace.protocol.security;

import java.util.OptionalInt;
import java.util.OptionalLong;

/**
 * The limits of a principal on each broker. A limit that is absent comes from the default quota, or else is unlimited.
 * A limit of 0 occurs only in a change, where it removes the limit.
 *
 * @param produceBytesPerSecond the produce rate
 * @param fetchBytesPerSecond the fetch rate
 * @param connections the number of connections to the client port
 */
public record Quota(OptionalLong produceBytesPerSecond, OptionalLong fetchBytesPerSecond, OptionalInt connections) {
    /** The quota without limits. */
    public static final Quota NONE = new Quota(OptionalLong.empty(), OptionalLong.empty(), OptionalInt.empty());

    /** Rejects negative limits with {@link IllegalArgumentException}. */
    public Quota {
        if (produceBytesPerSecond.orElse(0) < 0 || fetchBytesPerSecond.orElse(0) < 0 || connections.orElse(0) < 0) {
            throw new IllegalArgumentException("a quota limit must not be negative; use 0 to remove a limit");
        }
    }

    /** Returns this quota with the limits that are present in {@code change}. A limit of 0 is removed. */
    public Quota alteredBy(Quota change) {
        long produce = change.produceBytesPerSecond.orElse(produceBytesPerSecond.orElse(0));
        long fetch = change.fetchBytesPerSecond.orElse(fetchBytesPerSecond.orElse(0));
        int count = change.connections.orElse(connections.orElse(0));
        return new Quota(
                produce == 0 ? OptionalLong.empty() : OptionalLong.of(produce),
                fetch == 0 ? OptionalLong.empty() : OptionalLong.of(fetch),
                count == 0 ? OptionalInt.empty() : OptionalInt.of(count));
    }
}
