package io.millrace.client.internal.consumer;

import io.grpc.MethodDescriptor;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.internal.consumer.GroupMembership.TopicIdPartition;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.client.internal.network.StatusTranslator;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.TopicPartitions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The requests that a consumer sends to its group coordinator. This class builds them, sends them through any broker
 * and decodes the responses. It holds no membership state and is thread-safe.
 */
final class GroupRequests {
    /** The maximum size of the offsets in one commit request. Brokers accept 1 MiB. */
    private static final int COMMIT_BYTES_MAX = 512 * 1024;

    /** The maximum number of partitions in one commit request. */
    private static final int COMMIT_PARTITIONS_MAX = 2_000;

    /**
     * The member on whose behalf offsets are committed.
     *
     * @param partitions the member's partitions, which supply the topic ids
     */
    record Committer(String memberId, long epoch, Set<TopicIdPartition> partitions) {
        /** A consumer that assigns its partitions manually. */
        static final Committer NON_MEMBER = new Committer("", 0, Set.of());
    }

    private final GroupSettings settings;
    private final String filter;
    private final ClientSettings clientSettings;
    private final RetryingCaller caller;
    private final Timers timers;
    private final RandomGenerator random;

    GroupRequests(
            GroupSettings settings,
            String filter,
            ClientSettings clientSettings,
            RetryingCaller caller,
            Timers timers,
            RandomGenerator random) {
        this.settings = settings;
        this.filter = filter;
        this.clientSettings = clientSettings;
        this.caller = caller;
        this.timers = timers;
        this.random = random;
    }

    /**
     * Builds a heartbeat. The caller holds the lock that guards {@code member}.
     *
     * @param subscription null if the coordinator already knows it
     * @param longPoll how long the coordinator may delay the response
     */
    HeartbeatRequest newHeartbeat(GroupMembership member, @Nullable TopicSubscription subscription, Duration longPoll) {
        HeartbeatRequest.Builder request = HeartbeatRequest.newBuilder()
                .setGroup(settings.groupId())
                .setMemberId(member.memberId())
                .setMemberEpoch(member.epoch())
                .addAllOwned(byTopic(member.owned()))
                .setMaxWaitMillis((int) longPoll.toMillis());
        if (subscription != null) {
            request.setSubscription(MemberSubscription.newBuilder()
                    .addAllTopics(subscription.topics())
                    .setPattern(subscription.pattern())
                    .setInstanceId(settings.instanceId())
                    .setRack(settings.rack().isEmpty() ? clientSettings.rack() : settings.rack())
                    .setAssignor(settings.assignor())
                    .setFilter(filter)
                    .setSessionTimeoutMillis((int) settings.sessionTimeout().toMillis())
                    .setRebalanceTimeoutMillis((int) settings.maxPollInterval().toMillis()));
        }
        return request.build();
    }

    /**
     * Sends a heartbeat. A retry asks for an immediate response, because the session is closer to expiry by then.
     *
     * @param longPoll how long the coordinator may delay the response
     * @param gracePeriod how much longer one attempt waits
     */
    CompletableFuture<HeartbeatResponse> heartbeat(HeartbeatRequest request, Duration longPoll, Duration gracePeriod) {
        AtomicBoolean isRetry = new AtomicBoolean();
        return caller.call(new RetryingCaller.Request<HeartbeatRequest, HeartbeatResponse>(
                        (connections, address, message, timeout) -> connections.call(
                                address,
                                GroupServiceGrpc.getHeartbeatMethod(),
                                isRetry.getAndSet(true)
                                        ? message.toBuilder()
                                                .setMaxWaitMillis(0)
                                                .build()
                                        : message,
                                timeout),
                        request,
                        RetryingCaller.Route.AnyBroker.ANY,
                        true,
                        longPoll.plus(gracePeriod),
                        longPoll.plus(clientSettings.timeout())))
                .thenApply(Reply::message);
    }

