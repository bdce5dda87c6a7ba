package io.millrace.broker.coordinator.runtime;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The unfinished effects of one loaded state machine whose records are committed. It limits the attempts in flight. The
 * state machine's own limits bound its size. Not thread-safe.
 */
final class EffectQueue {
    static final int IN_FLIGHT_MAX = 1_024;

    private final ArrayDeque<Effect> ready = new ArrayDeque<>();
    private final List<Effect> failed = new ArrayList<>();
    private int inFlight;

    void addAll(List<Effect> effects) {
        ready.addAll(effects);
    }

    /** Starts as many attempts as the limit allows. */
    void start(Consumer<Effect> attempt) {
        while (inFlight < IN_FLIGHT_MAX && !ready.isEmpty()) {
            inFlight++;
            attempt.accept(ready.removeFirst());
        }
    }

    void onSucceeded() {
        inFlight--;
    }

    /** Holds an effect back until {@link #retryFailed}. */
    void onFailed(Effect effect) {
        inFlight--;
        failed.add(effect);
    }

    void retryFailed() {
        ready.addAll(failed);
        failed.clear();
    }
}
