package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkName;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.RunAs;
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
import io.millrace.protocol.v1.ShareGroupMember;
import io.millrace.protocol.v1.ShareGroupSummary;
import io.millrace.requests.backlog.BacklogReader;
import io.millrace.requests.backlog.BacklogReader.Detail;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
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
    private static final int ADDED_TOPICS_MAX = 100;

    private final ShareBackend backend;
    private final AccessControl access;
    private final BacklogReader backlogs;

    ShareAdminApi(ShareBackend backend, BacklogReader backlogs) {
        this.backlogs = backlogs;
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
     * Returns a group's settings, workers and backlog, without the topics that the caller may not describe. Requires
     * {@code DESCRIBE} on the group. Fails with {@code UNKNOWN_GROUP}. An unavailable partition or scheduler causes no
     * error, but sets {@code counts_are_lower_bounds}. The backlog by level needs {@code DESCRIBE} on all topics of the
     * group, and the largest keys need {@code READ} on them.
     */
    public CompletionStage<ShareGroupDescription> describeShareGroup(
            DescribeShareGroupRequest request, RequestContext caller) {
        String name = request.getGroup();
        backend.requireGroup(caller, Operation.DESCRIBE, name);
        Set<Detail> details = request.getIncludeOldestAge() ? EnumSet.allOf(Detail.class) : Set.of(Detail.SCHEDULED);
        return backend.coordinators(caller)
                .describe(name, backend.deadline(caller))
                .thenComposeAsync(
                        group -> describeUnexpired(name, group, visibleTopics(name, group, caller), details, caller),
                        Tenant.current().on(backend.executor()));
    }

    /**
     * Like {@link #describeShareGroup}, for a caller that needs only the settings and the partitions. The counts may
     * include expired messages, and omit the scheduled ones.
     */
    public CompletionStage<ShareGroupDescription> describePositions(String name, RequestContext caller) {
        backend.requireGroup(caller, Operation.DESCRIBE, name);
        return backend.coordinators(caller)
                .describe(name, backend.deadline(caller))
                .thenComposeAsync(
                        group -> describe(name, group, caller), Tenant.current().on(backend.executor()));
    }

    /**
     * Like {@link #describeShareGroup}, but only for the topic with the group's name, whether or not the group reads
     * it. A group that does not exist has no settings, and has finished nothing. Requires {@code DESCRIBE} on the
     * topic. A caller without {@code DESCRIBE} on the group gets the same result as if the group did not exist.
     */
    public CompletionStage<ShareGroupDescription> describeQueue(
            String name, Set<Detail> details, RequestContext caller) {
        access.require(caller, Operation.DESCRIBE, Resource.topic(name));
        List<TopicMetadata> topic = List.of(backend.topics().topic(name));
        var absent = ShareReply.Described.getDefaultInstance();
        CompletionStage<ShareReply.Described> found = access.allows(caller, Operation.DESCRIBE, Resource.group(name))
                ? backend.coordinators(caller).describeOr(absent, name, backend.deadline(caller))
                : CompletableFuture.completedFuture(absent);
        return found.thenComposeAsync(
                group -> describeUnexpired(name, group, topic, details, caller),
                Tenant.current().on(backend.executor()));
    }

    /** If the expired messages cannot be found, the counts include them, and are marked as unreliable. */
    private CompletionStage<ShareGroupDescription> describeUnexpired(
            String name,
            ShareReply.Described group,
            List<TopicMetadata> topics,
            Set<Detail> details,
            RequestContext caller) {
        return finishExpired(name, group, caller)
                .handle((unexpired, unavailable) -> Optional.ofNullable(unexpired))
                .thenComposeAsync(
                        unexpired -> describe(name, unexpired.orElse(group), topics, details, caller)
                                .thenApply(description -> unexpired.isPresent()
                                        ? description
                                        : description.toBuilder()
                                                .setCountsAreLowerBounds(true)
                                                .build()),
                        Tenant.current().on(backend.executor()));
    }

    /**
     * Finishes the expired messages of an SQS queue, so that a longer retention period does not bring them back.
     * Requires {@code ALTER_CONFIGS} on the queue's topic. Fails if one of its partitions is unavailable.
     */
    public CompletionStage<Void> finishExpired(String queue, RequestContext caller) {
        access.require(caller, Operation.ALTER_CONFIGS, Resource.topic(queue));
        return backend.coordinators(caller)
                .describeOr(ShareReply.Described.getDefaultInstance(), queue, backend.deadline(caller))
                .thenCompose(group -> finishExpired(queue, group, caller))
                .thenAccept(group -> {});
    }

    private CompletionStage<ShareReply.Described> finishExpired(
            String name, ShareReply.Described group, RequestContext caller) {
        return backlogs.finishExpired(
                name, group, access.owner(caller), backend.coordinators(caller), backend.deadline(caller));
    }

    /**
     * Changes a group's settings and returns all of them. Creates the group if necessary. Requires
     * {@code ALTER_CONFIGS} on the group. With a {@code dead.letter.topic}, {@link #checkChange} requires more.
     * Adding topics requires {@code READ} on them, and can fail with {@code UNKNOWN_TOPIC}.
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
        Map<String, Object> details =
                new TreeMap<>(Map.of("settings", request.getSettingsMap(), "reset", request.getResetList()));
        if (!expected.isEmpty()) {
            details.put("onlyIf", expected);
        }
        if (request.getTopicsCount() > 0) {
            details.put("topics", request.getTopicsList());
        }
        return access.change(
                caller, Operation.ALTER_CONFIGS, Resource.group(group), "alter-share-group", details, () -> {
                    checkName("group", group);
                    command.getAlterBuilder().addAllTopics(topicsToAdd(request.getTopicsList(), caller));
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

    private List<ShareCommand.SubscribedTopic> topicsToAdd(List<String> names, RequestContext caller) {
        if (names.isEmpty()) {
            return List.of();
        }
        check(names.size() <= ADDED_TOPICS_MAX, "topics", "must have at most " + ADDED_TOPICS_MAX + " entries");
        access.requireTopics(caller, Operation.READ, names.stream());
        ShareApi.checkConsumable(names);
        int featureLevel = backend.topics().metadata().featureLevel();
        if (featureLevel < FeatureRange.RELEASE_5_LEVEL) {
            throw ShareSettings.featureLevelTooLow("adding topics", FeatureRange.RELEASE_5_LEVEL, featureLevel);
        }
        return names.stream()
                .map(name -> ShareConversions.toSubscribed(backend.topics().topic(name))
                        .build())
                .toList();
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
        return describe(name, group, visibleTopics(name, group, caller), Set.of(), caller);
    }

    private List<TopicMetadata> visibleTopics(String name, ShareReply.Described group, RequestContext caller) {
        Predicate<String> isVisible = access.visibleTopics(caller);
        return backlogs.topicsOf(name, group).stream()
                .filter(topic -> isVisible.test(topic.name()))
                .toList();
    }

    private CompletionStage<ShareGroupDescription> describe(
            String name,
            ShareReply.Described group,
            List<TopicMetadata> topics,
            Set<Detail> details,
            RequestContext caller) {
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
        group.getMembersList().forEach(member -> description.addMembers(describe(member, caller)));
        group.getPollersList().forEach(poller -> description.addMembers(describe(poller, caller)));
        return backlogs.read(name, group, topics, details, access.owner(caller))
                .thenApply(
                        backlog -> description.mergeFrom(backlog.description()).build());
    }

    private ShareGroupMember.Builder describe(ShareReply.MemberSummary member, RequestContext caller) {
        return member.getMember().toBuilder()
                .setClientHost(member.getHost().replace("/", ""))
                .addAllTopics(member.getTopicIdsList().stream()
                        .flatMap(id -> visibleName(id, caller).stream())
                        .toList());
    }

    /** A topic that this broker does not know counts as denied, because the coordinator may have its messages. */
    private boolean allowsAllTopics(ShareReply.Described group, Operation operation, RequestContext caller) {
        return group.getTopicIdsList().stream()
                .allMatch(id -> visibleName(id, caller)
                        .filter(topic -> access.allows(caller, operation, Resource.topic(topic)))
                        .isPresent());
    }

    private Optional<String> visibleName(long topicId, RequestContext caller) {
        return backend.topics().topicWithId(topicId).map(TopicMetadata::name).filter(access.visibleTopics(caller));
    }
}
