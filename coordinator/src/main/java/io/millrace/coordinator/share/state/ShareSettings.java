package io.millrace.coordinator.share.state;

import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.partition.net.ClientText;
import java.time.Duration;
import java.time.format.DateTimeParseException;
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
 * @param startPosition the position in a new topic, as a constant of {@link ShareEffect}
 * @param startAgeMillis the duration of {@code by_duration}, or else 0
 * @param ttlMillis 0 if messages do not expire
 * @param breakerPercent 0 if the circuit breaker is off
 */
public record ShareSettings(
        SortedMap<String, String> values,
        boolean kafkaDefaults,
        boolean keyOrdered,
        long startPosition,
        long startAgeMillis,
        boolean readCommitted,
        boolean deadLetters,
        boolean renewable,
        int partitionLeasesMax,
        int sessionMillis,
        int heartbeatMillis,
        String filter,
        int leaseMillis,
        int retriesMax,
        long backoffMillis,
        long backoffMillisMax,
        long ttlMillis,
        int breakerPercent,
        long breakerPauseMillis) {
    public static final String FILTER = "filter";

    /** The override of a group that a Kafka client has created. */
    public static final Map<String, String> KAFKA = Map.of("defaults", "kafka");

    private static final String BY_DURATION = "by_duration:";

    private static final long DAY_MILLIS = 86_400_000;
    private static final Map<String, String> DEFAULTS = Map.ofEntries(
            Map.entry("defaults", "millrace"),
            Map.entry("ordering", "none"),
            Map.entry("isolation.level", "read_committed"),
            Map.entry("dead.letters", "true"),
            Map.entry("lease.renewable", "true"),
            Map.entry("partition.max.leases", "20000"),
            Map.entry("session.timeout.ms", "45000"),
            Map.entry("heartbeat.interval.ms", "5000"),
            Map.entry("auto.offset.reset", "earliest"),
            Map.entry(FILTER, ""),
            Map.entry("lease.ms", "30000"),
            Map.entry("max.retries", "3"),
            Map.entry("retry.backoff.ms", "1000"),
            Map.entry("retry.backoff.max.ms", "30000"),
            Map.entry("ttl.ms", "0"),
            Map.entry("circuit.breaker.failure.percent", "0"),
            Map.entry("circuit.breaker.pause.ms", "30000"));
    private static final Map<String, String> KAFKA_DEFAULTS = Map.of(
            "auto.offset.reset", "latest",
            "isolation.level", "read_uncommitted",
            "dead.letters", "false",
            "partition.max.leases", "2000",
            "max.retries", "4",
            "retry.backoff.ms", "0");

    public static final ShareSettings DEFAULT = of(Map.of());

    /**
     * Parses overrides. It does not compile the filter, and ignores the names that a later version has added.
     *
     * @throws ApiException if a value is invalid
     */
    public static ShareSettings of(Map<String, String> overrides) {
        SortedMap<String, String> all = new TreeMap<>(DEFAULTS);
        all.putAll(overrides.entrySet().containsAll(KAFKA.entrySet()) ? KAFKA_DEFAULTS : Map.of());
        all.putAll(overrides);
        String start = all.getOrDefault("auto.offset.reset", "");
        long startPosition =
                switch (start) {
                    case "earliest" -> ShareEffect.EARLIEST;
                    case "latest" -> ShareEffect.LATEST;
                    default -> ShareEffect.BY_DURATION;
                };
        return new ShareSettings(
                Collections.unmodifiableSortedMap(all),
                isSecond(all, "defaults", "millrace", "kafka"),
                isSecond(all, "ordering", "none", "key"),
                startPosition,
                startPosition == ShareEffect.BY_DURATION ? durationMillis(start) : 0,
                isSecond(all, "isolation.level", "read_uncommitted", "read_committed"),
                isSecond(all, "dead.letters", "false", "true"),
                isSecond(all, "lease.renewable", "false", "true"),
                (int) number(all, "partition.max.leases", 1, 20_000),
                (int) number(all, "session.timeout.ms", 20_000, 3_600_000),
                (int) number(all, "heartbeat.interval.ms", 100, 15_000),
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

    private static long durationMillis(String start) {
        long millis;
        try {
            millis = start.startsWith(BY_DURATION) && start.length() <= 64
                    ? Duration.parse(start.substring(BY_DURATION.length())).toMillis()
                    : -1;
        } catch (DateTimeParseException | ArithmeticException e) {
            millis = -1;
        }
        if (millis < 0) {
            throw invalid("auto.offset.reset", start, "earliest, latest, or a duration such as by_duration:PT1H");
        }
        return millis;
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
