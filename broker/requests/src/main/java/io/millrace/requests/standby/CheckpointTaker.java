package io.millrace.requests.standby;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.InheritedSettings;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.errors.ApiException;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.Sha256;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TakeCheckpointRequest;
import io.millrace.protocol.v1.TransactionLinks;
import io.millrace.requests.request.RequestContext;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * One call of {@code TakeCheckpoint} (docs/dev/recovery.md#checkpoints). Whatever records work as done is read
 * before the output of that work:
 *
 * <pre>
 *                       ┌───────────────── commits are paused ─────────────────┐
 * share groups, routes ─▶ consumer groups ─▶ scheduled messages ─▶ topics, logs ─▶ schemas, security
 * </pre>
 *
 * <p>The steps run one after the other. Within a step, several threads add results under this object's lock.
 */
final class CheckpointTaker {
    /** The keys of the defaults that change existing topics, beside those of {@link InheritedSettings}. */
    private static final Set<String> LIMIT_DEFAULTS = Set.of("retention-time", "max-storage-size", "max-message-size");

    private static final Set<String> OTHER_DEFAULTS = Set.of(
            "flush-interval",
            "deduplication",
            "default-partitions",
            "auto-create-topics",
            "compression.type",
            "compression.threshold",
            "partition.producer-expiry");

    /** The shortest time that a step waits for a leader. */
    private static final long STEP_MILLIS_MIN = 5_000;

    private static final int LOOKUPS_IN_FLIGHT_MAX = 512;
    private static final int ITEM_READS_IN_FLIGHT_MAX = 16;
    private static final int REASONS_MAX = 20;

    /** Half of what a client accepts. The caller keeps these items, and gets the others with its next call. */
    private static final long ITEM_BYTES_MAX = 32 << 20;

    /** When a kind of coordinator is read. */
    private enum Step {
        POSITIONS,
        GROUP_OFFSETS,
        OUTPUTS,
        DEFINITIONS
    }

    private final StateCopyApi api;
    private final TakeCheckpointRequest request;
    private final RequestContext caller;
    private final ClusterMetadata first;
    private final Fence fence;
    private final String pauseId = UUID.randomUUID().toString();
    private final Set<Long> knownVersions = new HashSet<>();
    private final Checkpoint.Builder result = Checkpoint.newBuilder();

    /** By topic id. A failure counts only if the topic still exists at the end. */
    private final Map<Long, String> unreadableLogs = new ConcurrentHashMap<>();

    private long itemBytes;

    /** @param first metadata that includes every change from before the request */
    CheckpointTaker(StateCopyApi api, TakeCheckpointRequest request, RequestContext caller, ClusterMetadata first) {
        this.api = api;
        this.request = request;
        this.caller = caller;
        this.first = first;
        this.fence = Fence.newBuilder().setMetadataIndex(first.appliedIndex()).build();
        for (ByteBuffer known = request.getKnownVersions().asReadOnlyByteBuffer(); known.remaining() >= Long.BYTES; ) {
            knownVersions.add(known.getLong());
        }
    }

    private static Step stepOf(CoordinatorKind kind) {
        return switch (kind) {
            case SHARES, ROUTES -> Step.POSITIONS;
            case GROUPS, TRANSACTIONS -> Step.GROUP_OFFSETS;
            case SCHEDULER -> Step.OUTPUTS;
            case SCHEMAS -> Step.DEFINITIONS;
        };
    }

    CompletionStage<Checkpoint> take() {
        long startedMillis = api.gateway().nowMillis();
        return readItems(Step.POSITIONS)
                .thenCompose(done -> whileCommitsArePaused(() -> readItems(Step.GROUP_OFFSETS)
                        .thenCompose(read -> readItems(Step.OUTPUTS))
                        .thenCompose(read -> latestMetadata())
                        .thenComposeAsync(this::readTopics, api.backend().executor())))
                .thenCompose(done -> readLinks())
                .thenCompose(done -> readItems(Step.DEFINITIONS))
                .thenCompose(done -> request.getOmitItems()
                        ? completedFuture(null)
                        : readItem(
                                StateItem.Kind.SECURITY,
                                "",
                                0,
                                item -> api.security().exportAll(caller)))
                .thenCompose(done -> latestMetadata())
                .thenApplyAsync(
                        last -> finish(last, api.gateway().nowMillis() - startedMillis),
                        api.backend().executor());
    }

    private CompletionStage<ClusterMetadata> latestMetadata() {
        return request.getOmitLogs() ? completedFuture(first) : api.reader().read(STEP_MILLIS_MIN);
    }

    /** Equal versions at both ends of the pause prove that it has held, even if a coordinator has failed meanwhile. */
    private CompletionStage<Void> whileCommitsArePaused(Supplier<CompletionStage<Void>> reads) {
        boolean isTransactional = first.topic(TopicName.TRANSACTIONS).isPresent();
        result.setTransactional(isTransactional).setAtomic(!isTransactional || request.getPauseMillis() > 0);
        if (!isTransactional || request.getPauseMillis() == 0) {
            return reads.get();
        }
        return pause(request.getPauseMillis()).thenCompose(before -> {
            // A pause that has failed on one coordinator must not delay the others any longer.
            CompletionStage<Void> read = before.isEmpty() ? pause(0).thenCompose(ended -> reads.get()) : reads.get();
            return read.handle((done, thrown) -> 0).thenCompose(this::pause).thenCompose(after -> {
                if (before.isEmpty() || !before.equals(after)) {
                    addUnavailable("the pause of commits has ended early, or a transaction cannot write its markers");
                } else {
                    setCommitVersion(after);
                }
                return read;
            });
        });
    }

    private synchronized void setCommitVersion(String version) {
        result.setCommitVersion(version);
    }

    /** Runs after the pause. The links may include later commits, which can only make a standby hold back more. */
    private CompletionStage<Void> readLinks() {
        if (first.topic(TopicName.TRANSACTIONS).isEmpty()) {
            setLinks(TransactionLinks.getDefaultInstance());
            return completedFuture(null);
        } else if (request.getLinksSince().isEmpty()) {
            return completedFuture(null);
        }
        return api.transactions()
                .linksSince(pauseId, fence, request.getLinksSince(), deadline())
                .exceptionally(thrown -> Optional.empty())
                .thenAccept(links -> links.ifPresent(this::setLinks));
    }

    private synchronized void setLinks(TransactionLinks links) {
        result.setLinks(links);
    }

    private CompletionStage<String> pause(int millis) {
        return api.transactions()
                .pauseCommits(pauseId, fence, millis, deadline())
                .exceptionally(thrown -> "");
    }

    private CompletionStage<Void> readItems(Step step) {
        List<CompletionStage<?>> reads = new ArrayList<>();
        for (CoordinatorKind kind : CoordinatorKind.values()) {
            TopicMetadata topic = first.topic(kind.topic()).orElse(null);
            ItemTransfer transfer = api.transferOf(kind).orElse(null);
            if (stepOf(kind) != step || topic == null || transfer == null || request.getOmitItems()) {
                continue;
            }
            addUsedKind(transfer.kind());
            FencedCalls calls = new FencedCalls(api, kind, fence, caller, deadline());
            // A share coordinator keeps only two snapshots for exports.
            int inFlightMax = kind == CoordinatorKind.SHARES ? 1 : ITEM_READS_IN_FLIGHT_MAX;
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                var read = calls.list(topic, partition, transfer)
                        .thenCompose(versions -> inGroups(
                                List.copyOf(versions.entrySet()),
                                inFlightMax,
                                it -> readItem(
                                        transfer.kind(),
                                        it.getKey(),
                                        it.getValue(),
                                        item -> transfer.read(calls, item))));
                reads.add(unlessUnavailable(topic.name() + "-" + partition, read, this::addUnavailable));
            }
        }
        return allOf(reads.stream());
    }

    private synchronized void addUsedKind(StateItem.Kind kind) {
        result.addUsedKinds(kind);
    }

    /** The version includes the metadata index, because the content also depends on the topics. */
    private CompletionStage<Void> readItem(
            StateItem.Kind kind, String name, long counter, Function<StateItem, CompletionStage<StateItem>> read) {
        String identity = first.clusterId() + " " + first.appliedIndex() + " " + counter + " " + kind + " " + name;
        long version = ByteBuffer.wrap(Sha256.newDigest().digest(identity.getBytes(StandardCharsets.UTF_8)))
                .getLong();
        var item = StateItem.newBuilder().setKind(kind).setName(name).setVersion(version);
        CompletionStage<StateItem> content = knownVersions.contains(version)
                ? completedFuture(StateItem.newBuilder().setUnchanged(true).build())
                : read.apply(item.build());
        return content.thenAccept(found -> {
            if (found.getSerializedSize() > 0 || kind == StateItem.Kind.SECURITY) {
                add(item.mergeFrom(found).build());
            }
        });
    }

    private synchronized void add(StateItem item) {
        if (itemBytes > ITEM_BYTES_MAX && !item.getUnchanged()) {
            addUnavailable("more than 32 MiB of state has changed since the previous checkpoint");
        } else {
            itemBytes += item.getSerializedSize();
            result.addItems(item);
        }
    }

    private CompletionStage<Void> readTopics(ClusterMetadata metadata) {
        List<TopicMetadata> topics = metadata.topics().values().stream()
                .filter(it -> !it.hasInternalName())
                .toList();
        List<PartitionTarget> partitions = topics.stream()
                .filter(topic -> !request.getOmitLogs())
                .flatMap(topic -> IntStream.range(0, topic.partitionCount())
                        .mapToObj(number -> new PartitionTarget(topic.name(), topic.id(), number)))
                .toList();
        Map<PartitionKey, Checkpoint.Log> logs = new ConcurrentHashMap<>();
        long deadline = deadline();
        return inGroups(
                        partitions,
                        LOOKUPS_IN_FLIGHT_MAX,
                        it -> unlessUnavailable(
                                it.toString(),
                                readLog(it, deadline).thenAccept(log -> logs.put(it.key(), log)),
                                reason -> unreadableLogs.putIfAbsent(it.key().topicId(), reason)))
                .thenRunAsync(
                        () -> {
                            topics.forEach(topic -> addTopic(topic, logs));
                            metadata.brokerSettings()
                                    .overridesOf(OptionalInt.empty())
                                    .forEach((key, value) -> {
                                        if (key.startsWith(InheritedSettings.PREFIX)
                                                || LIMIT_DEFAULTS.contains(key)
                                                || OTHER_DEFAULTS.contains(key)) {
                                            result.putDefaults(key, value);
                                        }
                                    });
                        },
                        api.backend().executor());
    }

    /** A transaction that ends between the two requests is aborted, so it does not matter that it is not listed. */
    private CompletionStage<Checkpoint.Log> readLog(PartitionTarget partition, long deadline) {
        var lookup = new PartitionRequest.Offsets(OptionalLong.empty(), ReadMode.LEADER.asLinearizable());
        return api.gateway().send(partition, lookup, deadline).response().thenCompose(reply -> {
            var offsets = (PartitionReply.Offsets) reply;
            long end = offsets.highWatermark();
            var log = Checkpoint.Log.newBuilder()
                    .setStart(offsets.logStartOffset())
                    .setLastStable(offsets.lastStableOffset())
                    .setEnd(end)
                    .setTransactionsEnd(end);
            if (offsets.lastStableOffset() == end) {
                return completedFuture(log.build());
            }
            return api.gateway()
                    .send(partition, new PartitionRequest.DescribeProducers(), deadline)
                    .response()
                    .thenApply(described -> {
                        ((PartitionReply.Producers) described)
                                .producers().stream()
                                        .filter(it -> it.openFirstOffset() >= 0 && it.openFirstOffset() < end)
                                        .forEach(it -> log.putOpenTransactions(it.producerId(), it.openFirstOffset()));
                        return log.build();
                    });
        });
    }

    private void addTopic(TopicMetadata topic, Map<PartitionKey, Checkpoint.Log> logs) {
        var added = result.addTopicsBuilder()
                .setName(topic.name())
                .setId(Long.toString(topic.id()))
                .setUuid(topic.uuid().toString())
                .setOwner(topic.owner())
                .setReplicationFactor(topic.effectiveReplicationFactor())
                .putAllSettings(topic.settings())
                .putAllInherited(topic.effectiveSettings())
                .addAllGaps(StandbyConversions.toProto(topic.gaps()));
        topic.settings().keySet().forEach(added::removeInherited);
        Checkpoint.Log unknown = Checkpoint.Log.newBuilder().setEnd(-1).build();
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            added.addPartitions(logs.getOrDefault(new PartitionKey(topic.id(), partition), unknown));
        }
    }

    /** A coordinator that has started during the call was neither read nor paused. */
    private Checkpoint finish(ClusterMetadata last, long durationMillis) {
        for (TopicMetadata topic : last.topics().values()) {
            if (topic.hasInternalName() && first.topic(topic.name()).isEmpty()) {
                addUnavailable("topic " + topic.name() + " was created during the checkpoint");
            }
        }
        List<Checkpoint.Topic> kept = withoutDeleted(result.getTopicsList(), first, last);
        result.clearTopics().addAllTopics(kept);
        kept.stream()
                .map(topic -> unreadableLogs.get(Long.parseLong(topic.getId())))
                .filter(Objects::nonNull)
                .forEach(this::addUnavailable);
        LIMIT_DEFAULTS.forEach(key -> result.putConfiguredDefaults(
                key, api.settings().startup().akka().getString("millrace." + key)));
        return result.setClusterId(last.clusterId().orElse(""))
                .setRole(StandbyConversions.toProto(last.role()))
                .setDurationMillis(durationMillis)
                .build();
    }

    /**
     * Omits each name whose topic was deleted during the call, so that no user can fail the checkpoint by deleting its
     * topics. A new topic with the same name is omitted too: items refer to topics by name, and may have positions in
     * the deleted topic.
     */
    static List<Checkpoint.Topic> withoutDeleted(
            List<Checkpoint.Topic> topics, ClusterMetadata first, ClusterMetadata last) {
        return topics.stream()
                .filter(topic -> {
                    Predicate<TopicMetadata> isSame = it -> it.id() == Long.parseLong(topic.getId());
                    return first.topic(topic.getName()).stream().allMatch(isSame)
                            && last.topic(topic.getName()).stream().anyMatch(isSame);
                })
                .toList();
    }

    private CompletionStage<Void> unlessUnavailable(
            String subject, CompletionStage<Void> read, Consumer<String> reasons) {
        return read.exceptionally(thrown -> {
            if (!(ApiException.unwrap(thrown) instanceof ApiException expected)) {
                throw new CompletionException(thrown);
            }
            reasons.accept("cannot read " + subject + ": " + ApiException.describe(expected));
            return null;
        });
    }

    private synchronized void addUnavailable(String reason) {
        if (result.getUnavailableCount() < REASONS_MAX
                && !result.getUnavailableList().contains(reason)) {
            result.addUnavailable(reason);
        }
    }

    private long deadline() {
        return api.gateway().nowMillis() + Math.max(STEP_MILLIS_MIN, request.getPauseMillis());
    }

    /** Starts each group of actions when the previous group has completed. */
    private <T> CompletionStage<Void> inGroups(List<T> all, int size, Function<T, CompletionStage<?>> action) {
        CompletionStage<Void> done = completedFuture(null);
        for (int from = 0; from < all.size(); from += size) {
            List<T> group = all.subList(from, Math.min(all.size(), from + size));
            done = done.thenComposeAsync(
                    previous -> allOf(group.stream().map(action)), api.backend().executor());
        }
        return done;
    }

    private static CompletionStage<Void> allOf(Stream<CompletionStage<?>> stages) {
        return CompletableFuture.allOf(
                stages.map(CompletionStage::toCompletableFuture).toArray(CompletableFuture<?>[]::new));
    }
}
