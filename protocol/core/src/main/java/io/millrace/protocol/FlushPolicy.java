package io.millrace.protocol;

/**
 * Defines when the records of a topic are flushed to disk, and therefore how durable an acknowledged record is.
 *
 * <p>The policy applies to records only. Raft's own state is always flushed before it takes effect: terms and votes,
 * configurations, each leader's first entry, log truncations and snapshots. See docs/dev/storage.md#flush-policies.
 *
 * @param intervalMillis the maximum time that records stay unflushed; 0 unless the policy is {@code INTERVAL}
 */
public record FlushPolicy(When when, long intervalMillis) {
    public enum When {
        /** Records are acknowledged after a majority of the replicas has flushed them to disk. */
        COMMIT,
        /** Records are acknowledged once they are in the page cache, and are flushed periodically. */
        INTERVAL,
        /**
         * Records are acknowledged once they are in the page cache, and are flushed when their segment is rolled or
         * closed.
         */
        OS
    }

    public static final FlushPolicy COMMIT = new FlushPolicy(When.COMMIT, 0);
    public static final FlushPolicy OS = new FlushPolicy(When.OS, 0);

    public FlushPolicy {
        if (intervalMillis < 0 || (when == When.INTERVAL) != (intervalMillis > 0)) {
            throw new IllegalArgumentException(
                    "invalid interval for flush policy " + when + ": " + intervalMillis + " ms");
        }
    }

    public static FlushPolicy every(long millis) {
        return new FlushPolicy(When.INTERVAL, millis);
    }
}
