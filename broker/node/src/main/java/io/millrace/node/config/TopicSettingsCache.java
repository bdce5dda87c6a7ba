package io.millrace.node.config;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReferenceArray;

/** A direct-mapped cache of parsed topic settings, so that a request need not parse them. Thread-safe. */
public final class TopicSettingsCache {
    private static final int SLOTS = 256;

    private record Parsed(Map<String, String> overrides, TopicSettings settings) {}

    private final AtomicReferenceArray<Parsed> slots = new AtomicReferenceArray<>(SLOTS);

    public TopicSettings of(TopicMetadata topic) {
        if (topic.effectiveSettings().isEmpty()) {
            return TopicSettings.DEFAULT;
        }
        int slot = Math.floorMod(topic.id(), SLOTS);
        Parsed parsed = slots.get(slot);
        if (parsed == null || !parsed.overrides().equals(topic.effectiveSettings())) {
            parsed = new Parsed(topic.effectiveSettings(), TopicSettings.of(topic.effectiveSettings()));
            slots.set(slot, parsed);
        }
        return parsed.settings();
    }
}
