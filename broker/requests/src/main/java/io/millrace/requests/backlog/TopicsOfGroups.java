package io.millrace.requests.backlog;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The rule for which topics a share group has, in one version of the metadata. Immutable.
 *
 * <p>A group has the topics in which it has cursors, and those that name it in {@code retention.share.groups}. Naming a
 * group needs {@code DESCRIBE} on it, so a stranger cannot add to its counts. A group without any of these topics has
 * the one of its own name. The last two kinds are derived and not stored, so they also apply to the queues of earlier
 * releases.
 */
final class TopicsOfGroups {
    final ClusterMetadata metadata;
    private final Map<Long, TopicMetadata> byId = new HashMap<>();
    private final Map<String, List<TopicMetadata>> byNamedGroup = new HashMap<>();

    /** Takes linear time in the number of topics. */
    TopicsOfGroups(ClusterMetadata metadata) {
        this.metadata = metadata;
        for (TopicMetadata topic : metadata.topics().values()) {
            byId.put(topic.id(), topic);
            for (String group : TopicSettings.retentionGroups(topic.settings())) {
                byNamedGroup.computeIfAbsent(group, _ -> new ArrayList<>(1)).add(topic);
            }
        }
    }

    /** Returns the topics as {@code ShareGroupDescription.topics} defines them, ordered by name. */
    List<TopicMetadata> of(String name, ShareReply.Described group) {
        Map<String, TopicMetadata> topics = new TreeMap<>();
        byNamedGroup.getOrDefault(name, List.of()).forEach(topic -> topics.put(topic.name(), topic));
        for (long id : group.getTopicIdsList()) {
            TopicMetadata topic = byId.get(id);
            if (topic != null) {
                topics.put(topic.name(), topic);
            }
        }
        if (topics.isEmpty()
                && group.getTopicIdsCount() == 0
                && !group.getSettingsOnly()
                && !TopicName.isInternal(name)) {
            return metadata.topic(name).stream().toList();
        }
        return List.copyOf(topics.values());
    }
}
