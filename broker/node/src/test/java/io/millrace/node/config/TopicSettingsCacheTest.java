package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class TopicSettingsCacheTest {
    @Test
    void entryOmitsTheListsOfThrottledReplicas() {
        var settings = new TreeMap<>(Map.of("segment.ms", "5", "leader.replication.throttled.replicas", "0:1,1:1"));
        var topic = new TopicMetadata("t", 1, new UUID(0, 1), 1, List.of(List.of(1)), settings);
        var cache = new TopicSettingsCache();

        assertThat(cache.of(topic))
                .isEqualTo(TopicSettings.of(Map.of("segment.ms", "5")))
                .isSameAs(cache.of(topic));
    }
}
