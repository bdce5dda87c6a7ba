package io.millrace.raft.transport;

import java.util.Comparator;
import java.util.TreeSet;

/**
 * The limit on the unacknowledged bytes that all leaders of this broker have in flight to one other broker
 * (docs/dev/membership.md#peer-connections). That broker announces the limit, so that it does not have to drop
 * entries that wait for its disk. The limit can be exceeded by one message. Thread-safe.
 *
 * <p>A message waits while the window is full. Messages then leave in the order in which they would finish if all
 * waiting groups shared the bandwidth equally (fair queueing; Demers et al., SIGCOMM 1989). A small message therefore
 * overtakes the backlogs of other groups, but a large one does not starve.
 */
public final class SendWindow {
    /** At most one request for each account. */
    private final TreeSet<Account> waiting =
            new TreeSet<>(Comparator.<Account>comparingLong(account -> account.finishBytes)
                    .thenComparingLong(account -> account.arrival));

    private long limitBytes = Long.MAX_VALUE;
    private long usedBytes;
    private long arrivals;

    /** The virtual time of the queue: what a group would have sent if it had always been waiting. */
    private long servedBytes;

    /** @param granted runs on any thread when a reservation that had to wait is granted; it must not block */
    public Account newAccount(Runnable granted) {
        return new Account(granted);
    }

    public synchronized void setLimit(long bytes) {
        limitBytes = bytes;
        grant();
    }

    private void grant() {
        while (usedBytes < limitBytes && !waiting.isEmpty()) {
            Account next = waiting.first();
            servedBytes += 1 + next.wantedBytes / waiting.size();
            waiting.remove(next);
            next.isWaiting = false;
            next.charge(next.inflightBytes, next.wantedBytes);
            next.granted.run();
        }
    }

    /** The part of the window that one Raft group uses. Only one thread at a time may call it. */
    public final class Account {
        private final Runnable granted;
        private long inflightBytes;
        private long reservedBytes;
        private long wantedBytes;
        private long finishBytes;
        private long arrival;
        private volatile boolean isWaiting;

        private Account(Runnable granted) {
            this.granted = granted;
        }

        /** Reserves space for one message, in place of any earlier reservation. Returns false if it must wait. */
        public boolean reserve(long bytes) {
            synchronized (SendWindow.this) {
                onSent(0);
                wantedBytes = bytes;
                if (isWaiting) {
                    return false;
                } else if (usedBytes < limitBytes) {
                    charge(inflightBytes, bytes);
                    return true;
                }
                finishBytes = servedBytes + bytes;
                arrival = ++arrivals;
                isWaiting = true;
                waiting.add(this);
                return false;
            }
        }

        public boolean isWaiting() {
            return isWaiting;
        }

        /** Replaces the reservation with the size of the message, which is 0 if nothing was sent. */
        public void onSent(long bytes) {
            synchronized (SendWindow.this) {
                charge(inflightBytes + bytes, 0);
                grant();
            }
        }

        /** Sets how many of the sent bytes the other broker may still hold in memory. */
        public void setInflight(long bytes) {
            if (bytes != inflightBytes) { // Other threads never change this value.
                synchronized (SendWindow.this) {
                    charge(bytes, reservedBytes);
                    grant();
                }
            }
        }

        /** Returns everything to the window, and stops waiting. */
        public void close() {
            synchronized (SendWindow.this) {
                waiting.remove(this);
                isWaiting = false;
                charge(0, 0);
                grant();
            }
        }

        private void charge(long inflight, long reserved) {
            usedBytes += inflight - inflightBytes + reserved - reservedBytes;
            inflightBytes = inflight;
            reservedBytes = reserved;
        }
    }
}
