package io.millrace.coordinator.share.state;

import com.google.common.base.Suppliers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** The settings of topics that affect their share groups, in one version of the cluster's metadata. */
public final class TopicPolicies {
    static final TopicPolicies NONE = new TopicPolicies(ClusterMetadata.EMPTY);

    /** An SQS queue with its {@code MessageRetentionPeriod}. */
    public record ExpiringQueue(TopicMetadata topic, long periodMillis) {}

    private final ClusterMetadata metadata;
    private final Supplier<Map<Long, TopicMetadata>> topicsById;

    public TopicPolicies(ClusterMetadata metadata) {
        this.metadata = metadata;
        this.topicsById = Suppliers.memoize(
                () -> metadata.topics().values().stream().collect(Collectors.toMap(TopicMetadata::id, it -> it)));
    }

    /** Returns the SQS queue with a group's name, if its messages expire. */
    public Optional<ExpiringQueue> expiringQueue(String group) {
        return metadata.topic(group)
                .filter(topic -> TopicSettings.isSqsQueue(topic.settings())
                        && topic.settings().containsKey(TopicSetting.RETENTION_MS.name()))
                .map(topic -> new ExpiringQueue(
                        topic,
                        TopicSettings.of(topic.settings()).retentionMillis().orElseThrow()))
                .filter(queue -> queue.periodMillis() != TopicSettings.NO_LIMIT);
    }

    boolean exists(long topicId) {
        return topicsById.get().containsKey(topicId);
    }

    /** Returns a topic's {@code retention.share.groups}, which are none for an unknown topic. */
    Set<String> retentionGroups(long topicId) {
        TopicMetadata topic = topicsById.get().get(topicId);
        return topic == null ? Set.of() : TopicSettings.retentionGroups(topic.settings());
    }
}
