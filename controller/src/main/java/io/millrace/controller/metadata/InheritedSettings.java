package io.millrace.controller.metadata;

import io.millrace.controller.setting.Setting;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The cluster's defaults for topic settings. They are the cluster-wide dynamic settings with the prefix
 * {@code topic.}, and apply to every topic that does not override them, including existing ones.
 *
 * @param values by the name of the topic setting
 * @param hasFifoDefaults whether the defaults of {@link FifoTopics} apply too, which release 4.0.0 does not know
 */
public record InheritedSettings(NavigableMap<String, String> values, boolean hasFifoDefaults) {
    public static final String PREFIX = "topic.";

    /** Kafka's settings with a broker default, except for those whose default is a broker setting of its own. */
    public static final Set<String> NAMES = TopicSetting.CATALOG.all().stream()
            .filter(setting -> setting.kafkaAlias().isPresent())
            .filter(setting -> !List.of(
                            TopicSetting.RETENTION_MS, TopicSetting.RETENTION_BYTES, TopicSetting.MAX_MESSAGE_BYTES)
                    .contains(setting))
            .map(Setting::name)
            .collect(Collectors.toUnmodifiableSet());

    /** Selects the defaults among the cluster-wide dynamic settings. */
    public static InheritedSettings of(Map<String, String> dynamic) {
        NavigableMap<String, String> values = new TreeMap<>();
        dynamic.forEach((key, value) -> {
            if (key.startsWith(PREFIX)) {
                values.put(key.substring(PREFIX.length()), value);
            }
        });
        return new InheritedSettings(values, false);
    }

    /** Returns the stored form of a dynamic setting. Those that are not defaults for topics keep their units. */
    static String canonical(String key, String value) {
        return key.startsWith(PREFIX) ? TopicSetting.CATALOG.canonical(key.substring(PREFIX.length()), value) : value;
    }

    static InheritedSettings of(DynamicSettings settings, int featureLevel) {
        return new InheritedSettings(
                of(settings.overridesOf(OptionalInt.empty())).values, featureLevel >= FeatureRange.RELEASE_5_LEVEL);
    }

    /** Returns false if {@link #applyTo} would certainly add nothing. */
    boolean mayApplyTo(String topic) {
        return !values.isEmpty() || FifoTopics.isFifo(topic);
    }

    /** Returns a topic's overrides with the defaults that apply to it. Internal topics inherit nothing. */
    public NavigableMap<String, String> applyTo(String topic, Map<String, String> overrides) {
        NavigableMap<String, String> all = new TreeMap<>(TopicName.isInternal(topic) ? Map.of() : values);
        if (TopicName.deadLetterSource(topic).isPresent()
                || TopicSetting.isEnabled(TopicSetting.DEAD_LETTER_TARGET, overrides)) {
            all.remove(TopicSetting.CLEANUP_POLICY.name()); // compaction would drop dead letters
        }
        if (overrides.containsKey(TopicSetting.MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS.name())) {
            all.remove(TopicSetting.MESSAGE_TIMESTAMP_AFTER_MAX_MS.name());
            all.remove(TopicSetting.MESSAGE_TIMESTAMP_BEFORE_MAX_MS.name());
        }
        if (hasFifoDefaults) {
            all.putAll(FifoTopics.defaultsOf(topic, overrides));
        }
        all.putAll(overrides);
        return all;
    }

    /** Returns why the cluster cannot change to these dynamic settings. No topic may get an invalid combination. */
    public static Optional<String> validate(DynamicSettings after, ClusterMetadata metadata) {
        InheritedSettings changed = of(after, metadata.featureLevel());
        if (after.byScope().entrySet().stream()
                .anyMatch(scope -> scope.getKey().isPresent()
                        && !of(scope.getValue()).values.isEmpty())) {
            return Optional.of(
                    "all replicas of a topic need the same settings, so set a default for topics for all brokers");
        } else if (changed.equals(metadata.inheritedSettings())) {
            return Optional.empty();
        }
        return problemOf(changed.values)
                .or(() -> metadata.topics().values().stream()
                        .flatMap(topic -> problemOf(changed.applyTo(topic.name(), topic.settings()))
                                .map(problem -> "the default conflicts with topic " + topic.name() + ": " + problem)
                                .stream())
                        .findFirst());
    }

    private static Optional<String> problemOf(Map<String, String> settings) {
        try {
            var _ = TopicSettings.of(settings);
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }
}