    static Set<TopicIdPartition> assignmentOf(HeartbeatResponse response) {
        Set<TopicIdPartition> assignment = new HashSet<>();
        for (TopicPartitions topic : response.getAssignmentList()) {
            for (int partition : topic.getPartitionsList()) {
                assignment.add(
                        new TopicIdPartition(topic.getTopicId(), new TopicPartition(topic.getTopic(), partition)));
            }
        }
        return assignment;
    }

    /** Fetches the committed offsets of newly assigned partitions. A partition without a commit maps to empty. */
    CompletableFuture<Map<TopicIdPartition, OptionalLong>> fetchStartOffsets(
            String memberId, long epoch, Set<TopicIdPartition> partitions) {
        FetchOffsetsRequest request = FetchOffsetsRequest.newBuilder()
                .setRequireStable(true)
                .setGroup(settings.groupId())
                .setMemberId(memberId)
                .setMemberEpoch(epoch)
                .addAllPartitions(byTopic(partitions))
                .build();
        return call(GroupServiceGrpc.getFetchOffsetsMethod(), request).thenApply(response -> {
            Map<TopicIdPartition, OptionalLong> offsets = new HashMap<>();
            partitions.forEach(owned -> offsets.put(owned, OptionalLong.empty()));
            for (CommittedOffset offset : response.getOffsetsList()) {
                offsets.replace(
                        new TopicIdPartition(offset.getTopicId(), partitionOf(offset)),
                        OptionalLong.of(offset.getOffset()));
            }
            return offsets;
        });
    }

    /** Fetches committed offsets for the application. Partitions without a commit are omitted. */
    CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> fetchCommitted(Collection<TopicPartition> partitions) {
        if (partitions.isEmpty()) { // An empty request would return all of the group's offsets.
            return CompletableFuture.completedFuture(Map.of());
        }
        FetchOffsetsRequest request = FetchOffsetsRequest.newBuilder()
                .setRequireStable(true)
                .setGroup(settings.groupId())
                .addAllPartitions(byTopic(partitions.stream()
                        .map(partition -> new TopicIdPartition(0, partition))
                        .toList()))
                .build();
        return call(GroupServiceGrpc.getFetchOffsetsMethod(), request).thenApply(response -> {
            Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
            for (CommittedOffset offset : response.getOffsetsList()) {
                offsets.put(partitionOf(offset), new OffsetAndMetadata(offset.getOffset(), offset.getMetadata()));
            }
            return offsets;
        });
    }

