package io.millrace.controller.metadata;

import io.millrace.controller.setting.Setting;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * The rules for a change of a topic's tiering settings, and of the other settings that need a feature level.
 * They depend on the cluster, so unlike those in
 * {@link TopicSettings} they do not apply to stored settings.
 *
 * @param brokerDefaults the values of the settings whose default is in the broker's configuration
 */
public record TieringRules(int featureLevel, Set<Integer> brokersWithoutStore, Map<Setting<?>, Long> brokerDefaults) {
    private static final List<String> UNKNOWN_AT_LEVEL_1 = List.of(
            TopicSetting.REMOTE_UPLOAD_INTERVAL_MS.name(),
            TopicSetting.REMOTE_RESTORE_SOURCE.name(),
            TopicSetting.KEY_SCHEMA_VALIDATION.name(),
            TopicSetting.VALUE_SCHEMA_VALIDATION.name(),
            TopicSetting.SCHEMA_VALIDATION_SUBJECTS.name());

    private static final List<String> UNKNOWN_AT_LEVEL_2 = List.of(
            TopicSetting.DEAD_LETTER_TARGET.name(),
            TopicSetting.REMOTE_COPY_LAG_MS.name(),
            TopicSetting.REMOTE_COPY_LAG_BYTES.name());

    /** Returns whether a topic is tiered, without parsing all of its settings. */
    public static boolean isTiered(TopicMetadata topic) {
        return enablesTiering(topic.settings());
    }

    /** Returns whether a topic with these overrides is tiered. */
    public static boolean enablesTiering(Map<String, String> overrides) {
        String value = overrides.get(TopicSetting.REMOTE_STORAGE_ENABLE.name());
        return value != null && Boolean.parseBoolean(value.strip());
    }

    /** Returns whether a cluster at this level may have brokers that do not know the name of a setting. */
    public static boolean isTooNew(String name, int featureLevel) {
        return (featureLevel < FeatureRange.TIERED_STORAGE && UNKNOWN_AT_LEVEL_1.contains(name))
                || (featureLevel < FeatureRange.KAFKA_4_4_SETTINGS && UNKNOWN_AT_LEVEL_2.contains(name));
    }

    /** @throws IllegalArgumentException if a new topic cannot have these overrides; the message is for the user */
    public void checkCreate(Map<String, String> overrides) {
        check(false, overrides);
    }

    /** @throws IllegalArgumentException if the topic cannot get these overrides; the message is for the user */
    public void checkAlter(TopicMetadata topic, Map<String, String> overrides) {
        String source = TopicSetting.REMOTE_RESTORE_SOURCE.name();
        if (!Objects.equals(topic.settings().get(source), overrides.get(source))) {
            throw new IllegalArgumentException(source + " cannot be changed. Only 'millrace topic restore' sets it");
        }
        if (!overrides.equals(topic.effectiveSettings())) {
            check(isTiered(topic), overrides);
        }
    }

    private void check(boolean wasTiered, Map<String, String> overrides) {
        TopicSettings settings = TopicSettings.of(overrides);
        if (featureLevel < FeatureRange.TIERED_STORAGE
                && (settings.isTiered() || UNKNOWN_AT_LEVEL_1.stream().anyMatch(overrides::containsKey))) {
            throw new IllegalArgumentException(
                    "the settings of tiered storage and schema validation need feature level "
                            + FeatureRange.TIERED_STORAGE + ", but the cluster has level " + featureLevel
                            + ". Upgrade all brokers, and then run 'millrace cluster features upgrade'");
        }
        for (String name : UNKNOWN_AT_LEVEL_2) {
            if (overrides.containsKey(name) && isTooNew(name, featureLevel)) {
                throw new IllegalArgumentException(
                        FeatureRange.needsLevel(name, FeatureRange.KAFKA_4_4_SETTINGS, featureLevel));
            }
        }
        if (settings.isTiered()) {
            if (!wasTiered && !brokersWithoutStore.isEmpty()) {
                throw new IllegalArgumentException("remote.storage.enable=true needs an object store on every broker."
                        + " Start brokers " + brokersWithoutStore + " with millrace.remote-storage.url");
            }
            checkLocalLimit(settings, TopicSetting.LOCAL_RETENTION_MS, TopicSetting.RETENTION_MS);
            checkLocalLimit(settings, TopicSetting.LOCAL_RETENTION_BYTES, TopicSetting.RETENTION_BYTES);
        } else if (wasTiered || settings.restoreSource().isPresent()) {
            throw new IllegalArgumentException("remote.storage.enable cannot be turned off, because some records may"
                    + " exist only in the object store. To pause uploads, set remote.log.copy.disable=true");
        }
    }

    private void checkLocalLimit(TopicSettings settings, Setting<Long> local, Setting<Long> total) {
        long limit = settings.override(total).orElse(brokerDefaults.getOrDefault(total, TopicSettings.NO_LIMIT));
        if (settings.hasRetention() && settings.localLimit(local, limit) > limit) {
            throw new IllegalArgumentException(local.name() + " is "
                    + total.type().format(settings.localLimit(local, limit)) + ", which exceeds " + total.name()
                    + " of " + limit + ". Lower it, or set it to -2 for the same limit");
        }
    }
}
