package io.millrace.coordinator.share;

import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.setting.Setting;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.TopicMemory;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.Retention;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** The lookup of dead-letter topics, which creates the missing ones. Thread-safe. */
public final class DeadLetterTopics {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    /**
     * The settings of every new topic. The broker's defaults could drop dead letters, and the topic must still accept
     * them after its source has got another owner.
     */
    private static final Map<String, String> FIXED = Map.of(
            "deduplication.window.ms", "off", "flush.policy", "commit", TopicSetting.DEAD_LETTER_TARGET.name(), "true");

    /** Dead letters have the same content as the records of their source, and need the same durability. */
    private static final List<Setting<?>> INHERITED = List.of(
            TopicSetting.COMPRESSION_TYPE,
            TopicSetting.COMPRESSION_TYPES,
            TopicSetting.COMPRESSION_THRESHOLD_BYTES,
            TopicSetting.MIN_INSYNC_REPLICAS);

    private final Supplier<ClusterMetadata> metadata;
    private final ControllerClient controller;
    private final TopicMemory memory;
    private final Supplier<Retention> defaultRetention;

    /** @param defaultRetention supplies the broker's current limits for topics that set none */
    public DeadLetterTopics(
            Supplier<ClusterMetadata> metadata,
            ControllerClient controller,
            TopicMemory memory,
            Supplier<Retention> defaultRetention) {
        this.defaultRetention = defaultRetention;
        this.metadata = metadata;
        this.controller = controller;
        this.memory = memory;
    }

    /** Returns the partition for a topic's dead letters. Fails while it would drop some, or does not accept them. */
    public CompletionStage<PartitionKey> partitionFor(TopicMetadata source) {
        String name = DeadLetterHeaders.topicOf(source.name());
        return metadata.get()
                .topic(name)
                .<CompletionStage<TopicMetadata>>map(CompletableFuture::completedFuture)
                .orElseGet(() -> create(name, source))
                .thenApply(topic -> partitionOf(requireConsent(topic, source), 0, /* renamesHeader= */ false));
    }

    /**
     * Checks that the topic's owner agrees to the dead letters. As in KIP-1191, the consumers need no right on the
     * topic, so its name alone must not let them write to a topic of another tenant. A topic without an owner was
     * created by an operator, or by the broker.
     */
    private static TopicMetadata requireConsent(TopicMetadata topic, TopicMetadata source) {
        if (!topic.owner().isEmpty()
                && !topic.owner().equals(source.owner())
                && !TopicSettings.of(topic.effectiveSettings()).acceptsDeadLetters()) {
            throw new RequestError.PolicyViolation("cannot write dead letters to topic " + topic.name()
                            + ", because it has another owner than " + source.name()
                            + "; set errors.deadletterqueue.group.enable=true on it")
                    .asException();
        }
        return topic;
    }

    /** Returns the partition of a topic that a group has named. The topic must exist and have opted in (KIP-1191). */
    PartitionKey named(String name, int sourcePartition) {
        return metadata.get()
                .topic(name)
                .filter(topic -> TopicSettings.of(topic.effectiveSettings()).acceptsDeadLetters())
                .map(topic -> partitionOf(topic, sourcePartition % topic.partitionCount(), /* renamesHeader= */ true))
                .orElseThrow(() -> new RequestError.PolicyViolation("cannot write dead letters to topic " + name
                                + "; create it with errors.deadletterqueue.group.enable=true")
                        .asException());
    }

    /** Returns the header by which a topic deduplicates. The topic never skips a record without it. */
    static Optional<String> deduplicationHeader(TopicMetadata topic) {
        return Optional.ofNullable(topic.effectiveSettings().get(TopicSetting.DEDUPLICATION_HEADER.name()));
    }

    private static PartitionKey partitionOf(TopicMetadata topic, int partition, boolean renamesHeader) {
        whyLettersAreDropped(topic, renamesHeader).ifPresent(problem -> {
            throw new RequestError.PolicyViolation(problem).asException();
        });
        return new PartitionKey(topic.id(), partition);
    }

    /** @param renamesHeader whether the writer renames the topic's {@link #deduplicationHeader} in each dead letter */
    static Optional<String> whyLettersAreDropped(TopicMetadata topic, boolean renamesHeader) {
        TopicSettings settings = TopicSettings.of(topic.effectiveSettings());
        boolean avoidsDeduplication =
                renamesHeader && deduplicationHeader(topic).isPresent();
        return settings.isCompacted() || (settings.deduplication().isPresent() && !avoidsDeduplication)
                ? Optional.of("topic " + topic.name()
                        + " would drop dead letters; set cleanup.policy=delete and deduplication.window.ms=off")
                : Optional.empty();
    }

    private CompletionStage<TopicMetadata> create(String name, TopicMetadata source) {
        PartitionAllowance allowance;
        try {
            allowance = memory.allowance(name, 1, Owner.ofAccount(source.owner()));
        } catch (ApiException full) {
            String problem = "cannot create topic " + name + ": "
                    + full.error().describe().message();
            return CompletableFuture.failedFuture(new RequestError.PolicyViolation(problem).asException());
        }
        Map<String, String> settings = settingsFor(source.settings(), source.replicasMin(), defaultRetention.get());
        return controller.create(
                name, 1, source.replicasMin(), List.of(), settings, Map.of(), allowance, false, TIMEOUT);
    }

    /**
     * Returns the overrides of a new dead-letter topic. It inherits a retention limit from its source only if that
     * limit keeps at least as much as the broker's default. A dead letter waits for an operator, so it must not expire
     * early just because the source's records are short-lived.
     *
     * <p>Apart from {@link #INHERITED}, the source's other settings do not apply. Compaction and deduplication would
     * drop dead letters. Limits on sizes, timestamps and schemas are meant for producers. Tiering cannot be turned off
     * again, so an operator decides on it.
     */
    static Map<String, String> settingsFor(Map<String, String> sourceOverrides, int replicas, Retention byDefault) {
        TopicSettings source = TopicSettings.of(sourceOverrides);
        Set<String> inherited = INHERITED.stream().map(Setting::name).collect(Collectors.toCollection(HashSet::new));
        if (source.retentionMillis().orElse(Long.MIN_VALUE) >= byDefault.maxAgeMillis()) {
            inherited.add(TopicSetting.RETENTION_MS.name());
        }
        if (source.retentionBytes().orElse(Long.MIN_VALUE) >= byDefault.maxBytes()) {
            inherited.add(TopicSetting.RETENTION_BYTES.name());
        }
        Map<String, String> settings = new TreeMap<>(sourceOverrides);
        settings.keySet().retainAll(inherited);
        // The controller refuses a topic that requires more replicas than it has.
        settings.replace(
                TopicSetting.MIN_INSYNC_REPLICAS.name(),
                Integer.toString(Math.min(source.minInSyncReplicas(), replicas)));
        settings.putAll(FIXED);
        return settings;
    }
}
