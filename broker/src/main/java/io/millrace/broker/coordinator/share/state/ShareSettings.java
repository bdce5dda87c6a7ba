package io.millrace.broker.coordinator.share.state;

import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import io.millrace.partition.net.ClientText;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The settings of a share group. {@code docs/guides/queues.md} describes them.
 *
 * @param values all settings by name, including defaults
 * @param ttlMillis 0 if messages do not expire
 * @param breakerPercent 0 if the circuit breaker is off
 */
public record ShareSettings(
        SortedMap<String, String> values,
        boolean keyOrdered,
        boolean startsAtLatest,
        String filter,
        int leaseMillis,
        int retriesMax,
        long backoffMillis,
        long backoffMillisMax,
        long ttlMillis,
        int breakerPercent,
        long breakerPauseMillis) {
    public static final String FILTER = "filter";

    private static final long DAY_MILLIS = 86_400_000;
    private static final Map<String, String> DEFAULTS = Map.ofEntries(
            Map.entry("ordering", "none"),
            Map.entry("auto.offset.reset", "earliest"),
            Map.entry(FILTER, ""),
            Map.entry("lease.ms", "30000"),
            Map.entry("max.retries", "3"),
            Map.entry("retry.backoff.ms", "1000"),
            Map.entry("retry.backoff.max.ms", "30000"),
            Map.entry("ttl.ms", "0"),
            Map.entry("circuit.breaker.failure.percent", "0"),
            Map.entry("circuit.breaker.pause.ms", "30000"));

    public static final ShareSettings DEFAULT = of(Map.of());

    /**
     * Parses overrides. It does not compile the filter, and ignores the names that a later version has added.
     *
     * @throws ApiException if a value is invalid
     */
    public static ShareSettings of(Map<String, String> overrides) {
        SortedMap<String, String> all = new TreeMap<>(DEFAULTS);
        all.putAll(overrides);
        return new ShareSettings(
                Collections.unmodifiableSortedMap(all),
                isSecond(all, "ordering", "none", "key"),
                isSecond(all, "auto.offset.reset", "earliest", "latest"),
                all.getOrDefault(FILTER, ""),
                (int) number(all, "lease.ms", 100, DAY_MILLIS / 2),
                (int) number(all, "max.retries", 0, 1_000_000),
                number(all, "retry.backoff.ms", 0, DAY_MILLIS),
                number(all, "retry.backoff.max.ms", 0, DAY_MILLIS),
                number(all, "ttl.ms", 0, 3_650 * DAY_MILLIS),
                (int) number(all, "circuit.breaker.failure.percent", 0, 100),
                number(all, "circuit.breaker.pause.ms", 100, DAY_MILLIS));
    }

    /** Returns the problem with a change, if it has an unknown name or an invalid value. */
    public static Optional<ApiError> validate(Map<String, String> changes, List<String> reset) {
        SortedSet<String> unknown = new TreeSet<>(changes.keySet());
        unknown.addAll(reset);
        unknown.removeAll(DEFAULTS.keySet());
        if (!unknown.isEmpty()) {
            return Optional.of(new ApiError.InvalidRequest(
                    "settings",
                    "'" + ClientText.escape(unknown.first()) + "' is unknown; use one of " + DEFAULT.values.keySet()));
        }
        try {
            of(changes);
            return Optional.empty();
        } catch (ApiException e) {
            return Optional.of(e.error());
        }
    }

    /** Returns the delay after the failure of a delivery, whose count starts at 1. */
    long backoffAfter(int deliveryCount) {
        return Math.min(backoffMillis << Math.min(deliveryCount - 1, 30), Math.max(backoffMillis, backoffMillisMax));
    }

    private static boolean isSecond(Map<String, String> all, String name, String first, String second) {
        String value = all.getOrDefault(name, "");
        if (!value.equals(first) && !value.equals(second)) {
            throw invalid(name, value, first + " or " + second);
        }
        return value.equals(second);
    }

    private static long number(Map<String, String> all, String name, long min, long max) {
        String value = all.getOrDefault(name, "");
        long number = value.matches("[0-9]{1,18}") ? Long.parseLong(value) : -1;
        if (number < min || number > max) {
            throw invalid(name, value, "a whole number from " + min + " to " + max);
        }
        return number;
    }

    private static ApiException invalid(String name, String value, String expected) {
        return new ApiError.InvalidRequest(name, "is '" + ClientText.escape(value) + "', but must be " + expected)
                .asException();
    }
}
