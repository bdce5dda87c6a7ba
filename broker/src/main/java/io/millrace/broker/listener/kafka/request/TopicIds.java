package io.millrace.broker.listener.kafka.request;

import io.millrace.errors.ClusterError;
import io.millrace.shaded.kafka.common.Uuid;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * The mapping between topic ids and Kafka's topic UUIDs. A UUID consists of 64 bits that are derived from the cluster
 * id, followed by the topic id. A UUID from another cluster therefore matches no topic. Thread-safe.
 */
public final class TopicIds {
    private final Supplier<Optional<String>> clusterId;

    /** Zero until the cluster id is known. */
    private volatile long clusterBits;

    /** Creates a mapping. Its methods throw BROKER_NOT_READY while the cluster id is empty. */
    public TopicIds(Supplier<Optional<String>> clusterId) {
        this.clusterId = clusterId;
    }

    public Uuid toUuid(long topicId) {
        return new Uuid(clusterBits(), topicId);
    }

    /** Returns the topic id, or empty if the UUID is zero or belongs to another cluster. The topic may not exist. */
    public OptionalLong toTopicId(Uuid uuid) {
        return uuid.getMostSignificantBits() == clusterBits()
                ? OptionalLong.of(uuid.getLeastSignificantBits())
                : OptionalLong.empty();
    }

    /** Threads may race to set the field, but they compute the same value. */
    private long clusterBits() {
        if (clusterBits == 0) {
            String id = clusterId
                    .get()
                    .orElseThrow(() ->
                            new ClusterError.BrokerNotReady(List.of("it has not joined a cluster")).asException());
            // The UUID's version bits are not zero. Without the sign bit, the Base64 form cannot start with a dash.
            clusterBits =
                    UUID.nameUUIDFromBytes(id.getBytes(StandardCharsets.UTF_8)).getMostSignificantBits()
                            & Long.MAX_VALUE;
        }
        return clusterBits;
    }
}
