package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.Decision;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * The requests that wait until the markers of a transaction are committed. The runtime limits their memory. Not
 * thread-safe.
 */
final class DelayedRequests {
    static final long WAIT_MILLIS = 5_000;

    /** The approximate heap size of a waiter, without its command. */
    static final long WAITER_BYTES = 384;

    /** What happens to a waiting request if the coordinator stops. A repeated end could hit the next transaction. */
    enum OnFailover {
        REPEAT,
        OUTCOME_UNKNOWN
    }

    /**
     * A waiting request.
     *
     * @param key its own wait key, so that concurrent requests for one id do not displace each other
     * @param resume continues the request, and returns its reply
     */
    record Waiter(long key, String id, long untilMillis, Supplier<TransactionReply> resume) {}

    private final NavigableMap<Long, Waiter> byKey = new TreeMap<>();
    private final Map<String, NavigableMap<Long, Waiter>> byId = new HashMap<>();
    private long lastKey;

    /** Adds a request, and returns its deferral. */
    Decision.Deferral add(String id, OnFailover onFailover, long nowMillis, Supplier<TransactionReply> resume) {
        dropExpired(nowMillis);
        Waiter waiter = new Waiter(++lastKey, id, nowMillis + WAIT_MILLIS, resume);
        byKey.put(waiter.key(), waiter);
        byId.computeIfAbsent(id, key -> new TreeMap<>()).put(waiter.key(), waiter);
        return new Decision.Deferral(waiter.key(), WAIT_MILLIS, onFailover == OnFailover.REPEAT);
    }

    /** Removes and returns the requests that still wait for an id, oldest first. */
    List<Waiter> take(String id, long nowMillis) {
        dropExpired(nowMillis);
        NavigableMap<Long, Waiter> waiters = byId.remove(id);
        if (waiters == null) {
            return List.of();
        }
        waiters.keySet().forEach(byKey::remove);
        return List.copyOf(waiters.values());
    }

    /** Removes a request, if it still waits. */
    void remove(long key) {
        Waiter waiter = byKey.remove(key);
        if (waiter != null) {
            byId.computeIfPresent(waiter.id(), (id, waiters) -> {
                waiters.remove(key);
                return waiters.isEmpty() ? null : waiters;
            });
        }
    }

    private void dropExpired(long nowMillis) {
        while (!byKey.isEmpty() && byKey.firstEntry().getValue().untilMillis() <= nowMillis) {
            remove(byKey.firstKey());
        }
    }
}
