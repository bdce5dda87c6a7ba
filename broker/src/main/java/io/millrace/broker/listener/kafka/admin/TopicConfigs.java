package io.millrace.broker.listener.kafka.admin;

import io.millrace.api.admin.TopicSettingValue;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import io.millrace.shaded.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsSynonym;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import io.millrace.shaded.kafka.common.requests.DescribeConfigsResponse.ConfigType;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** A topic's settings as Kafka configs, with the broker configs from which they inherit. */
final class TopicConfigs {
    /** Tools copy a topic's configs to Kafka, which refuses these. They are listed only if they are set. */
    private static final Set<String> MILLRACE_ONLY =
            Set.of("flush.policy", "compression.types", "compression.threshold.bytes", "deduplication.window.ms");

    private TopicConfigs() {}

    static List<DescribeConfigsResourceResult> of(List<TopicSettingValue> settings, BrokerConfigs broker) {
        return settings.stream()
                .filter(setting -> setting.isOverridden() || !MILLRACE_ONLY.contains(setting.name()))
                .map(setting -> config(setting, broker).setDocumentation(setting.documentation()))
                .toList();
    }

    private static DescribeConfigsResourceResult config(TopicSettingValue setting, BrokerConfigs broker) {
        List<DescribeConfigsSynonym> synonyms = new ArrayList<>();
        if (setting.isOverridden()) {
            synonyms.add(ConfigHandlers.synonym(setting.name(), setting.value(), ConfigSource.TOPIC_CONFIG));
        }
        // Any other value follows from another setting of the topic.
        if (setting.isOverridden() || setting.value().equals(setting.defaultValue())) {
            brokerName(setting.name()).map(broker::synonyms).ifPresent(synonyms::addAll);
        }
        ConfigType type = ConfigType.valueOf(setting.type());
        return synonyms.isEmpty()
                ? ConfigHandlers.config(setting.name(), setting.value(), ConfigSource.DEFAULT_CONFIG, type)
                        .setSynonyms(synonyms)
                : ConfigHandlers.config(setting.name(), synonyms, type);
    }

    /** Returns Kafka's name of the broker config that holds the default of a topic setting. */
    static Optional<String> brokerName(String name) {
        return Optional.ofNullable(
                switch (name) {
                    case "cleanup.policy",
                            "retention.ms",
                            "retention.bytes",
                            "segment.bytes",
                            "local.retention.ms",
                            "local.retention.bytes",
                            "message.timestamp.type",
                            "message.timestamp.after.max.ms",
                            "message.timestamp.before.max.ms",
                            "preallocate",
                            "index.interval.bytes" -> "log." + name;
                    case "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms" ->
                        "log.cleaner." + name;
                    case "compression.type",
                            "compression.gzip.level",
                            "compression.lz4.level",
                            "compression.zstd.level",
                            "min.insync.replicas",
                            "unclean.leader.election.enable",
                            "max.decompressed.message.bytes" -> name;
                    case "min.cleanable.dirty.ratio" -> "log.cleaner.min.cleanable.ratio";
                    case "flush.messages" -> "log.flush.interval.messages";
                    case "file.delete.delay.ms" -> "log.segment.delete.delay.ms";
                    case "segment.index.bytes" -> "log.index.size.max.bytes";
                    case "max.message.bytes" -> "message.max.bytes";
                    default -> null;
                });
    }
}
