package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.Decision;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/** The requests that wait until the markers of a transaction are committed. Not thread-safe. */
final class DelayedRequests {
    static final long WAIT_MILLIS = 5_000;
    private static final int WAITING_MAX = 50_000;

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
    private final Map<String, ArrayDeque<Waiter>> byId = new HashMap<>();
    private long lastKey;

    /** Adds a request, and returns its deferral. Returns empty if too many requests wait. */
    Optional<Decision.Deferral> add(
            String id, OnFailover onFailover, long nowMillis, Supplier<TransactionReply> resume) {
        dropExpired(nowMillis);
        if (byKey.size() >= WAITING_MAX) {
            return Optional.empty();
        }
        Waiter waiter = new Waiter(++lastKey, id, nowMillis + WAIT_MILLIS, resume);
        byKey.put(waiter.key(), waiter);
        byId.computeIfAbsent(id, key -> new ArrayDeque<>()).add(waiter);
        return Optional.of(new Decision.Deferral(waiter.key(), WAIT_MILLIS, onFailover == OnFailover.REPEAT));
    }

    /** Removes and returns the requests that still wait for an id, oldest first. */
    List<Waiter> take(String id, long nowMillis) {
        dropExpired(nowMillis);
        ArrayDeque<Waiter> waiters = byId.remove(id);
        if (waiters == null) {
            return List.of();
        }
        waiters.forEach(waiter -> byKey.remove(waiter.key()));
        return List.copyOf(waiters);
    }

    private void dropExpired(long nowMillis) {
        while (!byKey.isEmpty() && byKey.firstEntry().getValue().untilMillis() <= nowMillis) {
            byId.computeIfPresent(byKey.pollFirstEntry().getValue().id(), (id, waiters) -> {
                waiters.removeFirst();
                return waiters.isEmpty() ? null : waiters;
            });
        }
    }
}
