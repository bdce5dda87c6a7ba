package io.millrace.client;

import io.grpc.Status;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.LeaveGroupResponse;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TopicPartitions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * An in-memory coordinator for one group that follows the rules in {@code groups.proto}. A partition is reassigned only
 * after its owner has released it. Sessions never expire automatically.
 */
final class FakeGroupCoordinator {
    /** A partition, qualified by its topic's id and name. */
    record PartitionKey(long topicId, String topic, int partition) {}

    private static final int SESSION_MILLIS = 30_000;

    private static final class Member {
        long epoch;
        List<String> topics = List.of();
        String pattern = "";
        Set<PartitionKey> assigned = new HashSet<>();
        Set<PartitionKey> owned = new HashSet<>();
        long heartbeatCount;

        boolean subscribesTo(PartitionKey key) {
            return topics.contains(key.topic())
                    || (!pattern.isEmpty() && key.topic().matches(pattern));
        }

        boolean has(PartitionKey key) {
            return assigned.contains(key) || owned.contains(key);
        }
    }

    private final Supplier<List<Topic>> topics;
    private final Map<String, Member> members = new TreeMap<>();
    private final Map<PartitionKey, Long> committed = new HashMap<>();
    private final List<String> log = new ArrayList<>();
    private final List<HeldOffsetFetch> held = new ArrayList<>();
    private Predicate<FetchOffsetsRequest> holds = request -> false;
    private final List<Integer> waitsMillis = new ArrayList<>();
    private int heartbeatMillis = SESSION_MILLIS / 3;
    private boolean dropsNextHeartbeat;
    private int droppedIndex = Integer.MAX_VALUE;
    private int commitsToFail;
    private int unstableFetches;
    private String leaderless = "";
    private boolean instanceInUse;
    private long lastEpoch;

    /** An offset fetch whose response is computed but withheld. */
    record HeldOffsetFetch(FetchOffsetsRequest request, CompletableFuture<Boolean> released) {
        void release() {
            released.complete(true);
        }
    }

    FakeGroupCoordinator(Supplier<List<Topic>> topics) {
        this.topics = topics;
    }

    synchronized HeartbeatResponse heartbeat(HeartbeatRequest request) throws InterruptedException {
        waitsMillis.add(request.getMaxWaitMillis());
        if (dropsNextHeartbeat && request.getMaxWaitMillis() == heartbeatMillis) {
            droppedIndex = waitsMillis.size() - 1;
            dropsNextHeartbeat = false;
            while (true) {
                wait(); // blocks until the thread is interrupted
            }
        }
        Member member = members.get(request.getMemberId());
        if (member == null && request.getMemberEpoch() != 0) {
            throw unknownMember();
        }
        if (instanceInUse) {
            throw FakeCluster.error(Status.Code.FAILED_PRECONDITION, ErrorReason.INSTANCE_ID_IN_USE, null, Map.of());
        }
        if (request.getSubscription().getPattern().contains("(?=")) {
            throw FakeCluster.error(Status.Code.INVALID_ARGUMENT, ErrorReason.INVALID_REQUEST, null, Map.of());
        }
        boolean joins = member == null;
        if (member == null) {
            member = new Member();
            members.put(request.getMemberId(), member);
            log.add("join");
        }
        long heartbeatCount = ++member.heartbeatCount;
        if (request.hasSubscription() && (joins || request.getMemberEpoch() != 0)) {
            member.topics = request.getSubscription().getTopicsList();
            member.pattern = request.getSubscription().getPattern();
        }
        if (request.getMemberEpoch() == member.epoch) {
            member.owned = parts(request.getOwnedList());
        }
        rebalance();
        long deadline = System.nanoTime() + request.getMaxWaitMillis() * 1_000_000L;
        while (members.get(request.getMemberId()) == member
                && member.epoch == request.getMemberEpoch()
                && member.heartbeatCount == heartbeatCount
                && deadline - System.nanoTime() > 1_000_000) {
            wait((deadline - System.nanoTime()) / 1_000_000);
            rebalance();
        }
        if (members.get(request.getMemberId()) != member) {
            throw unknownMember();
        }
        return HeartbeatResponse.newBuilder()
                .setMemberEpoch(member.epoch)
                .addAllAssignment(member.assigned.stream()
                        .map(key -> TopicPartitions.newBuilder()
                                .setTopic(key.topic())
                                .setTopicId(key.topicId())
                                .addPartitions(key.partition())
                                .build())
                        .toList())
                .setHeartbeatIntervalMillis(heartbeatMillis)
                .setSessionTimeoutMillis(SESSION_MILLIS)
                .setRebalanceTimeoutMillis(300_000)
                .build();
    }

