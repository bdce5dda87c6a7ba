package io.millrace.broker.listener.kafka.share;

import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The partitions that a member fetches over one connection. Requests list only the changes, and have consecutive
 * epochs. Not thread-safe: a connection has one such request in flight.
 */
final class ShareSession {
    static final int OPEN_EPOCH = 0;
    static final int CLOSE_EPOCH = -1;
    static final int PARTITIONS_MAX = 4_096;

    final String group;
    final String memberId;
    final Set<SessionPartition> partitions = new LinkedHashSet<>();

    /** The duration of the latest leases, or 0 before the first. */
    int leaseMillis;

    private int nextEpoch = OPEN_EPOCH;

    ShareSession(String group, String memberId) {
        this.group = group;
        this.memberId = memberId;
    }

    /** Accepts the next request, or returns why it does not continue this session. */
    Errors advance(@Nullable String requestGroup, @Nullable String requestMemberId, int epoch) {
        if (!group.equals(requestGroup) || !memberId.equals(requestMemberId)) {
            return Errors.SHARE_SESSION_NOT_FOUND;
        } else if (epoch != nextEpoch && epoch != CLOSE_EPOCH) {
            return Errors.INVALID_SHARE_SESSION_EPOCH;
        }
        nextEpoch = nextEpoch == Integer.MAX_VALUE ? 1 : nextEpoch + 1;
        return Errors.NONE;
    }
}
