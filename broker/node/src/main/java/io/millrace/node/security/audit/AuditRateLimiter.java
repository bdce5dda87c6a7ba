package io.millrace.node.security.audit;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.ObjLongConsumer;

/**
 * A limit on the events per source and time window. Each source has its own allowance, so one client cannot displace
 * the events of another. Sources beyond {@link #SOURCES_MAX} share one allowance. Thread-safe.
 */
final class AuditRateLimiter {
    static final int EVENTS_PER_SOURCE_MAX = 60;
    static final int SOURCES_MAX = 500;
    static final String OTHER_SOURCES = "(others)";

    private final Executor afterWindow;
    private final ObjLongConsumer<String> onSuppressed;
    private Map<String, Long> counts = new HashMap<>();

    /**
     * Creates a limiter.
     *
     * @param afterWindow runs a task after the length of one window
     * @param onSuppressed receives each source that exceeded its allowance, and by how many events
     */
    AuditRateLimiter(Executor afterWindow, ObjLongConsumer<String> onSuppressed) {
        this.afterWindow = afterWindow;
        this.onSuppressed = onSuppressed;
    }

    /** Counts an event and returns whether to log it. The first event starts a window. */
    synchronized boolean admit(String source) {
        if (counts.isEmpty()) {
            afterWindow.execute(this::endWindow);
        }
        String key = counts.size() < SOURCES_MAX || counts.containsKey(source) ? source : OTHER_SOURCES;
        return counts.merge(key, 1L, Long::sum) <= EVENTS_PER_SOURCE_MAX;
    }

    void endWindow() {
        Map<String, Long> ended;
        synchronized (this) {
            ended = counts;
            counts = new HashMap<>();
        }
        ended.forEach((source, count) -> {
            if (count > EVENTS_PER_SOURCE_MAX) {
                onSuppressed.accept(source, count - EVENTS_PER_SOURCE_MAX);
            }
        });
    }
}
