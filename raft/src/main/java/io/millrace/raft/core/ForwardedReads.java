package io.millrace.raft.core;

import io.millrace.raft.model.RaftSettings;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The reads that a follower has forwarded to its leader. Request ids start at a random value after each restart, so
 * that a stale response to a request from before the restart matches no read.
 */
final class ForwardedReads {
    static final int READS_MAX = 1_000;

    private record PendingRead(long readId, long sinceMillis) {}

    /** The pending reads in request order. */
    private final Map<Long, PendingRead> pending = new LinkedHashMap<>();

    private final long timeoutMillis;
    private long lastWireId;

    ForwardedReads(long firstWireId, RaftSettings settings) {
        this.lastWireId = firstWireId;
        this.timeoutMillis = settings.electionTimeoutMillisMax();
    }

    boolean isFull() {
        return pending.size() >= READS_MAX;
    }

    /** Adds a read and returns the request id to use on the wire. */
    long add(long readId, long nowMillis) {
        pending.put(++lastWireId, new PendingRead(readId, nowMillis));
        return lastWireId;
    }

    /** Removes and returns the read with this request id, if it is still pending. */
    OptionalLong complete(long wireId) {
        PendingRead read = pending.remove(wireId);
        return read == null ? OptionalLong.empty() : OptionalLong.of(read.readId());
    }

    /** Returns the time at which the oldest read times out. */
    long deadlineMillis() {
        return pending.isEmpty()
                ? Long.MAX_VALUE
                : pending.values().iterator().next().sinceMillis() + timeoutMillis;
    }

    /** Removes and returns the reads that have timed out. */
    List<Long> expire(long nowMillis) {
        List<Long> expired = new ArrayList<>();
        while (deadlineMillis() <= nowMillis) {
            Map.Entry<Long, PendingRead> oldest = pending.entrySet().iterator().next();
            expired.add(oldest.getValue().readId());
            pending.remove(oldest.getKey());
        }
        return expired;
    }

    /** Removes and returns all reads. Called when the leader changes. */
    List<Long> removeAll() {
        List<Long> all = pending.values().stream().map(PendingRead::readId).toList();
        pending.clear();
        return all;
    }
}
