package io.millrace.partition.raft;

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

    private record Waiting(long readId, long sinceMillis) {}

    /** The pending reads in request order. */
    private final Map<Long, Waiting> waiting = new LinkedHashMap<>();

    private final long patienceMillis;
    private long lastWireId;

    ForwardedReads(long firstWireId, RaftSettings settings) {
        this.lastWireId = firstWireId;
        this.patienceMillis = settings.electionTimeoutMillisMax();
    }

    boolean isFull() {
        return waiting.size() >= READS_MAX;
    }

    /** Adds a read and returns the request id to use on the wire. */
    long add(long readId, long nowMillis) {
        waiting.put(++lastWireId, new Waiting(readId, nowMillis));
        return lastWireId;
    }

    /** Removes and returns the read with this request id, if it is still pending. */
    OptionalLong answered(long wireId) {
        Waiting read = waiting.remove(wireId);
        return read == null ? OptionalLong.empty() : OptionalLong.of(read.readId());
    }

    /** Returns the time at which the oldest read times out. */
    long deadlineMillis() {
        return waiting.isEmpty()
                ? Long.MAX_VALUE
                : waiting.values().iterator().next().sinceMillis() + patienceMillis;
    }

    /** Removes and returns the reads that have timed out. */
    List<Long> expire(long nowMillis) {
        List<Long> expired = new ArrayList<>();
        while (deadlineMillis() <= nowMillis) {
            Map.Entry<Long, Waiting> oldest = waiting.entrySet().iterator().next();
            expired.add(oldest.getValue().readId());
            waiting.remove(oldest.getKey());
        }
        return expired;
    }

    /** Removes and returns all reads. Called when the leader changes. */
    List<Long> abandon() {
        List<Long> all = waiting.values().stream().map(Waiting::readId).toList();
        waiting.clear();
        return all;
    }
}
