package io.millrace.controller.metadata;

import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The broker settings that are changed at runtime. Keys are relative to {@code millrace}, and values are stored as
 * given, except that the defaults for topics are canonical. The brokers define which settings exist and what they mean.
 *
 * @param byBroker the overrides of each broker, and the cluster-wide ones under {@link #ALL}; a broker's own overrides
 *     take precedence
 */
public record DynamicSettings(NavigableMap<Integer, NavigableMap<String, String>> byBroker) {
    /** The key for cluster-wide settings. It is stored in the metadata log and must never change. */
    static final int ALL = -1;

    public static final DynamicSettings NONE = new DynamicSettings(new TreeMap<>());

    public DynamicSettings {
        NavigableMap<Integer, NavigableMap<String, String>> copy = new TreeMap<>();
        byBroker.forEach((broker, settings) -> {
            if (!settings.isEmpty()) {
                NavigableMap<String, String> canonical = new TreeMap<>(settings);
                canonical.replaceAll(InheritedSettings::canonical);
                copy.put(broker, Collections.unmodifiableNavigableMap(canonical));
            }
        });
        byBroker = Collections.unmodifiableNavigableMap(copy);
    }

    /**
     * Returns the overrides of one scope.
     *
     * @param broker empty for the cluster-wide overrides
     */
    public NavigableMap<String, String> overridesOf(OptionalInt broker) {
        return byBroker.getOrDefault(broker.orElse(ALL), Collections.emptyNavigableMap());
    }

    /** Returns all overrides by scope. The cluster-wide ones come first, under the empty key. */
    public Map<OptionalInt, NavigableMap<String, String>> byScope() {
        Map<OptionalInt, NavigableMap<String, String>> scopes = new LinkedHashMap<>();
        byBroker.forEach((broker, settings) ->
                scopes.put(broker == ALL ? OptionalInt.empty() : OptionalInt.of(broker), settings));
        return scopes;
    }

    /** Returns a broker's effective overrides: its own, on top of the cluster-wide ones. */
    public NavigableMap<String, String> of(int broker) {
        NavigableMap<String, String> settings = new TreeMap<>(overridesOf(OptionalInt.empty()));
        settings.putAll(overridesOf(OptionalInt.of(broker)));
        return settings;
    }

    /** Returns every effective set of overrides: the cluster-wide ones alone, and merged with each broker's own. */
    public List<NavigableMap<String, String>> combinations() {
        return Stream.concat(Stream.of(ALL), byBroker.keySet().stream())
                .distinct()
                .map(this::of)
                .toList();
    }

    /** @param broker empty for the cluster-wide overrides */
    public DynamicSettings with(OptionalInt broker, NavigableMap<String, String> settings) {
        NavigableMap<Integer, NavigableMap<String, String>> after = new TreeMap<>(byBroker);
        after.put(broker.orElse(ALL), settings);
        return new DynamicSettings(after);
    }

    /**
     * Returns the settings after a change.
     *
     * @throws IllegalArgumentException if a setting is both set and reset; the message is meant for the user
     */
    public static NavigableMap<String, String> altered(
            Map<String, String> before, Map<String, String> set, Collection<String> reset) {
        NavigableMap<String, String> after = new TreeMap<>(before);
        for (String name : reset) {
            if (set.containsKey(name)) {
                throw new IllegalArgumentException(name + " cannot be both set and reset");
            }
            after.remove(name);
        }
        after.putAll(set);
        return after;
    }
}
