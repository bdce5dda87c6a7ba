package io.millrace.raft.runtime;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * A limit on the number of Raft groups that campaign concurrently on one broker. Other groups wait in FIFO order.
 * Groups whose last election failed wait behind them, because they may lack a quorum. Groups that a client waits for
 * go first, but with at most half of the permits, because they may lack one too. Thread-safe.
 *
 * <p>An election costs every member one journal write and one log write. When a broker with thousands of groups
 * dies, or when that many are created, they all campaign at once. Without a limit, the writes queue up until candidates
 * time out before any vote arrives. Their retries lengthen the queue, and the elections never finish.
 */
public final class ElectionLimiter {
    /** A higher limit would not be faster, because the disk serializes the writes. */
    private static final int CONCURRENT_ELECTIONS_MAX = 32;

    private static final int REQUESTED_MAX = 1_024;

    /** One replica's handle for acquiring and releasing a permit. */
    final class Ticket {
        private final Object group;
        private final Runnable granted;

        private Ticket(Object group, Runnable granted) {
            this.group = group;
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
                    requested.remove(group);
                    return true;
                }
                (isRetry ? waitingRetries : waiting).add(this);
                waitingByGroup.put(group, this);
                return false;
            }
        }

        /** Releases the permit or cancels the request. Safe to call in any state. */
        void release() {
            Ticket next = null;
            synchronized (ElectionLimiter.this) {
                stopWaiting(this);
                overtakers.remove(this);
                if (holders.remove(this) && !(waiting.isEmpty() && waitingRetries.isEmpty())) {
                    next = chooseNext();
                    stopWaiting(next);
                    requested.remove(next.group);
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
    private final Map<Object, Ticket> waitingByGroup = new HashMap<>();

    /** The groups that clients wait for, oldest first. Their replicas may not have started yet. */
    private final Set<Object> requested = new LinkedHashSet<>();

    /** The holders that were chosen from {@link #requested}. */
    private final Set<Ticket> overtakers = new LinkedHashSet<>();

    public ElectionLimiter() {
        this(CONCURRENT_ELECTIONS_MAX);
    }

    ElectionLimiter(int max) {
        this.max = max;
    }

    /** @param granted runs, on any thread, when a queued request is granted */
    Ticket newTicket(Object group, Runnable granted) {
        return new Ticket(group, granted);
    }

    /** Lets the next election of a group overtake the others. The key is that of {@code MemberId.groupKey}. */
    public synchronized void prioritize(Object group) {
        if (requested.add(group) && requested.size() > REQUESTED_MAX) {
            requested.remove(requested.iterator().next());
        }
    }

    private Ticket chooseNext() {
        if (2 * overtakers.size() < max) {
            for (Object group : requested) {
                Ticket ticket = waitingByGroup.get(group);
                if (ticket != null) {
                    overtakers.add(ticket);
                    return ticket;
                }
            }
        }
        return (waiting.isEmpty() ? waitingRetries : waiting).iterator().next();
    }

    private void stopWaiting(Ticket ticket) {
        waiting.remove(ticket);
        waitingRetries.remove(ticket);
        waitingByGroup.remove(ticket.group, ticket);
    }
}
