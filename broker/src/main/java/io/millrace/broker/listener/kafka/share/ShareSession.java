package io.millrace.broker.listener.kafka.share;

import io.millrace.requests.memory.StateAllowance;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;

/** The partitions that a member fetches from one broker. Requests list only the changes. Thread-safe. */
final class ShareSession {
    static final int OPEN_EPOCH = 0;
    static final int CLOSE_EPOCH = -1;
    static final int PARTITIONS_MAX = 20_000;

    /** The approximate heap size of one partition. */
    private static final int PARTITION_BYTES = 96;

    final String group;
    final String memberId;

    /** Marks this session's leases at the coordinator. Never 0, which stands for a lease without a session. */
    final long id;

    final Set<SessionPartition> partitions = new ConcurrentSkipListSet<>();

    /** The group's lease duration, or Kafka's default until a request of this session has reached the coordinator. */
    volatile int leaseMillis = 30_000;

    /**
     * Detects a lost or repeated request, after which the two sides could disagree about the partitions. It wraps to 1,
     * because 0 and -1 open and close a session.
     */
    private int nextEpoch = OPEN_EPOCH;

    /** That of the connection which has opened the session. */
    private final StateAllowance allowance;

    private long chargedBytes;
    private boolean ended;

    private long unsentRequestId;

    /** The number of records that were sent and not acknowledged. It is too high if the client has dropped some. */
    private long unacknowledged;

    /** Null until the broker stops. */
    private @Nullable CompletableFuture<Void> drained;

    ShareSession(String group, String memberId, long id, StateAllowance allowance) {
        this.allowance = allowance;
        this.group = group;
        this.memberId = memberId;
        this.id = id;
    }

    /** Accepts the next request, or returns why it does not continue this session. */
    synchronized Errors advance(int epoch) {
        if (epoch != nextEpoch && epoch != CLOSE_EPOCH) {
            return Errors.INVALID_SHARE_SESSION_EPOCH;
        }
        nextEpoch = nextEpoch == Integer.MAX_VALUE ? 1 : nextEpoch + 1;
        return Errors.NONE;
    }

    /** Charges the partitions to the broker's limit. If it returns false, the session must end. */
    synchronized boolean tryRetain() {
        long growth = (long) partitions.size() * PARTITION_BYTES - chargedBytes;
        if (growth <= 0) {
            return true;
        } else if (ended || !allowance.tryAdd(growth)) {
            return false;
        }
        chargedBytes += growth;
        return true;
    }

    synchronized void onAcquiring(long requestId) {
        unsentRequestId = requestId;
    }

    /** Counts the records of a response. If it returns false, they must be returned instead. */
    synchronized boolean trySend(int records) {
        if (ended || drained != null) {
            return false;
        }
        unsentRequestId = 0;
        unacknowledged += records;
        return true;
    }

    synchronized void onAcknowledged(long records) {
        unacknowledged = Math.max(0, unacknowledged - records);
        if (unacknowledged == 0 && drained != null) {
            drained.complete(null);
        }
    }

    /** Sends no more records. The future completes when the client has acknowledged the earlier ones, or has left. */
    synchronized CompletableFuture<Void> drain() {
        CompletableFuture<Void> result = drained == null ? new CompletableFuture<>() : drained;
        drained = result;
        onAcknowledged(0);
        return result;
    }

    /** Returns the request for records whose result is not in a response yet, or 0. */
    synchronized long unsentRequestId() {
        return unsentRequestId;
    }

    /** Drops the partitions, because the connection may refer to this session for longer. Idempotent. */
    synchronized void release() {
        ended = true;
        onAcknowledged(unacknowledged);
        partitions.clear();
        allowance.release(chargedBytes);
        chargedBytes = 0;
    }
}
