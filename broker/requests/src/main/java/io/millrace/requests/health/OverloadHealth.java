package io.millrace.requests.health;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * The health findings for shed load and for a slow disk. Each symptom is sampled every few seconds, and is reported
 * while enough samples of the last 30 s show it. A short burst is therefore no problem, and a finding clears by itself.
 * Thread-safe.
 */
public final class OverloadHealth {
    private static final long WINDOW_MILLIS = 30_000;

    /** Slightly below the interval of the periodic health check. Checks on demand do not add samples any faster. */
    private static final long SAMPLE_MILLIS = 4_500;

    /** A single burst can fall into two samples. */
    private static final int SUSTAINED_SAMPLES = 3;

    private record Symptom(
            Problem problem, String detail, BooleanSupplier isPresent, int samplesMin, Deque<Long> seenAtMillis) {}

    private final String subject;
    private final List<Symptom> symptoms = new ArrayList<>();
    private long nextSampleMillis = Long.MIN_VALUE;

    public OverloadHealth(int brokerId) {
        this.subject = "broker " + brokerId;
    }

    /** Adds a symptom that is reported after one sample. */
    public synchronized void watch(Problem problem, String detail, BooleanSupplier isPresent) {
        symptoms.add(new Symptom(problem, detail, isPresent, 1, new ArrayDeque<>()));
    }

    /** Adds a symptom that is normal unless it lasts or recurs. */
    public synchronized void watchSustained(Problem problem, String detail, BooleanSupplier isPresent) {
        symptoms.add(new Symptom(problem, detail, isPresent, SUSTAINED_SAMPLES, new ArrayDeque<>()));
    }

    /** Returns a symptom that is present if a counter, which starts at 0, has risen since the previous sample. */
    public static BooleanSupplier rises(LongSupplier counter) {
        AtomicLong previous = new AtomicLong();
        return () -> {
            long count = counter.getAsLong();
            return count > previous.getAndSet(count);
        };
    }

    /** Returns at most one finding for each problem. The time must be monotonic. */
    public synchronized List<Finding> findings(long nowMillis) {
        boolean isDue = nowMillis >= nextSampleMillis;
        if (isDue) {
            nextSampleMillis = nowMillis + SAMPLE_MILLIS;
        }
        Map<Problem, String> details = new EnumMap<>(Problem.class);
        for (Symptom symptom : symptoms) {
            if (isDue && symptom.isPresent().getAsBoolean()) {
                symptom.seenAtMillis().add(nowMillis);
            }
            symptom.seenAtMillis().removeIf(atMillis -> nowMillis - atMillis >= WINDOW_MILLIS);
            if (symptom.seenAtMillis().size() >= symptom.samplesMin()) {
                details.merge(symptom.problem(), symptom.detail(), (first, next) -> first + "; " + next);
            }
        }
        return details.entrySet().stream()
                .map(it -> new Finding(it.getKey(), subject, it.getValue()))
                .toList();
    }
}