    /**
     * Commits offsets, in several requests if they do not fit into one.
     *
     * @param allowRewind whether an offset below the committed one takes effect
     * @param retry whether to retry, for the client's timeout, while a partition has no leader
     * @return a future that completes with true, or fails with a partition's error, preferring a permanent one
     */
    CompletableFuture<Boolean> commit(
            Committer committer, Map<TopicPartition, OffsetAndMetadata> offsets, boolean allowRewind, boolean retry) {
        Map<TopicPartition, Long> topicIds = new HashMap<>();
        committer.partitions().forEach(owned -> topicIds.put(owned.partition(), owned.topicId()));
        List<PartitionCommit> commits = new ArrayList<>(offsets.size());
        offsets.forEach((partition, offset) -> commits.add(PartitionCommit.newBuilder()
                .setTopic(partition.topic())
                .setTopicId(topicIds.getOrDefault(partition, 0L))
                .setPartition(partition.partition())
                .setOffset(offset.offset())
                .setMetadata(offset.metadata())
                .build()));
        CommitOffsetsRequest.Builder template =
                CommitOffsetsRequest.newBuilder().setGroup(settings.groupId()).setAllowRewind(allowRewind);
        if (!committer.memberId().isEmpty()) {
            template.setMemberId(committer.memberId()).setMemberEpoch(committer.epoch());
        }
        long deadlineNanos =
                timers.nanoTime() + (retry ? clientSettings.timeout().toNanos() : 0);
        List<CompletableFuture<Boolean>> results = new ArrayList<>();
        for (List<PartitionCommit> part : splitIntoRequests(commits)) {
            results.add(sendCommit(template.clone().addAllOffsets(part).build(), deadlineNanos, 1));
        }
        return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> true);
    }

    private static List<List<PartitionCommit>> splitIntoRequests(List<PartitionCommit> offsets) {
        List<List<PartitionCommit>> requests = new ArrayList<>();
        List<PartitionCommit> current = new ArrayList<>();
        long bytes = 0;
        for (PartitionCommit offset : offsets) {
            bytes += offset.getSerializedSize();
            if (requests.isEmpty() || current.size() == COMMIT_PARTITIONS_MAX || bytes > COMMIT_BYTES_MAX) {
                current = new ArrayList<>();
                requests.add(current);
                bytes = offset.getSerializedSize();
            }
            current.add(offset);
        }
        return requests;
    }

    /**
     * Sends a commit, and retries while a partition has no leader to validate its offset. Repeating the whole request
     * is harmless for the other partitions.
     */
    private CompletableFuture<Boolean> sendCommit(CommitOffsetsRequest request, long deadlineNanos, int attempt) {
        return call(GroupServiceGrpc.getCommitOffsetsMethod(), request).thenCompose(response -> {
            List<MillraceException> errors = response.getResultsList().stream()
                    .filter(CommitResult::hasError)
                    .map(result -> StatusTranslator.translate(result.getError()))
                    .toList();
            if (errors.isEmpty()) {
                return CompletableFuture.completedFuture(true);
            }
            Optional<MillraceException> permanent =
                    errors.stream().filter(error -> !RetryRules.isOutage(error)).findFirst();
            if (permanent.isPresent() || timers.nanoTime() >= deadlineNanos) {
                return CompletableFuture.failedFuture(permanent.orElse(errors.get(0)));
            }
            CompletableFuture<Boolean> retried = new CompletableFuture<>();
            timers.schedule(
                    clientSettings.retryPolicy().backoff(attempt, random),
                    () -> Futures.onComplete(
                            sendCommit(request, deadlineNanos, attempt + 1),
                            retried::complete,
                            retried::completeExceptionally));
            return retried;
        });
    }

    /**
     * Leaves the group. The future completes with true.
     *
     * @param retainAssignment whether a static member's partitions stay reserved for the session timeout
     */
    CompletableFuture<Boolean> leave(String memberId, boolean retainAssignment) {
        LeaveGroupRequest request = LeaveGroupRequest.newBuilder()
                .setGroup(settings.groupId())
                .setMemberId(memberId)
                .setRetainAssignment(retainAssignment)
                .build();
        return call(GroupServiceGrpc.getLeaveGroupMethod(), request).thenApply(response -> true);
    }

    /** All group requests are idempotent, so they are retried like reads. */
    private <ReqT, RespT> CompletableFuture<RespT> call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return caller.read(method, request);
    }

    private static TopicPartition partitionOf(CommittedOffset offset) {
        return new TopicPartition(offset.getTopic(), offset.getPartition());
    }

    private static List<TopicPartitions> byTopic(Collection<TopicIdPartition> partitions) {
        Map<TopicIdPartition, TopicPartitions.Builder> topics =
                new TreeMap<>(Comparator.<TopicIdPartition>comparingLong(TopicIdPartition::topicId)
                        .thenComparing(owned -> owned.partition().topic()));
        for (TopicIdPartition owned : partitions) {
            topics.computeIfAbsent(
                            owned,
                            first -> TopicPartitions.newBuilder()
                                    .setTopic(first.partition().topic())
                                    .setTopicId(first.topicId()))
                    .addPartitions(owned.partition().partition());
        }
        return topics.values().stream().map(TopicPartitions.Builder::build).toList();
    }
}
