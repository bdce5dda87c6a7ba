package io.millrace.api.admin;

import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.node.config.BrokerSettings;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One setting of a topic, as the API describes it. Numeric values are always numbers: no limit is -1 or the largest
 * long, as in Kafka.
 *
 * @param defaultValue the value for a topic without overrides, or null if there is none
 * @param isOverridden whether the topic sets the value, even if it equals the default
 * @param type BOOLEAN, STRING, INT, LONG, DOUBLE or LIST
 */
public record TopicSettingValue(
        String name,
        String value,
        @Nullable String defaultValue,
        boolean isOverridden,
        String type,
        String documentation) {
    /** The names of all topic settings. */
    public static final List<String> NAMES =
            Arrays.stream(TopicSetting.values()).map(TopicSetting::key).toList();

    /** Describes every setting that has a value in a topic with these overrides. */
    public static List<TopicSettingValue> allOf(Map<String, String> overrides, BrokerSettings broker) {
        Map<TopicSetting, Long> brokerDefaults = broker.topicSettingDefaults();
        Map<TopicSetting, String> defaults = TopicSettings.DEFAULT.describe(brokerDefaults).stream()
                .collect(Collectors.toMap(TopicSettings.Description::setting, TopicSettings.Description::value));
        return TopicSettings.of(overrides).describe(brokerDefaults).stream()
                .map(one -> new TopicSettingValue(
                        one.setting().key(),
                        one.value(),
                        defaults.get(one.setting()),
                        one.isOverridden(),
                        one.setting().type().name(),
                        one.setting().documentation()))
                .toList();
    }

    /** Describes the settings of a topic that is created with these overrides. */
    public static List<TopicSettingValue> ofNewTopic(Map<String, String> requested, BrokerSettings broker) {
        return allOf(broker.topicDefaults().applyTo(requested), broker);
    }
}