    /**
     * Computes a sticky, balanced assignment. A revoked partition becomes available only after its owner reports the
     * release.
     */
    private void rebalance() {
        List<PartitionKey> all = allParts();
        Map<String, Set<PartitionKey>> targets = new TreeMap<>();
        members.keySet().forEach(id -> targets.put(id, new HashSet<>()));
        for (PartitionKey key : all) {
            List<String> subscribers = members.entrySet().stream()
                    .filter(entry -> entry.getValue().subscribesTo(key))
                    .map(Map.Entry::getKey)
                    .toList();
            int quota = subscribers.isEmpty() ? 0 : (all.size() + subscribers.size() - 1) / subscribers.size();
            Optional<String> holder = subscribers.stream()
                    .filter(id -> memberById(id).assigned.contains(key)
                            && of(targets, id).size() < quota)
                    .findFirst();
            holder.or(() -> subscribers.stream()
                            .min(Comparator.comparingInt(id -> of(targets, id).size())))
                    .ifPresent(id -> of(targets, id).add(key));
        }
        Map<String, Set<PartitionKey>> before = new TreeMap<>();
        members.forEach((id, member) -> before.put(id, Set.copyOf(member.assigned)));
        members.forEach((id, member) -> member.assigned.retainAll(of(targets, id)));
        targets.forEach((id, target) -> {
            for (PartitionKey key : target) {
                if (members.entrySet().stream()
                        .noneMatch(other ->
                                !other.getKey().equals(id) && other.getValue().has(key))) {
                    memberById(id).assigned.add(key);
                }
            }
        });
        members.forEach((id, member) -> {
            if (member.epoch == 0 || !member.assigned.equals(before.get(id))) {
                member.epoch = ++lastEpoch;
                notifyAll();
            }
        });
    }

    private static Set<PartitionKey> of(Map<String, Set<PartitionKey>> targets, String id) {
        return Objects.requireNonNull(targets.get(id));
    }

    private Member memberById(String id) {
        return Objects.requireNonNull(members.get(id));
    }

    private List<PartitionKey> allParts() {
        List<PartitionKey> all = new ArrayList<>();
        for (Topic topic : topics.get()) {
            for (int partition = 0; partition < topic.getPartitionsCount(); partition++) {
                all.add(new PartitionKey(topic.getId(), topic.getName(), partition));
            }
        }
        return all;
    }

    synchronized LeaveGroupResponse leave(LeaveGroupRequest request) {
        members.remove(request.getMemberId());
        log.add(request.getRetainAssignment() ? "leave, retain assignment" : "leave");
        rebalance();
        notifyAll();
        return LeaveGroupResponse.getDefaultInstance();
    }

    /** Returns whether a heartbeat has asked for a delayed response, as a member does once it has joined. */
    synchronized boolean hasReceivedLongPoll() {
        return waitsMillis.stream().anyMatch(millis -> millis > 0);
    }

    /** Expires the sessions of all members. */
    synchronized void expireAll() {
        members.clear();
        notifyAll();
    }

    /** Sets whether heartbeats fail with INSTANCE_ID_IN_USE. */
    synchronized void setInstanceInUse(boolean inUse) {
        instanceInUse = inUse;
    }

    /** Rebalances after topics were created or deleted. */
    synchronized void onTopicsChanged() {
        rebalance();
        notifyAll();
    }

    /** Fails the given number of partition commits with NO_LEADER. */
    synchronized void failNextCommits(int commits) {
        commitsToFail = commits;
    }

    /** Fails the given number of fetches that require stable offsets. */
    synchronized void failNextStableFetches(int fetches) {
        unstableFetches = fetches;
    }

    synchronized int unstableFetchesLeft() {
        return unstableFetches;
    }

    /** Fails all further commits of this partition with NO_LEADER. */
    synchronized void failCommitsOf(String topic, int partition) {
        leaderless = topic + "-" + partition;
    }

    synchronized void setHeartbeatMillis(int millis) {
        heartbeatMillis = millis;
    }

    /** Never responds to the next long-polling heartbeat. */
    synchronized void dropNextHeartbeat() {
        dropsNextHeartbeat = true;
    }

    /** Returns the maximum wait time of the dropped heartbeat and of each later one. */
    synchronized List<Integer> waitsMillisSinceDropped() {
        return waitsMillis.stream().skip(droppedIndex).toList();
    }

