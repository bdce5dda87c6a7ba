package io.millrace.broker.coordinator.group.state;

import com.google.re2j.Pattern;
import java.util.LinkedHashMap;
import java.util.Map;

/** A cache of compiled subscription patterns, which {@code RegularExpressions} has validated. */
final class SubscriptionPatterns {
    private static final int CACHE_SIZE_MAX = 1_000;

    private final Map<String, Pattern> compiled = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Pattern> eldest) {
            return size() > CACHE_SIZE_MAX;
        }
    };

    /** Returns whether the pattern matches the whole name. */
    boolean matches(String pattern, String name) {
        return compiled.computeIfAbsent(pattern, Pattern::compile).matches(name);
    }
}
