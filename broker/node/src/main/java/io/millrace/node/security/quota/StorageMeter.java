package io.millrace.node.security.quota;

import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.TopicName;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The measurement of the disk space that each owner's topics take (docs/dev/requests.md#storage-quotas). It builds
 * this broker's reports for the usage exchange, and adds up those of all brokers. It reads no files. Thread-safe.
 */
public final class StorageMeter {
    private final int brokerId;
    private final Supplier<ClusterMetadata> metadata;
    private final Function<String, Map<String, Long>> reports;
    private Map<Long, String> ownersByTopicId = Map.of();
    private long ownersIndex = -1;

    /** @param reports returns the latest report for a key, by owner */
    public StorageMeter(int brokerId, Supplier<ClusterMetadata> metadata, Function<String, Map<String, Long>> reports) {
        this.brokerId = brokerId;
        this.metadata = metadata;
        this.reports = reports;
    }

    /**
     * Returns the report of this broker's replicas.
     *
     * @param replicas visits each replica with its size in bytes; not called if no topic has an owner
     */
    public Map<String, Map<String, Long>> reportReplicas(Consumer<ObjLongConsumer<ReplicaId>> replicas) {
        Map<Long, String> owners = owners();
        Map<String, Long> bytes = new HashMap<>();
        if (!owners.isEmpty()) {
            replicas.accept((replica, size) -> {
                String owner = owners.get(replica.topicId());
                if (owner != null && size > 0) {
                    bytes.merge(owner, size, Long::sum);
                }
            });
        }
        return Map.of(replicasKey(brokerId), bytes);
    }

    /**
     * Returns the report of the pending scheduled messages that this broker coordinates, with all their replicas.
     *
     * @param payloadBytes the size of one copy, by the id of the target topic
     */
    public Map<String, Map<String, Long>> reportScheduled(Map<Long, Long> payloadBytes) {
        Map<Long, String> owners = owners();
        int copies = metadata.get()
                .topic(TopicName.SCHEDULER_PAYLOADS)
                .map(TopicMetadata::effectiveReplicationFactor)
                .orElse(1);
        Map<String, Long> bytes = new HashMap<>();
        payloadBytes.forEach((topicId, size) -> {
            String owner = owners.get(topicId);
            if (owner != null) {
                bytes.merge(owner, size * copies, Long::sum);
            }
        });
        return Map.of(scheduledKey(brokerId), bytes);
    }

    /**
     * Returns the bytes of each owner's replicas in the whole cluster. An unreachable broker's last report counts,
     * because its replicas still exist.
     */
    public Map<String, Long> replicaBytes() {
        return sum(metadata.get().brokers().entrySet().stream()
                .filter(broker -> !broker.getValue().declaredLost())
                .map(broker -> replicasKey(broker.getKey())));
    }

    /**
     * Returns the bytes of each owner's scheduled messages. An unreachable broker's report is ignored, because other
     * brokers take over its schedulers.
     */
    public Map<String, Long> scheduledBytes(IntPredicate alive) {
        return sum(
                metadata.get().brokers().keySet().stream().filter(alive::test).map(StorageMeter::scheduledKey));
    }

    private Map<String, Long> sum(Stream<String> keys) {
        Map<String, Long> total = new HashMap<>();
        keys.forEach(key -> reports.apply(key).forEach((owner, bytes) -> total.merge(owner, bytes, Long::sum)));
        return total;
    }

    /** Names the owner whose topics take the most space on this broker, if any topic has an owner. */
    public Optional<String> describeLargestOwner() {
        return reports.apply(replicasKey(brokerId)).entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(largest -> "the largest owner is " + ClientText.escape(largest.getKey()) + " with "
                        + ByteSize.format(largest.getValue()));
    }

    private synchronized Map<Long, String> owners() {
        ClusterMetadata current = metadata.get();
        if (current.appliedIndex() != ownersIndex) {
            Map<Long, String> owners = new HashMap<>();
            for (TopicMetadata topic : current.topics().values()) {
                if (!topic.owner().isEmpty()) {
                    owners.put(topic.id(), topic.owner());
                }
            }
            ownersByTopicId = owners;
            ownersIndex = current.appliedIndex();
        }
        return ownersByTopicId;
    }

    private static String replicasKey(int broker) {
        return "disk/" + broker;
    }

    private static String scheduledKey(int broker) {
        return "scheduled/" + broker;
    }
}
