package io.millrace.raft.transport;

import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.ReservedAddresses;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The local members of all groups, and the limit on the frames that wait in their mailboxes.
 *
 * <p>A frame over the limit is dropped, and Raft retransmits it. Pausing the connection instead would let one member
 * that waits for the journal stall all groups. One member may use half of the limit. Each member also has a small
 * reserve, so that heartbeats and votes arrive when the limit is reached.
 *
 * <p>Thread-safe.
 */
final class ReceiverRegistry {
    /** The approximate memory of a queued frame in addition to its bytes. */
    private static final int FRAME_OVERHEAD_BYTES = 192;

    private static final int RESERVE_BYTES = 8 * 1024;

    private final long bytesMax;
    private final Map<GroupKey, Registration> registrations = new ConcurrentHashMap<>();
    private final AtomicLong totalBytes = new AtomicLong();

    /** @param bytesMax the limit for all members; it can be exceeded by one frame, the reserves and actor messages */
    ReceiverRegistry(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    void register(GroupKey group, FrameReceiver receiver) {
        Registration replaced =
                registrations.put(group, new Registration(receiver, group.equals(ReservedAddresses.ACTORS)));
        if (replaced != null) {
            replaced.close();
        }
    }

    void unregister(GroupKey group, FrameReceiver receiver) {
        Registration current = registrations.get(group);
        if (current != null && current.receiver.equals(receiver) && registrations.remove(group, current)) {
            current.close();
        }
    }

    @Nullable Registration find(GroupKey group) {
        Registration member = registrations.get(group);
        return member != null || group.id() < 0 ? member : registrations.get(ReservedAddresses.NOT_RUNNING);
    }

    void notifyReachability(int brokerId, boolean reachable) {
        registrations
                .values()
                .forEach(registration -> registration.receiver.onReachabilityChanged(brokerId, reachable));
    }

    long queuedBytes() {
        return totalBytes.get();
    }

    /** One member and the bytes that are queued for it. */
    final class Registration {
        final FrameReceiver receiver;

        /** Actor messages are not retransmitted, so the backlog of replicas must not displace them. */
        private final boolean ignoresTotal;

        private long bytes;
        private boolean closed;

        private Registration(FrameReceiver receiver, boolean ignoresTotal) {
            this.ignoresTotal = ignoresTotal;
            this.receiver = receiver;
        }

        /** Returns false if the frame must be dropped. */
        synchronized boolean tryAcquire(int frameBytes) {
            long cost = (long) frameBytes + FRAME_OVERHEAD_BYTES;
            boolean fits = bytes + cost <= RESERVE_BYTES
                    || (ignoresTotal ? bytes < bytesMax : totalBytes.get() < bytesMax && bytes < bytesMax / 2);
            if (closed || !fits) {
                return false;
            }
            add(cost);
            return true;
        }

        synchronized void release(int frameBytes) {
            if (!closed) {
                add(-((long) frameBytes + FRAME_OVERHEAD_BYTES));
            }
        }

        /** Releases all frames, because a stopped member does not empty its mailbox. */
        private synchronized void close() {
            closed = true;
            add(-bytes);
        }

        private void add(long delta) {
            bytes += delta;
            totalBytes.addAndGet(delta);
        }
    }
}
