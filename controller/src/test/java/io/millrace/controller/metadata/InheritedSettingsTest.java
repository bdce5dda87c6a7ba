package io.millrace.controller.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.model.Payload;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class InheritedSettingsTest {
    private static final Map<String, String> COMPACT = Map.of("topic.cleanup.policy", "compact");

    private static ClusterMetadata cluster(Map<String, String> dynamic, Map<String, String> overrides) {
        NavigableMap<String, TopicMetadata> topics = new TreeMap<>();
        for (String name : List.of("t", "t.dlq", TopicName.GROUPS)) {
            topics.put(
                    name,
                    new TopicMetadata(
                            name,
                            topics.size() + 1,
                            new UUID(0, topics.size()),
                            1,
                            List.of(List.of(1)),
                            new TreeMap<>(overrides)));
        }
        return new ClusterMetadata(
                Optional.of("c"),
                1,
                OptionalInt.of(1),
                new TreeMap<>(),
                new TreeSet<>(),
                topics,
                settings(dynamic),
                false,
                MetadataQuorum.UNKNOWN,
                SecurityMetadata.EMPTY,
                FeatureRange.SUPPORTED.max(),
                MemberDecisions.NONE,
                ClusterRole.INITIAL,
                9);
    }

    private static DynamicSettings settings(Map<String, String> dynamic) {
        return DynamicSettings.NONE.with(OptionalInt.empty(), new TreeMap<>(dynamic));
    }

    @Test
    void existingTopicsFollowTheDefaultUntilItIsRemoved() {
        ClusterMetadata compacting = cluster(COMPACT, Map.of());
        assertThat(compacting.topics().values())
                .filteredOn(topic -> !topic.effectiveSettings().isEmpty())
                .extracting(TopicMetadata::name)
                .containsExactly("t");

        var reset = new MetadataCommand.SetBrokerSettings(1, OptionalInt.empty(), new TreeMap<>());
        assertThat(compacting.apply(10, reset).next().topics().values())
                .allMatch(topic -> topic.effectiveSettings().isEmpty());
    }

    @Test
    void namedDeadLetterTopicDoesNotInheritCompaction() {
        InheritedSettings defaults = InheritedSettings.of(COMPACT);
        assertThat(defaults.applyTo("dlq.t", Map.of("errors.deadletterqueue.group.enable", "true")))
                .doesNotContainKey("cleanup.policy");
        assertThat(defaults.applyTo("dlq.t", Map.of("errors.deadletterqueue.group.enable", "false")))
                .containsEntry("cleanup.policy", "compact");
    }

    @Test
    void overrideWins() {
        assertThat(cluster(COMPACT, Map.of("cleanup.policy", "delete"))
                        .topic("t")
                        .orElseThrow()
                        .effectiveSettings())
                .isEqualTo(Map.of("cleanup.policy", "delete"));
    }

    @Test
    void snapshotStoresTheDefaultOnlyOnce() {
        Payload snapshot = MetadataCodec.encodeState(cluster(COMPACT, Map.of()));
        assertThat(new String(snapshot.array(), StandardCharsets.UTF_8)).containsOnlyOnce("compact");
    }

    @Test
    void defaultMustFitEveryTopic() {
        assertThat(InheritedSettings.validate(settings(COMPACT), cluster(Map.of(), Map.of())))
                .isEmpty();
        assertThat(InheritedSettings.validate(
                        settings(COMPACT), cluster(Map.of(), Map.of("remote.storage.enable", "true"))))
                .get()
                .asString()
                .contains("conflicts with topic t:");
        assertThat(InheritedSettings.validate(settings(Map.of("topic.segment.ms", "x")), cluster(Map.of(), Map.of())))
                .isPresent();
    }
}
