package io.millrace.partition.replica;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * A limit on the number of Raft groups that campaign concurrently on one broker. Other groups wait in FIFO order.
 * Groups whose last election failed wait behind them, because they may lack a quorum. Thread-safe.
 *
 * <p>An election costs every member one journal write and one log write. When a broker with thousands of partitions
 * dies, or when that many are created, they all campaign at once. Without a limit, the writes queue up until candidates
 * time out before any vote arrives. Their retries lengthen the queue, and the elections never finish.
 */
public final class Campaigns {
    /** A higher limit would not be faster, because the disk serializes the writes. */
    private static final int AT_A_TIME = 32;

    /** One replica's handle for acquiring and releasing a permit. */
    final class Turn {
        private final Runnable granted;

        private Turn(Runnable granted) {
            this.granted = granted;
        }

        /**
         * Releases any permit held and requests a new one. Returns true if it is granted immediately. Otherwise the
         * callback runs when it is granted.
         *
         * @param isRetry whether the last election failed; first attempts have priority
         */
        boolean ask(boolean again) {
            end();
            synchronized (Campaigns.this) {
                if (having.size() < max) {
                    having.add(this);
                    return true;
                }
                (again ? waitingAgain : waiting).add(this);
                return false;
            }
        }

        /** Releases the permit or cancels the request. Safe to call in any state. */
        void end() {
            Turn next = null;
            synchronized (Campaigns.this) {
                waiting.remove(this);
                waitingAgain.remove(this);
                Set<Turn> first = waiting.isEmpty() ? waitingAgain : waiting;
                if (having.remove(this) && !first.isEmpty()) {
                    next = first.iterator().next();
                    first.remove(next);
                    having.add(next);
                }
            }
            if (next != null) {
                next.granted.run();
            }
        }
    }

    private final int max;
    private final Set<Turn> waiting = new LinkedHashSet<>();
    private final Set<Turn> waitingAgain = new LinkedHashSet<>();
    private final Set<Turn> having = new LinkedHashSet<>();

    public Campaigns() {
        this(AT_A_TIME);
    }

    Campaigns(int max) {
        this.max = max;
    }

    /** @param granted runs, on any thread, when a queued request is granted */
    Turn newTurn(Runnable granted) {
        return new Turn(granted);
    }
}
