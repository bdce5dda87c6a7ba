package io.millrace.coordinator.runtime;

import io.millrace.common.dispatch.FairQueue;
import io.millrace.common.dispatch.Tenant;
import io.millrace.common.pacing.Backoff;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The unfinished effects of one loaded state machine that may start. Retries have their own limits on the
 * attempts in flight, so that failing effects do not delay new ones. The state machine's own limits bound its size. Not
 * thread-safe.
 */
final class EffectQueue {
    // The limits of one tenant. All tenants together have twice as many.
    static final int IN_FLIGHT_MAX = 1_024;
    static final int MESSAGE_RETRIES_MAX = 16;
    static final int LONG_POLLS_MAX = 10_000;

    /** The latest of the consecutive failed attempts with one retry key. */
    record Failure(Effect effect, String error, long sinceMillis, boolean isFirst) {
        /** Grows with the outage, so that it adds at most a quarter to it. */
        long backoffMillis(long nowMillis) {
            return Backoff.BACKGROUND_WRITE.boundMillis((nowMillis - sinceMillis) / 4);
        }
    }

    record Attempt(FairQueue.Started<Effect> slot, FairQueue<Effect> queue) {
        Effect effect() {
            return slot.task();
        }

        private void finish() {
            queue.finish(slot, 1); // equal charges serve the tenants in turn
        }
    }

    private final FairQueue<Effect> firstAttempts = new FairQueue<>(2 * IN_FLIGHT_MAX);
    private final FairQueue<Effect> retries = new FairQueue<>(2 * IN_FLIGHT_MAX);
    private final FairQueue<Effect> messageRetries = new FairQueue<>(2 * MESSAGE_RETRIES_MAX);
    private final FairQueue<Effect> longPolls = new FairQueue<>(2 * LONG_POLLS_MAX);
    private final List<FairQueue<Effect>> queues = List.of(firstAttempts, retries, messageRetries, longPolls);
    private final Map<Object, Failure> failures = new LinkedHashMap<>();

    void add(Effect effect) {
        Tenant tenant = new Tenant(effect.tenant());
        if (effect.isLongPoll()) {
            longPolls.add(tenant, effect);
        } else if (failures.isEmpty() || !failures.containsKey(effect.retryKey())) {
            firstAttempts.add(tenant, effect);
        } else {
            (effect.writesMessages() ? messageRetries : retries).add(tenant, effect);
        }
    }

    /** Starts as many attempts as the limits allow, each as its tenant. */
    void start(Consumer<Attempt> perform) {
        for (FairQueue<Effect> queue : queues) {
            for (var slot = queue.start(); slot != null; slot = queue.start()) {
                Attempt attempt = new Attempt(slot, queue);
                slot.tenant().run(() -> perform.accept(attempt));
            }
        }
    }

    void onSucceeded(Attempt attempt) {
        attempt.finish();
        // The failure of a write is kept until its records are finished.
        if (!failures.isEmpty() && !attempt.effect().writesMessages()) {
            failures.remove(attempt.effect().retryKey());
        }
    }

    Failure onFailed(Attempt attempt, String error, long nowMillis) {
        attempt.finish();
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