    synchronized CommitOffsetsResponse commit(CommitOffsetsRequest request) {
        if (request.getOffsetsCount() > 10_000 || request.getSerializedSize() > 1 << 20) {
            throw FakeCluster.error(Status.Code.INVALID_ARGUMENT, ErrorReason.INVALID_REQUEST, null, Map.of());
        }
        Member member = members.get(request.getMemberId());
        if (member == null && !request.getMemberId().isEmpty()) {
            throw unknownMember();
        }
        CommitOffsetsResponse.Builder response = CommitOffsetsResponse.newBuilder();
        for (PartitionCommit each : request.getOffsetsList()) {
            PartitionKey key = new PartitionKey(topicIdOf(each), each.getTopic(), each.getPartition());
            CommitResult.Builder result =
                    CommitResult.newBuilder().setTopic(each.getTopic()).setPartition(each.getPartition());
            if (commitsToFail > 0 || leaderless.equals(each.getTopic() + "-" + each.getPartition())) {
                commitsToFail = Math.max(0, commitsToFail - 1);
                result.setError(Error.newBuilder()
                        .setStatusCode(Status.Code.UNAVAILABLE.value())
                        .setReason(ErrorReason.NO_LEADER)
                        .setRetryDelayMillis(1));
            } else if (member != null && !member.has(key)) {
                result.setError(Error.newBuilder()
                        .setStatusCode(Status.Code.FAILED_PRECONDITION.value())
                        .setReason(ErrorReason.PARTITION_NOT_OWNED));
            } else {
                result.setCommittedOffset(committed.merge(
                        key, each.getOffset(), request.getAllowRewind() ? (before, now) -> now : Math::max));
            }
            response.addResults(result);
        }
        return response.build();
    }

    private long topicIdOf(PartitionCommit commit) {
        return topics.get().stream()
                .filter(topic -> commit.getTopicId() == 0 && topic.getName().equals(commit.getTopic()))
                .map(Topic::getId)
                .findFirst()
                .orElse(commit.getTopicId());
    }

    FetchOffsetsResponse fetchOffsets(FetchOffsetsRequest request) {
        FetchOffsetsResponse result = offsets(request);
        Optional<HeldOffsetFetch> hold = hold(request);
        hold.ifPresent(each -> each.released().join());
        return result;
    }

    private synchronized Optional<HeldOffsetFetch> hold(FetchOffsetsRequest request) {
        if (!holds.test(request)) {
            return Optional.empty();
        }
        HeldOffsetFetch hold = new HeldOffsetFetch(request, new CompletableFuture<>());
        held.add(hold);
        return Optional.of(hold);
    }

    /** Withholds the response to each matching offset fetch until it is released. */
    synchronized void holdOffsets(Predicate<FetchOffsetsRequest> filter) {
        holds = filter;
    }

    synchronized List<HeldOffsetFetch> held() {
        return List.copyOf(held);
    }

    /** Returns the longest wait time that any heartbeat requested. */
    synchronized int waitMillisMax() {
        return waitsMillis.stream().reduce(0, Math::max);
    }

    private synchronized FetchOffsetsResponse offsets(FetchOffsetsRequest request) {
        if (!request.getMemberId().isEmpty() && !members.containsKey(request.getMemberId())) {
            throw unknownMember();
        }
        if (request.getRequireStable() && unstableFetches > 0) {
            unstableFetches--;
            throw FakeCluster.error(Status.Code.UNAVAILABLE, ErrorReason.UNSTABLE_OFFSETS, null, Map.of());
        }
        FetchOffsetsResponse.Builder response = FetchOffsetsResponse.newBuilder();
        committed.forEach((key, offset) -> {
            boolean requested = request.getPartitionsList().stream()
                    .anyMatch(topic -> topic.getTopic().equals(key.topic())
                            && topic.getPartitionsList().contains(key.partition()));
            if (requested) {
                response.addOffsets(CommittedOffset.newBuilder()
                        .setTopic(key.topic())
                        .setTopicId(key.topicId())
                        .setPartition(key.partition())
                        .setOffset(offset));
            }
        });
        return response.build();
    }

    /** Of all partitions that have been committed: {@code orders-0@7}. */
    synchronized Set<String> committed() {
        Set<String> all = new TreeSet<>();
        committed.forEach((key, offset) -> all.add(key.topic() + "-" + key.partition() + "@" + offset));
        return all;
    }

    synchronized int members() {
        return members.size();
    }

    synchronized List<String> log() {
        return List.copyOf(log);
    }

    private static Set<PartitionKey> parts(List<TopicPartitions> topics) {
        Set<PartitionKey> parts = new HashSet<>();
        for (TopicPartitions topic : topics) {
            topic.getPartitionsList()
                    .forEach(partition -> parts.add(new PartitionKey(topic.getTopicId(), topic.getTopic(), partition)));
        }
        return parts;
    }

    private static RuntimeException unknownMember() {
        return FakeCluster.error(Status.Code.FAILED_PRECONDITION, ErrorReason.UNKNOWN_MEMBER, null, Map.of());
    }
}
