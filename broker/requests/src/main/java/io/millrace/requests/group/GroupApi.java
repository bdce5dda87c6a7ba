package io.millrace.requests.group;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkGroup;
import static io.millrace.requests.group.GroupRequestValidator.checkGroupOrEmpty;
import static io.millrace.requests.group.GroupRequestValidator.checkName;
import static io.millrace.requests.group.GroupRequestValidator.checkOptional;
import static io.millrace.requests.group.GroupRequestValidator.checkSize;
import static io.millrace.requests.group.GroupRequestValidator.membership;

import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.Stages;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteGroupResponse;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.GroupSummary;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.LeaveGroupResponse;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListGroupsResponse;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.ResetOffsetsResponse;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.protocol.v1.Transaction;
import io.millrace.requests.metadata.HighWatermarkCache;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The operations on consumer groups and their offsets. They validate requests and forward them to the coordinators.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed
 * field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with {@code COORDINATOR_UNAVAILABLE},
 * {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 * If the caller has no deadline, such a request times out after 10 seconds, plus the wait of a heartbeat.
 */
public final class GroupApi {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final long OFFSET_LOOKUP_TIMEOUT_MILLIS = 3_000;
    private static final int PARTITIONS_MAX = 10_000;
    private static final int METADATA_LENGTH_MAX = 4_096;

    private final AccessControl access;
    private final GroupAccess groupAccess;
    private final TopicLookup topics;
    private final PerOwner<GroupCoordinatorClient> groups;
    private final TransactionalCommits transactions;
    private final CommitQuota quota;
    private final HighWatermarkCache highWatermarks;
    private final RequestTimeouts timeouts;

    public GroupApi(
            AccessControl access,
            TopicLookup topics,
            PerOwner<GroupCoordinatorClient> groups,
            TransactionalCommits transactions,
            CommitQuota quota,
            HighWatermarkCache highWatermarks,
            RequestTimeouts timeouts) {
        this.access = access;
        this.groupAccess = new GroupAccess(access);
        this.topics = topics;
        this.groups = groups;
        this.transactions = transactions;
        this.quota = quota;
        this.highWatermarks = highWatermarks;
        this.timeouts = timeouts;
    }

    // Members.

    /** Throws {@code NOT_AUTHORIZED} unless the caller has {@code READ} on the group and on these topics. */
    public void authorizeMember(String group, List<String> subscribed, RequestContext context) {
        groupAccess.requireMember(context, group, subscribed);
    }

    /**
     * Joins a group with epoch 0, or renews a member's session, and returns the member's assignment. If nothing has
     * changed, the response waits for up to {@code max_wait_millis}. Requires {@code READ} on the group and on the
     * subscribed and assigned topics.
     *
     * <p>Fails with {@code UNKNOWN_MEMBER}, {@code FENCED_MEMBER_EPOCH}, {@code INSTANCE_ID_IN_USE},
     * {@code GROUP_FULL}, {@code TOO_MANY_GROUPS}, {@code INVALID_TOPIC_NAME}, {@code MESSAGE_TOO_LARGE},
     * {@code POLICY_VIOLATION} if the member exceeds its principal's fair share, or {@code INVALID_REQUEST} if the
     * group's members use another protocol.
     */
    public CompletionStage<HeartbeatResponse> heartbeat(HeartbeatRequest request, RequestContext context) {
        authorizeMember(request.getGroup(), request.getSubscription().getTopicsList(), context);
        checkGroup(request.getGroup());
        checkName("member_id", request.getMemberId());
        checkSize(request.getSerializedSize());
        long wait = Integer.toUnsignedLong(request.getMaxWaitMillis());
        check(request.getMemberEpoch() >= 0, "member_epoch", "must not be negative");
        Set<PartitionKey> owned = new TreeSet<>();
        for (TopicPartitions of : request.getOwnedList()) {
            of.getPartitionsList().forEach(partition -> owned.add(new PartitionKey(of.getTopicId(), partition)));
        }
        var heartbeat = GroupCommand.Heartbeat.newBuilder()
                .setGroup(request.getGroup())
                .setMemberId(request.getMemberId())
                .setEpoch(request.getMemberEpoch())
                .addAllOwned(GroupMessages.refs(owned));
        if (request.hasSubscription()) {
            heartbeat.setSettings(membership(request.getSubscription(), context).toStored());
            heartbeat.getClientBuilder().setId(context.grpcClientId()).setHost(context.host());
        }
        GroupCommand command = GroupCommand.newBuilder().setHeartbeat(heartbeat).build();
        return groups.as(access.owner(context))
                .ask(command, wait, timeouts.timeoutMillis(context, TIMEOUT.plusMillis(wait)))
                .thenApply(GroupReply::getAssigned)
                .thenApply(assigned -> {
                    groupAccess.requireAssignment(context, request.getGroup(), assigned);
                    return assigned;
                });
    }

    /**
     * Removes a member from its group. Succeeds if the member is unknown. Requires {@code READ} on the group. Fails
     * with {@code UNKNOWN_MEMBER} if the member belongs to another principal, unless the caller has {@code ALTER} on
     * the cluster.
     */
    public CompletionStage<LeaveGroupResponse> leaveGroup(LeaveGroupRequest request, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(request.getGroup()));
        return leave(request, groupAccess.remover(context), context);
    }

    /**
     * Like {@link #leaveGroup}, without authorization. It is for a member that the broker runs for the caller, which
     * must leave even if the caller has lost its permissions.
     */
    public CompletionStage<LeaveGroupResponse> leaveUnchecked(LeaveGroupRequest request, RequestContext context) {
        return leave(request, access.owner(context), context);
    }

    private CompletionStage<LeaveGroupResponse> leave(LeaveGroupRequest request, Owner caller, RequestContext context) {
        checkGroup(request.getGroup());
        checkName("member_id", request.getMemberId());
        var leave = GroupCommand.Leave.newBuilder()
                .setGroup(request.getGroup())
                .setMemberId(request.getMemberId())
                .setRetainAssignment(request.getRetainAssignment());
        return groups.as(caller)
                .ask(GroupCommand.newBuilder().setLeave(leave).build(), timeout(context))
                .thenApply(done -> LeaveGroupResponse.getDefaultInstance());
    }

    // Offsets.

    /**
     * Commits the offsets of 1 to 10,000 partitions. Requires {@code READ} on the group and on each topic. A commit in
     * a transaction also requires {@code WRITE} on the transactional id.
     *
     * <p>A single partition fails with {@code NOT_AUTHORIZED}, {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION},
     * {@code PARTITION_NOT_OWNED}, {@code OFFSET_BEYOND_LOG_END}, or an error such as {@code NO_LEADER} if its offset
     * cannot be validated. In a transaction, such an error fails the whole request, and so do the errors of adding the
     * group to the transaction.
     *
     * <p>The request fails with {@code UNKNOWN_MEMBER}, {@code FENCED_MEMBER_EPOCH}, {@code MESSAGE_TOO_LARGE},
     * {@code QUOTA_EXCEEDED}, or {@code POLICY_VIOLATION} if the offsets exceed a fair share. Without a member id, it
     * can fail with {@code GROUP_NOT_EMPTY}, {@code TOO_MANY_GROUPS}, or {@code UNSTABLE_OFFSETS} if it may rewind an
     * offset that an open transaction has written.
     */
    public CompletionStage<CommitOffsetsResponse> commitOffsets(CommitOffsetsRequest request, RequestContext context) {
        if (request.hasTransaction()) {
            transactions.authorize(claimOf(request.getTransaction()), context);
        }
        access.require(context, Operation.READ, Resource.group(request.getGroup()));
        Map<String, ApiError> denied = access.deniedTopics(
                context, Operation.READ, request.getOffsetsList().stream().map(PartitionCommit::getTopic));
        checkGroupOrEmpty(request.getGroup());
        checkOptional("member_id", request.getMemberId());
        checkSize(request.getSerializedSize());
        int count = request.getOffsetsCount();
        check(count >= 1 && count <= PARTITIONS_MAX, "offsets", "must have 1 to " + PARTITIONS_MAX + " entries");
        long timeout = timeout(context);
        List<CompletionStage<ValidatedOffset>> checks = new ArrayList<>();
        Set<PartitionKey> seen = new HashSet<>();
        Owner owner = access.owner(context);
        for (PartitionCommit commit : request.getOffsetsList()) {
            ApiError denial = denied.get(commit.getTopic());
            checks.add(
                    denial != null
                            ? CompletableFuture.completedFuture(ValidatedOffset.rejected(denial))
                            : validate(commit, seen, owner, Math.min(OFFSET_LOOKUP_TIMEOUT_MILLIS, timeout / 2)));
        }
        return Stages.all(checks).thenCompose(offsets -> commit(request, offsets, timeout, context));
    }

    private static TransactionalCommits.Claim claimOf(Transaction transaction) {
        return new TransactionalCommits.Claim(
                transaction.getTransactionalId(), transaction.getProducerId(), transaction.getProducerEpoch(), true);
    }

    /** The validation result for one offset. Exactly one component is present. */
    private record ValidatedOffset(Optional<GroupCommand.PartitionOffset> offset, Optional<ApiError> error) {
        static ValidatedOffset rejected(ApiError failure) {
            return new ValidatedOffset(Optional.empty(), Optional.of(failure));
        }
    }

    private CompletionStage<ValidatedOffset> validate(
            PartitionCommit commit, Set<PartitionKey> seen, Owner owner, long lookupTimeoutMillis) {
        check(commit.getOffset() >= 0, "offset", "must not be negative");
        check(
                commit.getMetadata().length() <= METADATA_LENGTH_MAX,
                "metadata",
                "must have at most " + METADATA_LENGTH_MAX + " characters");
        PartitionTarget target;
        try {
            TopicMetadata topic = consumableTopic(topics.metadata(), commit.getTopic(), commit.getTopicId());
            target = topics.partition(topic, commit.getPartition());
        } catch (ApiException e) {
            return CompletableFuture.completedFuture(ValidatedOffset.rejected(e.error()));
        }
        check(seen.add(target.key()), "offsets", target + " is listed twice");
        return highWatermarks
                .validateCommit(commit.getOffset(), target, owner, lookupTimeoutMillis)
                .thenApply(problem -> problem.isPresent()
                        ? ValidatedOffset.rejected(problem.get())
                        : new ValidatedOffset(
                                Optional.of(GroupMessages.partitionOffset(
                                        target.key(),
                                        target.topic(),
                                        new OffsetAndMetadata(commit.getOffset(), commit.getMetadata()))),
                                Optional.empty()));
    }

    private CompletionStage<CommitOffsetsResponse> commit(
            CommitOffsetsRequest request, List<ValidatedOffset> validated, long timeoutMillis, RequestContext context) {
        List<GroupCommand.PartitionOffset> valid =
                validated.stream().flatMap(one -> one.offset().stream()).toList();
        GroupCommand.Commit commit = GroupCommand.Commit.newBuilder()
                .setGroup(request.getGroup())
                .setMemberId(request.getMemberId())
                .setEpoch(request.getMemberEpoch())
                .addAllOffsets(valid)
                .setAllowRewind(request.getAllowRewind())
                .build();
        if (request.hasTransaction()) {
            validated.forEach(one -> one.error().ifPresent(error -> {
                throw error.asException();
            }));
        }
        CompletionStage<GroupReply> reply = quota.whenAllowed(
                commit,
                timeoutMillis,
                context,
                restMillis -> request.hasTransaction()
                        ? transactions.commit(
                                claimOf(request.getTransaction()), commit, Optional.empty(), restMillis, context)
                        : groups.as(access.owner(context))
                                .ask(GroupCommand.newBuilder().setCommit(commit).build(), restMillis));
        return reply.thenApply(GroupReply::getOffsetsCommitted).thenApply(committed -> {
            CommitOffsetsResponse.Builder response = CommitOffsetsResponse.newBuilder();
            var outcomes = committed.getOutcomesList().iterator();
            for (int i = 0; i < validated.size(); i++) {
                CommitResult.Builder result = response.addResultsBuilder()
                        .setTopic(ClientText.escape(request.getOffsets(i).getTopic()))
                        .setPartition(request.getOffsets(i).getPartition());
                Optional<ApiError> invalid = validated.get(i).error();
                invalid.ifPresentOrElse(
                        error -> result.setError(error.toProto()), () -> setOutcome(result, outcomes.next()));
            }
            return response.build();
        });
    }

    private static void setOutcome(CommitResult.Builder result, GroupReply.CommitOutcome outcome) {
        if (outcome.hasError()) {
            result.setError(CommonMessages.decode(outcome.getError()).toProto());
        } else {
            result.setCommittedOffset(outcome.getOffset());
        }
    }

    /**
     * Returns a group's committed offsets. An unknown group has none. Requires {@code DESCRIBE} on the group and on the
     * requested topics. A request without partitions covers all topics that the caller may describe.
     *
     * <p>Fails with {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION}, {@code UNKNOWN_MEMBER},
     * {@code FENCED_MEMBER_EPOCH} for a Kafka consumer's id, or {@code UNSTABLE_OFFSETS} if the request requires stable
     * offsets and an open transaction has written one.
     */
    public CompletionStage<FetchOffsetsResponse> fetchOffsets(FetchOffsetsRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(request.getGroup()));
        access.requireTopics(
                context,
                Operation.DESCRIBE,
                request.getPartitionsList().stream().map(TopicPartitions::getTopic));
        checkGroupOrEmpty(request.getGroup());
        checkOptional("member_id", request.getMemberId());
        Set<PartitionKey> requested = new HashSet<>();
        targets(request.getPartitionsList()).forEach(target -> requested.add(target.key()));
        var fetch = GroupCommand.FetchOffsets.newBuilder()
                .setGroup(request.getGroup())
                .setMemberId(request.getMemberId())
                .setEpoch(request.getMemberEpoch())
                .setRequireStable(request.getRequireStable() || request.getLinearizable());
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setFetchOffsets(fetch).build(), timeout(context))
                .thenApply(GroupReply::getOffsets)
                .thenApply(offsets -> {
                    Predicate<PartitionKey> selected = request.getPartitionsCount() == 0
                            ? key -> access.visibleTopics(context)
                                    .test(offsets.getTopicNamesMap().getOrDefault(key.topicId(), ""))
                            : requested::contains;
                    if (request.getRequireStable()
                            && GroupMessages.keys(offsets.getUnstableList()).stream()
                                    .anyMatch(selected)) {
                        throw new GroupError.UnstableOffsets(request.getGroup()).asException();
                    }
                    FetchOffsetsResponse.Builder response = FetchOffsetsResponse.newBuilder();
                    for (StoredOffset offset : offsets.getOffsetsList()) {
                        if (OffsetAndMetadata.of(offset).isPosition()
                                && selected.test(GroupMessages.partitionOf(offset))) {
                            response.addOffsets(GroupConversions.offset(offset, offsets.getTopicNamesMap()));
                        }
                    }
                    return response.build();
                });
    }

    /**
     * Moves the committed offsets of a group without members, and creates the group if necessary. A dry run only
     * returns the new offsets. Requires {@code READ} on the group and on the requested topics.
     *
     * <p>Fails like {@link #planReset}, or with {@code GROUP_NOT_EMPTY}, {@code TOO_MANY_GROUPS},
     * {@code POLICY_VIOLATION} if the offsets exceed a fair share, or {@code UNSTABLE_OFFSETS} if an open transaction
     * has written one of them.
     */
    public CompletionStage<ResetOffsetsResponse> resetOffsets(ResetOffsetsRequest request, RequestContext context) {
        return runReset(request, context, "reset-offsets", () -> reset(request, context));
    }

    /**
     * Authorizes and runs the reset of a consumer group or a share group. Requires {@code READ} on the group and on the
     * requested topics. The reset is audited unless it is a dry run.
     */
    public CompletionStage<ResetOffsetsResponse> runReset(
            ResetOffsetsRequest request,
            RequestContext context,
            String action,
            Supplier<CompletionStage<List<GroupCoordinatorClient.Reset>>> reset) {
        Resource group = Resource.group(request.getGroup());
        access.require(context, Operation.READ, group);
        access.requireTopics(
                context,
                Operation.READ,
                ResetRequests.partitions(request).stream().map(TopicPartitions::getTopic));
        var done = request.getDryRun()
                ? reset.get()
                : access.audited(context, group, action, ResetRequests.auditDetails(request), reset);
        return done.thenApply(all -> ResetOffsetsResponse.newBuilder()
                .addAllOffsets(all.stream().map(GroupConversions::reset).toList())
                .build());
    }

    /**
     * Selects the partitions of an authorized reset, and looks up their new offsets. Fails with {@code UNKNOWN_TOPIC},
     * {@code UNKNOWN_PARTITION}, {@code NO_LEADER} or {@code REPLICA_FAILED}. A lookup by timestamp can also fail with
     * {@code REMOTE_STORAGE_UNAVAILABLE} or {@code REMOTE_OBJECT_DAMAGED}.
     */
    public CompletionStage<List<GroupCoordinatorClient.Reset>> planReset(
            ResetOffsetsRequest request, List<Long> topicIds, Map<PartitionKey, Long> before, RequestContext context) {
        List<PartitionTarget> consumed = topicIds.stream()
                .flatMap(id -> topics.topicWithId(id).stream())
                .map(topic -> topics.partition(topic, 0))
                .toList();
        GroupCoordinatorClient.ResetTarget to = ResetRequests.target(request);
        List<PartitionTarget> named = targets(ResetRequests.partitions(request));
        List<PartitionTarget> chosen = named.isEmpty() ? allPartitionsOfTopics(consumed, context) : named;
        return groups.as(access.owner(context)).planReset(chosen, before, to, timeout(context));
    }

    private CompletionStage<List<GroupCoordinatorClient.Reset>> reset(
            ResetOffsetsRequest request, RequestContext context) {
        checkGroupOrEmpty(request.getGroup());
        GroupCoordinatorClient.ResetTarget to = ResetRequests.target(request);
        List<PartitionTarget> named = targets(ResetRequests.partitions(request));
        return groups.as(access.owner(context))
                .reset(
                        request.getGroup(),
                        committed -> named.isEmpty() ? allPartitionsOfTopics(committed, context) : named,
                        to,
                        request.getDryRun(),
                        timeout(context));
    }

    /**
     * Returns all partitions of the given partitions' topics. A group commits only partitions from which it has read,
     * but a reset must cover the others too. Topics that the caller may not read are omitted.
     */
    private List<PartitionTarget> allPartitionsOfTopics(List<PartitionTarget> partitions, RequestContext context) {
        return targets(partitions.stream()
                .map(PartitionTarget::topic)
                .distinct()
                .filter(topic -> access.allows(context, Operation.READ, Resource.topic(topic)))
                .map(topic -> TopicPartitions.newBuilder().setTopic(topic).build())
                .toList());
    }

    // Administration.

    /**
     * Lists the groups on which the caller has {@code DESCRIBE}, in name order. Fails if any coordinator is
     * unavailable.
     */
    public CompletionStage<ListGroupsResponse> listGroups(ListGroupsRequest request, RequestContext context) {
        topics.metadata(); // throws if this broker is not ready
        var listed = groups.as(access.owner(context)).list(partition -> true, timeout(context));
        return listed.thenApply(all -> ListGroupsResponse.newBuilder()
                .addAllGroups(all.stream()
                        .map(GroupReply.Summary::getSummary)
                        .filter(group -> access.allows(context, Operation.DESCRIBE, Resource.group(group.getGroup())))
                        .sorted(Comparator.comparing(GroupSummary::getGroup))
                        .toList())
                .build());
    }

    /** Returns the result of {@link #describe} as a protobuf response. */
    public CompletionStage<DescribeGroupResponse> describeGroup(DescribeGroupRequest request, RequestContext context) {
        return describe(request.getGroup(), context)
                .thenApply(description -> GroupConversions.description(
                        description, groups.as(access.owner(context)).coordinatorPartition(request.getGroup())));
    }

    /**
     * Returns a group's members, offsets and lag. A partition has no lag if its leader does not respond within 3
     * seconds. As in Kafka, it requires {@code DESCRIBE} on the group and on all of its topics. Fails with
     * {@code UNKNOWN_GROUP}.
     */
    public CompletionStage<GroupCoordinatorClient.Description> describe(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        checkGroupOrEmpty(group);
        long timeout = timeout(context);
        return groups.as(access.owner(context))
                .describe(group, timeout, Math.min(timeout, OFFSET_LOOKUP_TIMEOUT_MILLIS))
                .thenApply(description -> {
                    groupAccess.requireDescription(context, description.group());
                    return description;
                });
    }

    /**
     * Deletes a group and its offsets, including those of open transactions. Requires {@code DELETE} on the group.
     * Fails with {@code UNKNOWN_GROUP} or {@code GROUP_NOT_EMPTY}.
     */
    public CompletionStage<DeleteGroupResponse> deleteGroup(DeleteGroupRequest request, RequestContext context) {
        Resource group = Resource.group(request.getGroup());
        return access.change(
                context, Operation.DELETE, group, "delete-group", Map.of(), () -> delete(request, context));
    }

    private CompletionStage<DeleteGroupResponse> delete(DeleteGroupRequest request, RequestContext context) {
        checkGroupOrEmpty(request.getGroup());
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setDelete(request.getGroup()).build(), timeout(context))
                .thenApply(done -> DeleteGroupResponse.getDefaultInstance());
    }

    // Validation.

    private List<PartitionTarget> targets(List<TopicPartitions> requested) {
        ClusterMetadata metadata = topics.metadata();
        TreeMap<PartitionKey, PartitionTarget> targets = new TreeMap<>();
        Set<Long> expanded = new HashSet<>();
        for (TopicPartitions one : requested) {
            TopicMetadata topic = consumableTopic(metadata, one.getTopic(), one.getTopicId());
            List<Integer> numbers = one.getPartitionsList();
            if (numbers.isEmpty() && expanded.add(topic.id())) {
                numbers = IntStream.range(0, topic.partitionCount()).boxed().toList();
            }
            for (int number : numbers) {
                PartitionTarget target = topics.partition(topic, number);
                targets.put(target.key(), target);
            }
        }
        return List.copyOf(targets.values());
    }

    /**
     * Looks up a topic that groups may consume, which excludes internal topics.
     *
     * @param id the expected topic id, because the topic may have been recreated; 0 accepts any
     */
    private static TopicMetadata consumableTopic(ClusterMetadata metadata, String name, long id) {
        return metadata.topic(name)
                .filter(topic -> !TopicName.isInternal(name) && (id == 0 || id == topic.id()))
                .orElseThrow(() -> new TopicError.UnknownTopic(name).asException());
    }

    private long timeout(RequestContext context) {
        return timeouts.timeoutMillis(context, TIMEOUT);
    }
}
