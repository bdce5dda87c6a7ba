package io.millrace.node.config;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.setting.Setting;
import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReferenceArray;

/**
 * A direct-mapped cache of parsed topic settings, so that a request need not parse them. An entry can outlive its
 * topic, so it omits the settings without an effect, which are the only long ones. Thread-safe.
 */
public final class TopicSettingsCache {
    private static final int SLOTS = 256;

    private static final Set<String> WITH_EFFECT =
            Set.copyOf(TopicSetting.CATALOG.namesExcept(Setting.Scope.NO_EFFECT));

    private record Parsed(WeakReference<Map<String, String>> overrides, TopicSettings settings) {}

    private final AtomicReferenceArray<Parsed> slots = new AtomicReferenceArray<>(SLOTS);

    public TopicSettings of(TopicMetadata topic) {
        if (topic.effectiveSettings().isEmpty()) {
            return TopicSettings.DEFAULT;
        }
        int slot = Math.floorMod(topic.id(), SLOTS);
        Parsed parsed = slots.get(slot);
        if (parsed == null
                || !topic.effectiveSettings().equals(parsed.overrides().get())) {
            Map<String, String> effective = new HashMap<>(topic.effectiveSettings());
            effective.keySet().retainAll(WITH_EFFECT);
            parsed = new Parsed(new WeakReference<>(topic.effectiveSettings()), TopicSettings.of(effective));
            slots.set(slot, parsed);
        }
        return parsed.settings();
    }
}
