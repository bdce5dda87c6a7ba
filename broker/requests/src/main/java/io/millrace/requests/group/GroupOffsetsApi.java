package io.millrace.requests.group;

import static io.millrace.requests.group.GroupRequestValidator.checkEntries;
import static io.millrace.requests.group.GroupRequestValidator.checkGroup;
import static io.millrace.requests.group.GroupRequestValidator.checkGroupOrEmpty;
import static io.millrace.requests.group.GroupRequestValidator.checkOptional;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The operations on committed offsets with Kafka's semantics. They use the same offsets as {@link GroupApi}. Each
 * partition has its own result, and a commit may rewind an offset or lie beyond the end of the log. Thread-safe.
 *
 * <p>A single partition can fail with {@code NOT_AUTHORIZED}, {@code UNKNOWN_TOPIC} or {@code UNKNOWN_PARTITION}. A
 * whole call can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed
 * field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with {@code COORDINATOR_UNAVAILABLE},
 * {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class GroupOffsetsApi {
    private static final int PARTITIONS_MAX = 50_000;
    private static final int METADATA_LENGTH_MAX = 4_096;
    /** The limit on a commit as a message between brokers, which also bounds its records. */
    private static final int COMMIT_BYTES_MAX = 3 << 20;

    private static final int ENTRY_OVERHEAD_BYTES = 160;
    private static final OffsetAndMetadata NO_OFFSET = new OffsetAndMetadata(-1, "");

    /** A topic, named by its name or, if that is empty, by its id. */
    public record TopicRef(String name, long id) implements Comparable<TopicRef> {
        @Override
        public int compareTo(TopicRef other) {
            int order = Long.compare(id, other.id);
            return order != 0 ? order : name.compareTo(other.name);
        }
    }

    public record PartitionRef(TopicRef topic, int partition) implements Comparable<PartitionRef> {
        @Override
        public int compareTo(PartitionRef other) {
            int order = Integer.compare(partition, other.partition);
            return order != 0 ? order : topic.compareTo(other.topic);
        }
    }

    /** A committed offset. The offset and the leader epoch are -1 if there is none. */
    public record Position(PartitionRef partition, long offset, int leaderEpoch, String metadata) {}

    /** A fetched offset. With an error, the offset is -1. */
    public record FetchedPosition(Position position, Optional<ApiError> error) {}

    /**
     * The result of a commit.
     *
     * @param rejection the reason why a classic group rejected the valid partitions
     * @param errors the errors of single partitions
     */
    public record CommitErrors(ClassicError rejection, Map<PartitionRef, ApiError> errors) {}

    /** The result of looking up partitions. Each partition is in one of the maps. */
    private record Resolved(Map<PartitionRef, PartitionTarget> targets, Map<PartitionRef, ApiError> errors) {}

    private record OffsetOrError(OffsetAndMetadata offset, Optional<ApiError> error) {
        FetchedPosition at(PartitionRef partition) {
            return new FetchedPosition(
                    new Position(partition, offset.offset(), offset.leaderEpoch(), offset.metadata()), error);
        }
    }

    private final AccessControl access;
    private final TopicLookup topics;
    private final PerOwner<GroupCoordinatorClient> groups;
    private final TransactionalCommits transactions;
    private final CommitQuota quota;
    private final RequestTimeouts timeouts;

    public GroupOffsetsApi(
            AccessControl access,
            TopicLookup topics,
            PerOwner<GroupCoordinatorClient> groups,
            TransactionalCommits transactions,
            CommitQuota quota,
            RequestTimeouts timeouts) {
        this.access = access;
        this.topics = topics;
        this.groups = groups;
        this.transactions = transactions;
        this.quota = quota;
        this.timeouts = timeouts;
    }

    /**
     * Commits offsets. Requires {@code READ} on the group and on each topic. A commit in a transaction also requires
     * {@code WRITE} on the transactional id.
     *
     * <p>A partition whose metadata is too long fails with {@code MESSAGE_TOO_LARGE}. The call fails with
     * {@code UNKNOWN_GROUP}, {@code UNKNOWN_MEMBER}, {@code FENCED_MEMBER_EPOCH}, {@code GROUP_NOT_EMPTY},
     * {@code TOO_MANY_GROUPS}, {@code MESSAGE_TOO_LARGE}, {@code QUOTA_EXCEEDED}, or {@code POLICY_VIOLATION} if the
     * offsets exceed a fair share.
     *
     * <p>In a transaction, it can also fail with the errors of that transaction, such as {@code PRODUCER_FENCED} or
     * {@code INVALID_TRANSACTION_STATE}.
     *
     * @param generation the member's generation or epoch; negative for a standalone commit to a group without members
     * @param transaction the transaction that the offsets belong to, if any
     */
    public CompletionStage<CommitErrors> commit(
            String group,
            ClassicCommand.Identity sender,
            int generation,
            List<Position> positions,
            Optional<TransactionalCommits.Claim> transaction,
            RequestContext context) {
        transaction.ifPresent(claim -> transactions.authorize(claim, context));
        access.require(context, Operation.READ, Resource.group(group));
        checkGroupOrEmpty(group);
        ClassicGroupApi.validate(sender);
        Resolved resolved = resolve(positions.stream().map(Position::partition).toList(), Operation.READ, context);
        Map<PartitionRef, ApiError> errors = resolved.errors();
        Map<PartitionRef, GroupCommand.PartitionOffset> valid = new LinkedHashMap<>();
        long bytes = 0;
        for (Position position : positions) {
            PartitionTarget target = resolved.targets().get(position.partition());
            int metadataBytes = position.metadata().getBytes(StandardCharsets.UTF_8).length;
            if (target != null && position.metadata().length() > METADATA_LENGTH_MAX) {
                errors.put(
                        position.partition(),
                        new RecordError.MessageTooLarge("the metadata", metadataBytes, METADATA_LENGTH_MAX));
            } else if (target != null) {
                OffsetAndMetadata offset =
                        new OffsetAndMetadata(position.offset(), position.metadata(), position.leaderEpoch());
                valid.put(position.partition(), GroupMessages.partitionOffset(target.key(), target.topic(), offset));

                bytes += ENTRY_OVERHEAD_BYTES + target.topic().length() + metadataBytes;
            }
        }
        ClassicGroupApi.checkBytes("the commit", bytes, COMMIT_BYTES_MAX);
        valid.keySet().removeAll(errors.keySet());
        if (valid.isEmpty()) {
            return CompletableFuture.completedFuture(new CommitErrors(ClassicError.NONE, errors));
        }
        GroupCommand.Commit commit = GroupCommand.Commit.newBuilder()
                .setGroup(group)
                .setMemberId(sender.getMemberId())
                .setEpoch(generation)
                .addAllOffsets(List.copyOf(valid.values()))
                .setAllowRewind(true)
                .build();
        var direct = GroupCommand.KafkaCommit.newBuilder().setCommit(commit).setInstanceId(sender.getInstanceId());
        CompletionStage<GroupReply> sent = quota.whenAllowed(
                commit,
                timeouts.timeoutMillis(context),
                context,
                timeout -> transaction.isPresent()
                        ? transactions.commit(
                                transaction.get(), commit, Optional.of(sender.getInstanceId()), timeout, context)
                        : groups.as(access.owner(context))
                                .ask(
                                        GroupCommand.newBuilder()
                                                .setKafkaCommit(direct)
                                                .build(),
                                        timeout));
        return sent.thenApply(reply -> {
            if (reply.hasClassic()) {
                return new CommitErrors(reply.getClassic().getStatus(), errors);
            }
            var outcomes = reply.getOffsetsCommitted().getOutcomesList().iterator();
            for (PartitionRef partition : valid.keySet()) {
                GroupReply.CommitOutcome outcome = outcomes.next();
                if (outcome.hasError()) {
                    errors.put(partition, CommonMessages.decode(outcome.getError()));
                }
            }
            return new CommitErrors(ClassicError.NONE, errors);
        });
    }

    /**
     * Fetches committed offsets. An unknown group has none. Requires {@code DESCRIBE} on the group and on each topic.
     * With a member id, the call can fail with {@code UNKNOWN_MEMBER} or {@code FENCED_MEMBER_EPOCH}.
     *
     * @param memberId the caller's member id, or empty; a classic group ignores it
     * @param partitions empty for all committed offsets in the topics that the caller may describe
     * @param requireStable whether a partition fails with {@code UNSTABLE_OFFSETS} if an open transaction has an offset
     *     for it (KIP-447)
     */
    public CompletionStage<List<FetchedPosition>> fetch(
            String group,
            String memberId,
            int memberEpoch,
            Optional<List<PartitionRef>> partitions,
            boolean requireStable,
            RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        checkGroupOrEmpty(group);
        checkOptional("member_id", memberId);
        long metadataIndex = topics.metadata().appliedIndex();
        Resolved resolved = resolve(partitions.orElse(List.of()), Operation.DESCRIBE, context);
        // A deposed coordinator may not know the member, and must not return outdated offsets to it.
        boolean confirmed = requireStable || !memberId.isEmpty();
        var fetch = GroupCommand.FetchOffsets.newBuilder()
                .setGroup(group)
                .setMemberId(memberId)
                .setEpoch(memberEpoch)
                .setFromKafka(true)
                .setRequireStable(confirmed);
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setFetchOffsets(fetch).build(), timeouts.timeoutMillis(context))
                .thenApply(GroupReply::getOffsets)
                .thenApply(offsets -> requireKnownTopics(offsets, metadataIndex))
                .thenApply(offsets -> {
                    SortedMap<PartitionKey, OffsetOrError> stored = new TreeMap<>();
                    offsets.getOffsetsList()
                            .forEach(entry -> stored.put(
                                    GroupMessages.partitionOf(entry),
                                    new OffsetOrError(OffsetAndMetadata.of(entry), Optional.empty())));
                    if (requireStable) {
                        OffsetOrError unstable =
                                new OffsetOrError(NO_OFFSET, Optional.of(new GroupError.UnstableOffsets(group)));
                        GroupMessages.keys(offsets.getUnstableList())
                                .forEach(partition -> stored.put(partition, unstable));
                    }
                    return partitions.isPresent()
                            ? select(stored, partitions.get(), resolved)
                            : visible(stored, offsets.getTopicNamesMap(), context);
                });
    }

    /**
     * Fails with a retriable error if an offset belongs to a topic that is newer than this broker's metadata. Reporting
     * "no offset" instead would make the consumer reset its position.
     */
    static GroupReply.Offsets requireKnownTopics(GroupReply.Offsets offsets, long metadataIndex) {
        if (Stream.concat(
                        offsets.getOffsetsList().stream().map(GroupMessages::partitionOf),
                        GroupMessages.keys(offsets.getUnstableList()).stream())
                .anyMatch(partition -> partition.topicId() > metadataIndex)) {
            throw new RequestError.CoordinatorUnavailable("this broker does not know all topics of the group yet")
                    .asException();
        }
        return offsets;
    }

    private static List<FetchedPosition> select(
            Map<PartitionKey, OffsetOrError> stored, List<PartitionRef> partitions, Resolved resolved) {
        return partitions.stream()
                .distinct()
                .map(partition -> Optional.ofNullable(resolved.targets().get(partition))
                        .map(target -> stored.get(target.key()))
                        .orElseGet(() -> new OffsetOrError(
                                NO_OFFSET, Optional.ofNullable(resolved.errors().get(partition))))
                        .at(partition))
                .toList();
    }

    private List<FetchedPosition> visible(
            Map<PartitionKey, OffsetOrError> stored, Map<Long, String> topicNames, RequestContext context) {
        Predicate<String> isVisible = access.visibleTopics(context);
        List<FetchedPosition> positions = new ArrayList<>();
        stored.forEach((key, offset) -> {
            String topic = topicNames.get(key.topicId());
            if (topic != null && isVisible.test(topic)) {
                positions.add(offset.at(new PartitionRef(new TopicRef(topic, key.topicId()), key.partition())));
            }
        });
        return positions;
    }

    /**
     * Deletes offsets, and returns the errors of single partitions. There, {@code GROUP_NOT_EMPTY} means that a member
     * subscribes to the topic. Requires {@code DELETE} on the group and {@code READ} on each topic. The call fails with
     * {@code UNKNOWN_GROUP}, or with {@code GROUP_NOT_EMPTY} if the subscriptions of a classic group are not known.
     */
    public CompletionStage<Map<PartitionRef, ApiError>> delete(
            String group, List<PartitionRef> partitions, RequestContext context) {
        Map<String, ?> details = Map.of("partitions", partitions.size());
        return access.change(context, Operation.DELETE, Resource.group(group), "delete-offsets", details, () -> {
            checkGroup(group);
            Resolved resolved = resolve(partitions, Operation.READ, context);
            List<PartitionKey> keys = resolved.targets().values().stream()
                    .map(PartitionTarget::key)
                    .toList();
            var delete =
                    GroupCommand.DeleteOffsets.newBuilder().setGroup(group).addAllPartitions(GroupMessages.refs(keys));
            return groups.as(access.owner(context))
                    .ask(GroupCommand.newBuilder().setDeleteOffsets(delete).build(), timeouts.timeoutMillis(context))
                    .thenApply(GroupReply::getOffsetsDeleted)
                    .thenApply(deleted -> {
                        Set<PartitionKey> subscribed = GroupMessages.keys(deleted.getSubscribedList());
                        resolved.targets().forEach((partition, target) -> {
                            if (subscribed.contains(target.key())) {
                                resolved.errors().put(partition, new GroupError.GroupNotEmpty(group, 1));
                            }
                        });
                        return resolved.errors();
                    });
        });
    }

    private Resolved resolve(List<PartitionRef> partitions, Operation operation, RequestContext context) {
        checkEntries("partitions", partitions.size(), PARTITIONS_MAX);
        ClusterMetadata metadata = topics.metadata();

        Function<PartitionRef, String> nameOf =
                partition -> partition.topic().name().isEmpty()
                        ? topics.topicWithId(partition.topic().id())
                                .filter(topic -> isIn(metadata, topic))
                                .map(TopicMetadata::name)
                                .orElse("")
                        : partition.topic().name();
        Map<String, ApiError> denied = access.deniedTopics(
                context, operation, partitions.stream().map(nameOf).filter(name -> !name.isEmpty()));
        Resolved resolved = new Resolved(new LinkedHashMap<>(), new HashMap<>());
        for (PartitionRef partition : partitions) {
            String name = nameOf.apply(partition);
            TopicMetadata topic =
                    TopicName.isInternal(name) ? null : metadata.topic(name).orElse(null);
            ApiError denial = denied.get(name);
            if (denial != null) {
                resolved.errors().put(partition, denial);
            } else if (topic == null) {
                resolved.errors().put(partition, new TopicError.UnknownTopic(name));
            } else if (!topic.hasPartition(partition.partition())) {
                resolved.errors()
                        .put(
                                partition,
                                new TopicError.UnknownPartition(name, partition.partition(), topic.partitionCount()));
            } else {
                resolved.targets().put(partition, new PartitionTarget(name, topic.id(), partition.partition()));
            }
        }
        return resolved;
    }

    /** A lookup by id may see newer metadata, in which the name belongs to another topic. */
    private static boolean isIn(ClusterMetadata metadata, TopicMetadata topic) {
        return topic.id() <= metadata.appliedIndex();
    }
}
