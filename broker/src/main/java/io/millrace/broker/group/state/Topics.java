package io.millrace.broker.group.state;

import io.millrace.broker.routing.PartitionKey;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/** The part of the cluster metadata that groups need. It excludes internal topics, which cannot be subscribed to. */
public final class Topics {
    public static final Topics NONE = new Topics(List.of(), 0);

    /**
     * A topic.
     *
     * @param racks the racks of each partition's replicas
     */
    public record Topic(String name, long id, List<Set<String>> racks) {
        public Topic {
            racks = racks.stream().map(Set::copyOf).toList();
        }
    }

    private final SortedMap<String, Topic> byName = new TreeMap<>();
    private final SortedMap<Long, Topic> byId = new TreeMap<>();
    private final long asOf;

    /**
     * Creates a snapshot.
     *
     * @param asOf the metadata log index; a missing topic whose id is not above it has been deleted
     */
    public Topics(Collection<Topic> topics, long asOf) {
        topics.forEach(topic -> {
            byName.put(topic.name(), topic);
            byId.put(topic.id(), topic);
        });
        this.asOf = asOf;
    }

    public static Topics of(ClusterMetadata metadata) {
        List<Topic> topics = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            if (!TopicName.isInternal(topic.name())) {
                List<Set<String>> racks = new ArrayList<>();
                for (List<Integer> replicas : topic.partitions()) {
                    Set<String> near = new HashSet<>();
                    replicas.forEach(broker -> metadata.broker(broker)
                            .flatMap(BrokerRegistration::rack)
                            .ifPresent(near::add));
                    racks.add(near);
                }
                topics.add(new Topic(topic.name(), topic.id(), racks));
            }
        }
        return new Topics(topics, metadata.appliedIndex());
    }

    /** Returns whether both snapshots have the same topics, regardless of their index. */
    public boolean hasSameAs(Topics other) {
        return byName.equals(other.byName);
    }

    Collection<Topic> all() {
        return byName.values();
    }

    Optional<Topic> named(String name) {
        return Optional.ofNullable(byName.get(name));
    }

    Optional<Topic> withId(long id) {
        return Optional.ofNullable(byId.get(id));
    }

    boolean isGone(PartitionKey partition) {
        return partition.topicId() <= asOf && !byId.containsKey(partition.topicId());
    }
}
