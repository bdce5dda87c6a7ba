package io.millrace.raft.runtime;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * A limit on the number of Raft groups that campaign concurrently on one broker. Other groups wait in FIFO order.
 * Groups whose last election failed wait behind them, because they may lack a quorum. Thread-safe.
 *
 * <p>An election costs every member one journal write and one log write. When a broker with thousands of groups
 * dies, or when that many are created, they all campaign at once. Without a limit, the writes queue up until candidates
 * time out before any vote arrives. Their retries lengthen the queue, and the elections never finish.
 */
public final class ElectionLimiter {
    /** A higher limit would not be faster, because the disk serializes the writes. */
    private static final int CONCURRENT_ELECTIONS_MAX = 32;

    /** One replica's handle for acquiring and releasing a permit. */
    final class Ticket {
        private final Runnable granted;

        private Ticket(Runnable granted) {
            this.granted = granted;
        }

        /**
         * Releases any permit held and requests a new one. Returns true if it is granted immediately. Otherwise the
         * callback runs when it is granted.
         *
         * @param isRetry whether the last election failed; first attempts have priority
         */
        boolean acquire(boolean isRetry) {
            release();
            synchronized (ElectionLimiter.this) {
                if (holders.size() < max) {
                    holders.add(this);
                    return true;
                }
                (isRetry ? waitingRetries : waiting).add(this);
                return false;
            }
        }

        /** Releases the permit or cancels the request. Safe to call in any state. */
        void release() {
            Ticket next = null;
            synchronized (ElectionLimiter.this) {
                waiting.remove(this);
                waitingRetries.remove(this);
                Set<Ticket> queue = waiting.isEmpty() ? waitingRetries : waiting;
                if (holders.remove(this) && !queue.isEmpty()) {
                    next = queue.iterator().next();
                    queue.remove(next);
                    holders.add(next);
                }
            }
            if (next != null) {
                next.granted.run();
            }
        }
    }

    private final int max;
    private final Set<Ticket> waiting = new LinkedHashSet<>();
    private final Set<Ticket> waitingRetries = new LinkedHashSet<>();
    private final Set<Ticket> holders = new LinkedHashSet<>();

    public ElectionLimiter() {
        this(CONCURRENT_ELECTIONS_MAX);
    }

    ElectionLimiter(int max) {
        this.max = max;
    }

    /** @param granted runs, on any thread, when a queued request is granted */
    Ticket newTicket(Runnable granted) {
        return new Ticket(granted);
    }
}
