package io.millrace.node.capacity;

import static io.millrace.controller.api.PartitionAllowance.HEAP_BYTES_PER_PASSIVE_REPLICA;
import static io.millrace.controller.api.PartitionAllowance.REPLICATION_FACTOR;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.RequestError;
import io.millrace.protocol.TopicName;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The metadata of all topics and the replicas that are assigned to this broker, as two kinds of a {@link MemoryPool}
 * (docs/scale.md). A topic counts for its owner, also if another principal expands it. Dead-letter topics are a kind of
 * their own, so that an owner whose other topics have filled its share can still get them.
 *
 * <p>The controller places the replicas and does not know the pools. The broker that receives a request therefore
 * converts its own free memory into a number of partitions, and assumes that the other brokers are like it.
 * Thread-safe.
 */
public final class TopicMemory {
    /** The heap of a topic and of each of its partitions, on a broker that has none of its replicas. */
    private static final int TOPIC_BYTES = 512;

    private static final int PARTITION_BYTES = 48;

    private final MemoryPool.Kind topics;
    private final MemoryPool.Kind deadLetterTopics;
    private final int brokerId;
    private final Supplier<ClusterMetadata> metadata;

    /** The sum of {@link PartitionAllowance#weightOf} for each owner. */
    private final Map<String, Long> partitionsByOwner = new HashMap<>();

    private ClusterMetadata counted = ClusterMetadata.EMPTY;

    public TopicMemory(MemoryPool pool, int brokerId, Supplier<ClusterMetadata> metadata) {
        this.topics = pool.kind("topic_bytes");
        this.deadLetterTopics = pool.kind("dead_letter_topic_bytes");
        this.brokerId = brokerId;
        this.metadata = metadata;
    }

    /** Charges the pool for the latest metadata. It compares all topics if the metadata has changed. */
    public synchronized void refresh() {
        ClusterMetadata latest = metadata.get();
        if (latest.appliedIndex() != counted.appliedIndex()) {
            countMissing(counted, latest, -1);
            countMissing(latest, counted, 1);
            counted = latest;
        }
    }

    private void countMissing(ClusterMetadata from, ClusterMetadata other, int sign) {
        for (TopicMetadata topic : from.topics().values()) {
            if (!topic.equals(
                    other.topics().get(topic.name()))) { // cheap, because an unchanged topic is the same object
                kindOf(topic.name()).add(topic.owner(), sign * heapBytesOf(topic));
                partitionsByOwner.merge(topic.owner(), sign * PartitionAllowance.weightOf(topic), Long::sum);
                partitionsByOwner.remove(topic.owner(), 0L);
            }
        }
    }

    private long heapBytesOf(TopicMetadata topic) {
        long replicas = IntStream.range(0, topic.partitionCount())
                .filter(partition -> topic.hasReplicaOn(brokerId, partition))
                .count();
        long metadataBytes = TOPIC_BYTES + (long) PARTITION_BYTES * topic.partitionCount();
        // The estimate of a replica includes its part of the metadata.
        return PartitionAllowance.settingsBytesOf(topic)
                + Math.max(metadataBytes, replicas * HEAP_BYTES_PER_PASSIVE_REPLICA);
    }

    /** A chain of dead-letter topics, such as {@code t.dlq.dlq}, must not take the memory of the first ones. */
    private MemoryPool.Kind kindOf(String topic) {
        return TopicName.deadLetterSource(topic)
                        .filter(source -> TopicName.deadLetterSource(source).isEmpty())
                        .isPresent()
                ? deadLetterTopics
                : topics;
    }

    /** Returns the heap that one more partition takes on the average broker. */
    private long bytesPerPartition() {
        int brokers = Math.max(REPLICATION_FACTOR, counted.activeBrokers().size());
        return Math.max(PARTITION_BYTES, HEAP_BYTES_PER_PASSIVE_REPLICA * REPLICATION_FACTOR / brokers);
    }

    /**
     * Returns the limit that the controller must check when a topic is created or changed.
     *
     * @param partitions the topic's partition count after the request
     * @throws io.millrace.errors.ApiException POLICY_VIOLATION if the topic cannot grow to this size
     */
    public synchronized PartitionAllowance allowance(String topic, int partitions, Owner caller) {
        refresh();
        Optional<TopicMetadata> existing = counted.topic(topic);
        String owner = existing.map(TopicMetadata::owner).orElse(MemoryPool.EXEMPT);
        String payer = caller.exempt() || owner.isEmpty() ? caller.account() : owner;
        MemoryPool.Kind kind = kindOf(topic);
        int added = partitions - existing.map(TopicMetadata::partitionCount).orElse(0);
        long addedBytes = added * bytesPerPartition();
        long availableBytes = kind.available(payer);
        // The controller reports a count that no heap would allow.
        if (addedBytes > availableBytes && partitions <= ClusterMetadata.PARTITIONS_PER_TOPIC_MAX) {
            var full = new RequestError.PolicyViolation("there is no memory for " + added + " more partitions");
            throw RequestError.FairShareExceeded.ofMemory(kind, payer, addedBytes, full)
                    .asException();
        }
        // This counts the same topics as the controller does. A super user can also expand those of other owners.
        long held = payer.isEmpty()
                ? partitionsByOwner.values().stream().mapToLong(Long::longValue).sum()
                : partitionsByOwner.getOrDefault(payer, 0L)
                        + (payer.equals(owner)
                                ? 0
                                : existing.map(PartitionAllowance::weightOf).orElse(0L));
        return new PartitionAllowance(payer, held + availableBytes / bytesPerPartition());
    }

    /** Returns the capacity {@code partitions}. Its limit is what all free memory of the pool would hold. */
    public synchronized CapacityUsage usage() {
        refresh();
        long used =
                partitionsByOwner.values().stream().mapToLong(Long::longValue).sum();
        return CapacityUsage.of(
                "partitions", used, used + topics.pool().free() / bytesPerPartition(), partitionsByOwner);
    }
}
