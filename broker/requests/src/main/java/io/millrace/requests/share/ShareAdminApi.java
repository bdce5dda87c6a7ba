package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.requests.group.GroupRequestValidator.checkName;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterShareGroupResponse;
import io.millrace.protocol.v1.DeleteShareGroupRequest;
import io.millrace.protocol.v1.DeleteShareGroupResponse;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.ListShareGroupsResponse;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.protocol.v1.ShareGroupSummary;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/**
 * The administration of share groups ({@code queues.proto}). Thread-safe.
 *
 * <p>Any operation can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A
 * malformed field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with
 * {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with
 * {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class ShareAdminApi {

    /** Enough to read past transaction markers. */
    private static final int OLDEST_READ_BYTES = 4096;

    private final ShareBackend backend;
    private final AccessControl access;

    ShareAdminApi(ShareBackend backend) {
        this.backend = backend;
        this.access = backend.access();
    }

    public KafkaShareAdminApi forKafka() {
        return new KafkaShareAdminApi(backend, this);
    }

    /**
     * Lists the groups on which the caller has {@code DESCRIBE}, in name order. Fails if any coordinator is
     * unavailable.
     */
    public CompletionStage<ListShareGroupsResponse> listShareGroups(
            ListShareGroupsRequest request, RequestContext caller) {
        Predicate<ShareGroupSummary> visible =
                it -> access.allows(caller, Operation.DESCRIBE, Resource.group(it.getGroup()));
        return backend.coordinators(caller)
                .list(coordinator -> true, /* kafka= */ false, backend.deadline(caller))
                .thenApplyAsync(
                        groups -> ListShareGroupsResponse.newBuilder()
                                .addAllGroups(groups.stream().filter(visible).toList())
                                .build(),
                        backend.executor());
    }

    /**
     * Returns a group's settings, members and backlog, without the topics that the caller may not describe. Requires
     * {@code DESCRIBE} on the group. Fails with {@code UNKNOWN_GROUP}. An unavailable partition causes no error, but
     * its backlog may be too low. The backlog by level needs {@code DESCRIBE} on all topics of the group, and the
     * largest keys need {@code READ} on them.
     */
    public CompletionStage<ShareGroupDescription> describeShareGroup(
            DescribeShareGroupRequest request, RequestContext caller) {
        backend.requireGroup(caller, Operation.DESCRIBE, request.getGroup());
        return backend.coordinators(caller)
                .describe(request.getGroup(), backend.deadline(caller))
                .thenCompose(group -> withoutExpired(request.getGroup(), group, caller))
                .thenComposeAsync(
                        group -> describe(request.getGroup(), group, request.getIncludeOldestAge(), caller),
                        Tenant.current().on(backend.executor()));
    }

    /**
     * Finishes the expired messages of an SQS queue, so that a longer retention period does not bring them back.
     * Requires {@code ALTER_CONFIGS} on the queue's topic.
     */
    public CompletionStage<Void> finishExpired(String queue, RequestContext caller) {
        access.require(caller, Operation.ALTER_CONFIGS, Resource.topic(queue));
        return backend.coordinators(caller)
                .describeOr(ShareReply.Described.getDefaultInstance(), queue, backend.deadline(caller))
                .thenCompose(group -> withoutExpired(queue, group, caller))
                .thenAccept(group -> {});
    }

    private CompletionStage<ShareReply.Described> withoutExpired(
            String name, ShareReply.Described group, RequestContext caller) {
        return backend.topics()
                .metadata()
                .topic(name)
                .filter(queue -> group.hasExpiredBeforeMillis())
                .map(queue -> ExpiredOffsets.skip(
                        queue, group, backend.reader(caller), backend.coordinators(caller), backend.deadline(caller)))
                .orElseGet(() -> CompletableFuture.completedFuture(group));
    }

    /**
     * Changes a group's settings and returns all of them. Creates the group if necessary. Requires
     * {@code ALTER_CONFIGS} on the group. With a {@code dead.letter.topic}, {@link #checkChange} requires more.
     * Fails with {@code TOO_MANY_GROUPS}, {@code INVALID_REQUEST} for an unknown setting or an invalid value,
     * {@code POLICY_VIOLATION} if a value needs a higher feature level, or {@code UNKNOWN_GROUP} if the group must
     * exist.
     */
    public CompletionStage<AlterShareGroupResponse> alterShareGroup(
            AlterShareGroupRequest request, RequestContext caller) {
        return alterIf(Map.of(), request, caller);
    }

    /** Fails where {@link #alterShareGroup} would refuse the caller or a value, but changes nothing. */
    public CompletionStage<Void> checkAlter(AlterShareGroupRequest request, RequestContext caller) {
        backend.requireGroup(caller, Operation.ALTER_CONFIGS, request.getGroup());
        Map<String, String> changes = ShareSettings.CATALOG.canonical(request.getSettingsMap());
        return checkChange(request.getGroup(), changes, request.getResetList(), caller);
    }

    /**
     * Like {@link #alterShareGroup}, but changes nothing unless settings have the expected values. The response shows
     * the settings in both cases. Expected values need feature level 6, because an older coordinator ignores them.
     */
    public CompletionStage<AlterShareGroupResponse> alterIf(
            Map<String, String> expected, AlterShareGroupRequest request, RequestContext caller) {
        String group = request.getGroup();
        ShareCommand.Builder command = command(group);
        command.getAlterBuilder().putAllOnlyIf(expected);
        Map<String, ?> details = expected.isEmpty()
                ? Map.of("settings", request.getSettingsMap(), "reset", request.getResetList())
                : Map.of("settings", request.getSettingsMap(), "reset", request.getResetList(), "onlyIf", expected);
        return access.change(
                caller, Operation.ALTER_CONFIGS, Resource.group(group), "alter-share-group", details, () -> {
                    checkName("group", group);
                    return alter(
                                    command,
                                    request.getSettingsMap(),
                                    request.getResetList(),
                                    request.getMustExist(),
                                    caller)
                            .thenApply(altered -> AlterShareGroupResponse.newBuilder()
                                    .putAllSettings(new TreeMap<>(altered.getSettingsMap()))
                                    .build());
                });
    }

    /** Changes the settings of a group on which the caller has {@code ALTER_CONFIGS}. */
    CompletionStage<ShareReply.Described> alter(
            ShareCommand.Builder command,
            Map<String, String> requested,
            List<String> reset,
            boolean mustExist,
            RequestContext caller) {
        ShareCoordinatorClient writer = backend.writer(caller);
        long deadline = backend.deadline(caller);
        Map<String, String> changes = ShareSettings.CATALOG.canonical(requested);
        RunAs author = access.revocableRunAs(caller, backend.topics().metadata().featureLevel());
        command.getAlterBuilder().setRunAs(CommonMessages.encode(author));
        return checkChange(command.getGroup(), changes, reset, caller)
                .thenCompose(done -> writer.alter(command, changes, reset, mustExist, deadline));
    }

    /**
     * Validates a change, and checks the rights for the dead.letter.topic that the group has afterwards. Choosing it
     * needs {@code WRITE} on it. Every change needs {@code READ} on the group's topics, because settings such as ttl.ms
     * decide which of their records are written there. Later topics and concurrent changes are checked at each write.
     */
    CompletionStage<Void> checkChange(
            String group, Map<String, String> changes, List<String> reset, RequestContext caller) {
        ShareCoordinatorClient.validate(changes, reset);
        ShareSettings.requireFeatureLevel(changes, backend.topics().metadata().featureLevel());
        boolean checksRights = !access.isSuperUser(caller) && !(changes.isEmpty() && reset.isEmpty());
        if (!checksRights
                && !changes.containsKey(ShareSettings.NAMED_TOPIC)
                && Collections.disjoint(changes.keySet(), ShareSettings.EXPRESSIONS)) {
            return CompletableFuture.completedFuture(null);
        }
        return backend.coordinators(caller)
                .describeOr(ShareReply.Described.getDefaultInstance(), group, backend.deadline(caller))
                .thenAcceptAsync(
                        current -> {
                            checkNewExpressions(current, changes);
                            if (checksRights) {
                                requireDeadLetterRights(current, changes, reset, caller);
                            }
                            checkNewDeadLetterTopic(group, current, changes);
                        },
                        Tenant.current().on(backend.executor()));
    }

    /** Kafka's AlterConfigs repeats the unchanged settings, so a stored expression must not make a change fail. */
    private static void checkNewExpressions(ShareReply.Described group, Map<String, String> changes) {
        changes.forEach((setting, value) -> {
            if (!value.equals(group.getSettingsOrDefault(setting, ""))) {
                RecordFilter.checkSetting(setting, value);
            }
        });
    }

    /** A group keeps the dead-letter topic that it has, even if that topic no longer allows the choice. */
    private void checkNewDeadLetterTopic(String group, ShareReply.Described current, Map<String, String> changes) {
        String target = changes.getOrDefault(ShareSettings.NAMED_TOPIC, "");
        boolean isRefused = backend.topics()
                .metadata()
                .topic(target)
                .filter(topic -> !TopicSettings.of(topic.effectiveSettings()).allowsDeadLetterSource(group))
                .isPresent();
        if (isRefused && !target.equals(current.getSettingsOrDefault(ShareSettings.NAMED_TOPIC, ""))) {
            throw new RequestError.PolicyViolation("the RedriveAllowPolicy of " + target + " does not allow dead"
                            + " letters from " + group + "; change that policy, or sqs.redrive.permission of the topic")
                    .asException();
        }
    }

    private void requireDeadLetterRights(
            ShareReply.Described group, Map<String, String> changes, List<String> reset, RequestContext caller) {
        String name = ShareSettings.NAMED_TOPIC;
        String target = changes.getOrDefault(name, reset.contains(name) ? "" : group.getSettingsOrDefault(name, ""));
        if (target.isEmpty()) {
            return;
        }
        if (ShareSettings.directsDeadLetters(changes)) {
            access.require(caller, Operation.WRITE, Resource.topic(target));
        }
        for (long id : group.getTopicIdsList()) {
            Optional<Resource> source = backend.topics().topicWithId(id).map(it -> Resource.topic(it.name()));
            if (source.isPresent() && !access.allows(caller, Operation.READ, source.get())) {
                var _ = access.deny(caller, Operation.READ, source.get());
                throw new SecurityError.NotAuthorized(
                                Operation.READ.name(),
                                Resource.Type.TOPIC.name(),
                                visibleName(id, caller).orElse(""))
                        .asException();
            }
        }
    }

    /**
     * Deletes a group. Its dead letters stay in their topics. Requires {@code DELETE} on the group. Fails with
     * {@code UNKNOWN_GROUP} or {@code GROUP_NOT_EMPTY}.
     */
    public CompletionStage<DeleteShareGroupResponse> deleteShareGroup(
            DeleteShareGroupRequest request, RequestContext caller) {
        return deleteAfterTopics(request.getGroup(), List.of(), caller);
    }

    /**
     * Like {@link #deleteShareGroup}, for a caller that has just deleted topics. If the group reads no other topic, its
     * members and leases do not prevent the deletion, even if its coordinator has not learned of those deletions yet.
     * If it reads another topic, the call fails with {@code GROUP_NOT_EMPTY}.
     *
     * @param deletedTopicIds topics whose deletion the controller has confirmed
     */
    public CompletionStage<DeleteShareGroupResponse> deleteAfterTopics(
            String group, List<Long> deletedTopicIds, RequestContext caller) {
        var delete = ShareCommand.Delete.newBuilder().addAllDeletedTopicIds(deletedTopicIds);
        return access.change(caller, Operation.DELETE, Resource.group(group), "delete-share-group", Map.of(), () -> {
            checkName("group", group);
            return backend.writer(caller)
                    .send(command(group).setDelete(delete), backend.deadline(caller))
                    .thenApply(done -> DeleteShareGroupResponse.getDefaultInstance());
        });
    }

    CompletionStage<ShareGroupDescription> describe(String name, ShareReply.Described group, RequestContext caller) {
        return describe(name, group, /* withAge= */ false, caller);
    }

    private CompletionStage<ShareGroupDescription> describe(
            String name, ShareReply.Described group, boolean withAge, RequestContext caller) {
        ShareSettings settings = ShareSettings.of(group.getSettingsMap());
        ShareGroupDescription.Builder description = ShareGroupDescription.newBuilder()
                .setGroup(name)
                .putAllSettings(new TreeMap<>(group.getSettingsMap()))
                .setPaused(group.getPaused())
                .setPausedByOperator(settings.paused())
                .setMemoryFull(group.getMemoryFull())
                .setCoordinator(group.getCoordinator());
        // Both are sums over all topics. A key is also a part of a record, and an expression can select any part.
        if (group.getLevelsCount() > 0 && allowsAllTopics(group, Operation.DESCRIBE, caller)) {
            description.addAllLevels(group.getLevelsList());
        }
        if (group.getLargestKeysCount() > 0 && allowsAllTopics(group, Operation.READ, caller)) {
            description.addAllLargestKeys(group.getLargestKeysList());
        }
        if (group.getExpressionFailuresCount() > 0 && allowsAllTopics(group, Operation.DESCRIBE, caller)) {
            for (ShareReply.FailedExpression failed : group.getExpressionFailuresList()) {
                visibleName(failed.getTopicId(), caller)
                        .ifPresent(topic -> description.addExpressionFailures(
                                failed.getSummary().toBuilder().setTopic(topic)));
            }
        }
        for (ShareReply.MemberSummary member : group.getMembersList()) {
            List<String> topics = member.getTopicIdsList().stream()
                    .flatMap(id -> visibleName(id, caller).stream())
                    .toList();
            description.addMembers(member.getMember().toBuilder()
                    .setClientHost(member.getHost().replace("/", ""))
                    .addAllTopics(topics));
        }
        Map<ShareReply.PartitionProgress, CompletableFuture<ShareGroupPartition>> partitions = new LinkedHashMap<>();
        boolean readCommitted = settings.readCommitted();
        PartitionReader reader = backend.reader(caller).withIsolation(readCommitted);
        for (ShareReply.PartitionProgress progress : group.getPartitionsList()) {
            visibleName(progress.getPartition().getTopicId(), caller)
                    .ifPresent(topic -> partitions.put(
                            progress,
                            withBacklog(topic, progress, readCommitted, reader).toCompletableFuture()));
        }
        return CompletableFuture.allOf(partitions.values().toArray(CompletableFuture<?>[]::new))
                .thenComposeAsync(
                        done -> {
                            List<OldestMessage.Candidate> candidates = new ArrayList<>();
                            partitions.forEach((progress, partition) -> {
                                description.addPartitions(partition.join());
                                description.setUnscanned(
                                        description.getUnscanned() + unscanned(progress, partition.join()));
                                if (withAge && partition.join().getBacklog() > 0) {
                                    candidates.add(candidate(progress, partition.join(), reader));
                                }
                            });
                            return OldestMessage.addAge(description, candidates, System.currentTimeMillis());
                        },
                        Tenant.current().on(backend.executor()));
    }

    /** A topic that this broker does not know counts as denied, because the coordinator may have its messages. */
    private boolean allowsAllTopics(ShareReply.Described group, Operation operation, RequestContext caller) {
        return group.getTopicIdsList().stream()
                .allMatch(id -> visibleName(id, caller)
                        .filter(topic -> access.allows(caller, operation, Resource.topic(topic)))
                        .isPresent());
    }

    private static long unscanned(ShareReply.PartitionProgress progress, ShareGroupPartition partition) {
        return partition.getBacklog() - progress.getSummary().getBacklog();
    }

    private OldestMessage.Candidate candidate(
            ShareReply.PartitionProgress progress, ShareGroupPartition partition, PartitionReader reader) {
        PartitionKey key = CommonMessages.decode(progress.getPartition());
        long start = partition.getStartOffset();
        return new OldestMessage.Candidate(
                progress.getScannedOffset() - start + unscanned(progress, partition),
                () -> reader.read(key, start, 1, OLDEST_READ_BYTES, 0, OldestMessage::timestampOf));
    }

    /** If the partition is unavailable, the backlog counts only the messages that the coordinator has read. */
    private CompletionStage<ShareGroupPartition> withBacklog(
            String topic, ShareReply.PartitionProgress progress, boolean readCommitted, PartitionReader reader) {
        return reader.offsets(CommonMessages.decode(progress.getPartition()))
                .thenApply(log -> backend.topics()
                        .metadata()
                        .offsetGaps(topic, progress.getSummary().getPartition())
                        .countOffsets(
                                Math.max(log.logStartOffset(), progress.getScannedOffset()),
                                readCommitted ? log.lastStableOffset() : log.highWatermark()))
                .exceptionally(unavailable -> 0L)
                .thenApply(unread -> progress.getSummary().toBuilder()
                        .setTopic(topic)
                        .setBacklog(progress.getSummary().getBacklog() + unread)
                        .build());
    }

    private Optional<String> visibleName(long topicId, RequestContext caller) {
        return backend.topics().topicWithId(topicId).map(TopicMetadata::name).filter(access.visibleTopics(caller));
    }
}
