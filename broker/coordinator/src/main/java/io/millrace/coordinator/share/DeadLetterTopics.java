package io.millrace.coordinator.share;

import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.PartitionLimit;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.error.RequestError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The lookup of dead-letter topics, which creates the missing ones. Thread-safe. */
public final class DeadLetterTopics {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    /** These override the broker's defaults for new topics, which could drop dead letters. */
    private static final Map<String, String> SETTINGS =
            Map.of("deduplication.window.ms", "off", "flush.policy", "commit");

    private final Supplier<ClusterMetadata> metadata;
    private final ControllerClient controller;

    public DeadLetterTopics(Supplier<ClusterMetadata> metadata, ControllerClient controller) {
        this.metadata = metadata;
        this.controller = controller;
    }

    /** Returns the partition for a topic's dead letters. Fails while its settings would drop some of them. */
    public CompletionStage<PartitionKey> partitionFor(TopicMetadata source) {
        String name = DeadLetterHeaders.topicOf(source.name());
        return metadata.get()
                .topic(name)
                .<CompletionStage<TopicMetadata>>map(CompletableFuture::completedFuture)
                .orElseGet(() -> create(name, source))
                .thenApply(topic -> partitionOf(topic, 0));
    }

    /** Returns the partition of a topic that a group has named. The topic must exist and have opted in (KIP-1191). */
    PartitionKey named(String name, int sourcePartition) {
        return metadata.get()
                .topic(name)
                .filter(topic -> TopicSettings.of(topic.effectiveSettings()).acceptsDeadLetters())
                .map(topic -> partitionOf(topic, sourcePartition % topic.partitionCount()))
                .orElseThrow(() -> new RequestError.PolicyViolation("cannot write dead letters to topic " + name
                                + "; create it with errors.deadletterqueue.group.enable=true")
                        .asException());
    }

    private static PartitionKey partitionOf(TopicMetadata topic, int partition) {
        TopicSettings settings = TopicSettings.of(topic.effectiveSettings());
        if (settings.isCompacted() || settings.deduplication().isPresent()) {
            throw new RequestError.PolicyViolation("topic " + topic.name()
                            + " would drop dead letters; set cleanup.policy=delete and deduplication.window.ms=off")
                    .asException();
        }
        return new PartitionKey(topic.id(), partition);
    }

    private CompletionStage<TopicMetadata> create(String name, TopicMetadata source) {
        ClusterMetadata cluster = metadata.get();
        PartitionAllowance allowance = new PartitionAllowance(source.owner(), partitionsMax(source, cluster));
        if (allowance.remainingFor(name, cluster) == 0) {
            String problem = "cannot create topic " + name + ": its owner has reached the limit of "
                    + allowance.partitionsMax() + " partitions; delete topics, or create it as a super user";
            return CompletableFuture.failedFuture(new RequestError.PolicyViolation(problem).asException());
        }
        return controller.create(name, 1, source.replicasMin(), List.of(), SETTINGS, allowance, false, TIMEOUT);
    }

    /** An owner at its fair share still gets dead-letter topics, but no nested ones. */
    private static long partitionsMax(TopicMetadata source, ClusterMetadata cluster) {
        long total = PartitionLimit.of(cluster);
        if (TopicName.deadLetterSource(source.name()).isEmpty()) {
            return source.owner().isEmpty() ? Long.MAX_VALUE : total / 5 * 3;
        }
        long others = cluster.topics().values().stream()
                .filter(topic -> !topic.owner().equals(source.owner()))
                .mapToLong(TopicMetadata::partitionCount)
                .sum();
        return Capacity.fairShare(total, others);
    }
}
