package io.millrace.requests.admin;

import io.millrace.controller.metadata.InheritedSettings;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.setting.Setting;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.LiveSettings;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One setting of a topic, as the API describes it. Numeric values are always numbers: no limit is -1 or the largest
 * long, as in Kafka.
 *
 * @param defaultValue the value for a topic without overrides, or null if there is none
 * @param isOverridden whether the topic sets the value, even if it equals the default
 */
public record TopicSettingValue(
        Setting<?> definition, String value, @Nullable String defaultValue, boolean isOverridden) {
    /** The names of all topic settings. */
    public static final Set<String> NAMES = TopicSetting.CATALOG.names();

    /** The name of the only setting that no request can set or reset. */
    public static final String RESTORE_SOURCE = TopicSetting.REMOTE_RESTORE_SOURCE.name();

    public String name() {
        return definition.name();
    }

    /** Returns the key of the dynamic broker setting that holds this setting's default, if it is of that kind. */
    public Optional<String> defaultKey() {
        return Optional.of(name())
                .filter(InheritedSettings.NAMES::contains)
                .map(name -> InheritedSettings.PREFIX + name);
    }

    /** Describes every setting that has a value without any override or dynamic default. */
    public static List<TopicSettingValue> builtIn(BrokerSettings broker) {
        return allOf("", Map.of(), InheritedSettings.of(Map.of()), broker);
    }

    /** Describes every setting that has a value in a topic with these overrides. */
    static List<TopicSettingValue> allOf(
            String topic, Map<String, String> overrides, InheritedSettings inherited, BrokerSettings broker) {
        Map<Setting<?>, Long> brokerDefaults = broker.topicSettingDefaults();
        Map<Setting<?>, String> defaults = TopicSettings.of(inherited.values()).describe(brokerDefaults).stream()
                .collect(Collectors.toMap(TopicSettings.Description::setting, TopicSettings.Description::value));
        return TopicSettings.of(inherited.applyTo(topic, overrides)).describe(brokerDefaults).stream()
                .map(one -> new TopicSettingValue(
                        one.setting(),
                        one.value(),
                        defaults.get(one.setting()),
                        overrides.containsKey(one.setting().name())))
                .toList();
    }

    /** Describes the settings of a topic that is created with these overrides. */
    public static List<TopicSettingValue> ofNewTopic(String topic, Map<String, String> requested, LiveSettings live) {
        return allOf(topic, live.get().topicDefaults().applyTo(topic, requested), live.inheritedSettings(), live.get());
    }
}
