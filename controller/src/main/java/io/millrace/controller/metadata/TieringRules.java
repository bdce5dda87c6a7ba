package io.millrace.controller.metadata;

import io.millrace.controller.setting.Setting;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * The rules for a change of a topic's tiering settings. They depend on the cluster, so unlike those in
 * {@link TopicSettings} they do not apply to stored settings.
 *
 * @param brokerDefaults the values of the settings whose default is in the broker's configuration
 */
public record TieringRules(Set<Integer> brokersWithoutStore, Map<Setting<?>, Long> brokerDefaults) {
    /** Returns whether a topic is tiered, without parsing all of its settings. */
    public static boolean isTiered(TopicMetadata topic) {
        return enablesTiering(topic.settings());
    }

    /** Returns whether a topic with these overrides is tiered. */
    public static boolean enablesTiering(Map<String, String> overrides) {
        return TopicSetting.isEnabled(TopicSetting.REMOTE_STORAGE_ENABLE, overrides);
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
