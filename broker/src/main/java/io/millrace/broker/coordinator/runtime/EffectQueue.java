package io.millrace.broker.coordinator.runtime;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The unfinished effects of one loaded state machine whose records are committed. Retries have their own limits on the
 * attempts in flight, so that failing effects do not delay new ones. The state machine's own limits bound its size. Not
 * thread-safe.
 */
final class EffectQueue {
    static final int IN_FLIGHT_MAX = 1_024;
    static final int MESSAGE_RETRIES_MAX = 16;
    private static final long BACKOFF_MILLIS_MIN = 100;
    private static final long BACKOFF_MILLIS_MAX = 5_000;

    /** The latest of the consecutive failed attempts with one retry key. */
    record Failure(Effect effect, String error, long sinceMillis, boolean isFirst) {
        /** Grows with the outage, so that it adds at most a quarter to it. */
        long backoffMillis(long nowMillis) {
            return Math.max(BACKOFF_MILLIS_MIN, Math.min(BACKOFF_MILLIS_MAX, (nowMillis - sinceMillis) / 4));
        }
    }

    record Attempt(Effect effect, Lane lane) {}

    static final class Lane {
        private final ArrayDeque<Effect> ready = new ArrayDeque<>();
        private int freeSlots;

        private Lane(int slots) {
            freeSlots = slots;
        }
    }

    private final Lane firstAttempts = new Lane(IN_FLIGHT_MAX);
    private final Lane retries = new Lane(IN_FLIGHT_MAX);
    private final Lane messageRetries = new Lane(MESSAGE_RETRIES_MAX);
    private final List<Lane> lanes = List.of(firstAttempts, retries, messageRetries);
    private final Map<Object, Failure> failures = new LinkedHashMap<>();

    void add(Effect effect) {
        if (failures.isEmpty() || !failures.containsKey(effect.retryKey())) {
            firstAttempts.ready.add(effect);
        } else {
            (effect.writesMessages() ? messageRetries : retries).ready.add(effect);
        }
    }

    /** Starts as many attempts as the limits allow. */
    void start(Consumer<Attempt> perform) {
        for (Lane lane : lanes) {
            while (lane.freeSlots > 0 && !lane.ready.isEmpty()) {
                lane.freeSlots--;
                perform.accept(new Attempt(lane.ready.removeFirst(), lane));
            }
        }
    }

    void onSucceeded(Attempt attempt) {
        attempt.lane().freeSlots++;
        // A quota may only have postponed a write, so its failure is kept until its records are finished.
        if (!failures.isEmpty() && !attempt.effect().writesMessages()) {
            failures.remove(attempt.effect().retryKey());
        }
    }

    Failure onFailed(Attempt attempt, String error, long nowMillis) {
        attempt.lane().freeSlots++;
        Effect effect = attempt.effect();
        Failure before = failures.get(effect.retryKey());
        Failure failure = new Failure(effect, error, before == null ? nowMillis : before.sinceMillis(), before == null);
        failures.put(effect.retryKey(), failure);
        return failure;
    }

    /** Returns a modifiable view, oldest first. */
    Collection<Failure> failures() {
        return failures.values();
    }
}
