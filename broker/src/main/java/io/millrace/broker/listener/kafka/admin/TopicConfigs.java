package io.millrace.broker.listener.kafka.admin;

import io.millrace.requests.admin.TopicSettingValue;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsSynonym;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** A topic's settings as Kafka configs, with the broker configs from which they inherit. */
final class TopicConfigs {
    /** Tools copy a topic's configs to Kafka, which refuses these. They are listed only if they are set. */
    private static final Set<String> MILLRACE_ONLY = Set.of(
            "flush.policy",
            "compression.types",
            "compression.threshold.bytes",
            "deduplication.window.ms",
            "key.schema.validation",
            "value.schema.validation",
            "schema.validation.subjects",
            "remote.upload.interval.ms");

    private TopicConfigs() {}

    /** Replaces a value that Kafka accepts and the metadata cannot store with one that has the same effect. */
    static String storable(String name, String value) {
        if (name.equals("retention.bytes") && value.strip().matches("-0*[1-9][0-9]*")) {
            return "-1";
        }
        return name.equals("max.message.bytes") && value.strip().equals("0") ? "1" : value;
    }

    static List<DescribeConfigsResourceResult> of(List<TopicSettingValue> settings, BrokerConfigs broker) {
        return settings.stream()
                .filter(setting -> setting.isOverridden() || !MILLRACE_ONLY.contains(setting.name()))
                .map(setting -> config(setting, broker)
                        .setDocumentation(setting.definition().description()))
                .toList();
    }

    private static DescribeConfigsResourceResult config(TopicSettingValue setting, BrokerConfigs broker) {
        List<DescribeConfigsSynonym> synonyms = new ArrayList<>();
        if (setting.isOverridden()) {
            synonyms.add(ConfigHandlers.synonym(setting.name(), setting.value(), ConfigSource.TOPIC_CONFIG));
        }
        // Any other value follows from another setting of the topic.
        if (setting.isOverridden() || setting.value().equals(setting.defaultValue())) {
            setting.definition().kafkaAlias().map(broker::synonyms).ifPresent(synonyms::addAll);
        }
        ConfigType type = ConfigHandlers.typeOf(setting.definition());
        return synonyms.isEmpty()
                ? ConfigHandlers.config(setting.name(), setting.value(), ConfigSource.DEFAULT_CONFIG, type)
                        .setSynonyms(synonyms)
                : ConfigHandlers.config(setting.name(), synonyms, type);
    }
}
