package io.millrace.client;

import io.grpc.MethodDescriptor;
import io.millrace.client.Calls.Reply;
import io.millrace.client.GroupMembership.Owned;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.Membership;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.TopicPartitions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A consumer's place in its group: heartbeats without end, one after the other, each held back by the coordinator until there is
 * something new; and offsets. {@link GroupMembership} knows the rules. What an answer changes waits here until the thread that reads takes it
 * up, so that nothing of the application is called on any other.
 */
final class GroupMember {
    /** What the group reads, and who hears of the partitions. */
    record Subscription(List<String> topics, String pattern, RebalanceListener listener) {
        Subscription {
            topics = List.copyOf(topics);
        }
    }

    /** A partition to begin with, and where: empty, if the group has committed nothing. */
    record Beginning(Owned owned, OptionalLong committed) {}

    private static final Duration HEARTBEAT_FIRST = Duration.ofSeconds(3);
    /** The most bytes of offsets in one commit request. Brokers accept 1 MiB. */
    private static final int COMMIT_BYTES_MAX = 512 * 1024;
    /** The most partitions in one commit request. */
    private static final int COMMITTED_AT_ONCE_MAX = 2_000;
    /** The part of a session for which a heartbeat is waited for when its answer is due: there must be time to ask another broker. */
    private static final int SESSION_PARTS = 6;

    private final GroupSettings settings;
    private final ClientSettings clientSettings;
    private final Calls calls;
    private final Timers timers;
    private final RandomGenerator random;
    /** There is something to take up. Called without a lock. */
    private final Runnable changed;

    private @Nullable GroupMembership membership;
    private @Nullable Subscription subscription;
    /** The last that the coordinator has answered to; null before the first. */
    private @Nullable Subscription accepted;
    /** The heartbeat that told it. */
    private long acceptedBeat;
    /** Why the one after that was not taken: the application has not heard. */
    private @Nullable MillraceException refusal;
    /** Not told to the coordinator yet. */
    private boolean subscriptionIsNew;

    private Duration heartbeatInterval = HEARTBEAT_FIRST;
    private Duration sessionTimeout;
    private long aliveSinceNanos;
    private long polledNanos;
    /** Each heartbeat is told apart from those before it: only the last is followed by another. */
    private long beat;

    /** Joins that are on their way. Were the member's last word to overtake one, its place would be kept for a session. */
    private CompletableFuture<?> joining = CompletableFuture.completedFuture(true);

    private int troubles;
    private @Nullable MillraceException failure;
    /** Asked for, of this epoch. */
    private long offsetsAskedFor;

    private final Map<Owned, OptionalLong> offsets = new HashMap<>();
    /** Taken away without a word: the application has not heard. */
    private final Set<TopicPartition> lost = new HashSet<>();

    GroupMember(
            GroupSettings settings,
            ClientSettings clientSettings,
            Calls calls,
            Timers timers,
            RandomGenerator random,
            Runnable changed) {
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.calls = calls;
        this.timers = timers;
        this.random = random;
        this.changed = changed;
        this.sessionTimeout = settings.sessionTimeout();
        this.polledNanos = timers.nanoTime();
    }

    GroupSettings settings() {
        return settings;
    }

    /** Joins, or tells the group what it reads from now on. */
    void subscribe(Subscription what) {
        synchronized (this) {
            subscription = what;
            subscriptionIsNew = true;
            failure = null;
            refusal = null;
            polledNanos = timers.nanoTime();
            if (membership == null) {
                join();
            }
        }
        heartbeat();
    }

    private void join() {
        membership = new GroupMembership(new UUID(random.nextLong(), random.nextLong()).toString());
        subscriptionIsNew = true;
        offsets.clear();
        offsetsAskedFor = 0;
        aliveSinceNanos = timers.nanoTime();
    }

    // ------------------------------------------------------------------------------------------------- who reads

    /** One reason passes, so that the next poll joins again: the session of the process before this one, which was killed. */
    synchronized void failureTold() {
        if (failure != null && failure.reason() == FailureReason.INSTANCE_ID_IN_USE) {
            failure = null;
        }
    }

    /** The application asks for records: it lives. Joins again, if it was taken for stuck. */
    void polled() {
        boolean joins = false;
        synchronized (this) {
            polledNanos = timers.nanoTime();
            if (membership == null && subscription != null && failure == null) {
                join();
                joins = true;
            }
        }
        if (joins) {
            heartbeat();
        }
    }

    /** Whether nothing may be given out: nobody has heard of this member for a session, and others may have its partitions (rule 3); or they do. */
    synchronized boolean isSuspended() {
        return !lost.isEmpty() || isUnheard();
    }

    private boolean isUnheard() {
        return timers.nanoTime() - aliveSinceNanos > sessionTimeout.toNanos();
    }

    /** What the application must hear of first. */
    synchronized Set<TopicPartition> takeLost() {
        Set<TopicPartition> taken = Set.copyOf(lost);
        lost.clear();
        return taken;
    }

    /** What the application has begun with, and takes for its own. */
    synchronized Set<Owned> held() {
        return membership == null ? Set.of() : membership.held();
    }

    synchronized Set<Owned> toLetGo() {
        return membership == null ? Set.of() : membership.toLetGo();
    }

    /** Those whose committed offsets are known. */
    synchronized List<Beginning> toBegin() {
        GroupMembership member = membership;
        if (member == null || !lost.isEmpty()) {
            return List.of(); // what was lost goes first: it may be the same
        }
        List<Beginning> known = new ArrayList<>();
        for (Owned owned : member.toBegin()) {
            OptionalLong offset = offsets.get(owned);
            if (offset != null) {
                known.add(new Beginning(owned, offset));
            }
        }
        return known;
    }

    /** Whether it acts on this one from now on: it may have been taken away meanwhile. */
    synchronized boolean begin(Owned owned) {
        if (!lost.isEmpty()) {
            return false;
        }
        offsets.remove(owned);
        return membership != null && membership.begin(owned);
    }

    /**
     * The application is done with these. They are let go of when the commits have ended, or had their time, by whichever thread sees that: the
     * one that reads neither waits for it nor has to come back for it.
     */
    void letGoAfter(CompletableFuture<?> commits, Set<Owned> partitions) {
        GroupMembership member;
        Set<Owned> left;
        synchronized (this) {
            partitions.forEach(owned -> lost.remove(owned.partition())); // it has heard that they go
            member = membership;
            if (member == null) {
                return;
            }
            left = member.revoke(partitions);
        }
        Futures.then(
                commits.copy().orTimeout(commitTimeout().toMillis(), TimeUnit.MILLISECONDS),
                done -> letGo(member, left),
                failure -> letGo(member, left));
    }

    private void letGo(GroupMembership member, Set<Owned> partitions) {
        synchronized (this) {
            if (member != membership) {
                return;
            }
            member.letGo(partitions);
        }
        askOffsets(); // of a topic that was made anew
        heartbeat();
    }

    synchronized RebalanceListener listener() {
        return subscription == null ? RebalanceListener.NONE : subscription.listener();
    }

    /** Once: why it reads what it did before, and not what it was told to since. Null if it does. */
    synchronized @Nullable MillraceException takeRefusal() {
        MillraceException taken = refusal;
        refusal = null;
        return taken;
    }

    /** What keeps it from taking part; null if nothing does. */
    synchronized @Nullable MillraceException failure() {
        return failure;
    }

    synchronized String memberId() {
        return membership == null ? "" : membership.memberId();
    }

    // ------------------------------------------------------------------------------------------------------ heartbeats

    /** Tells the coordinator how things are now. The one that is held back is answered then, and nobody follows it. */
    private void heartbeat() {
        HeartbeatRequest request;
        GroupMembership member;
        Subscription what;
        long mine;
        long sentNanos = timers.nanoTime();
        CompletableFuture<Boolean> ended = new CompletableFuture<>();
        Duration wait;
        Duration lateness;
        synchronized (this) {
            member = membership;
            what = subscription;
            if (member == null || what == null) {
                return;
            }
            Duration left = settings.maxPollInterval().minusNanos(sentNanos - polledNanos);
            if (left.isNegative()) {
                lose();
                var unused = leave(member.memberId(), false);
                return;
            }
            mine = ++beat;
            boolean tells = member.epoch() == 0 || subscriptionIsNew;
            // Answered in time for a poll that waits to say so; and before the session may be over, if the last answers
            // were late.
            Duration look = left.dividedBy(2).plusMillis(1);
            Duration known =
                    sessionTimeout.minusNanos(sentNanos - aliveSinceNanos).dividedBy(2);
            wait = tells || known.isNegative()
                    ? Duration.ZERO
                    : Collections.min(List.of(look, known, heartbeatInterval));
            HeartbeatRequest.Builder builder = HeartbeatRequest.newBuilder()
                    .setGroup(settings.group())
                    .setMemberId(member.memberId())
                    .setMemberEpoch(member.epoch())
                    .addAllOwned(byTopic(member.owned()))
                    .setMaxWaitMillis((int) wait.toMillis());
            if (tells) {
                builder.setMembership(membershipOf(what));
                // Whoever has joined says it once more: of what is said before the first answer, the coordinator may
                // take only the first.
                subscriptionIsNew = member.epoch() == 0;
            }
            request = builder.build();
            Duration part = sessionTimeout.dividedBy(SESSION_PARTS);
            lateness = member.epoch() == 0 || part.compareTo(clientSettings.attemptTimeout()) > 0
                    ? clientSettings.attemptTimeout()
                    : part;
            if (member.epoch() == 0) {
                joining = CompletableFuture.allOf(joining, ended);
            }
        }
        Futures.then(
                beat(request, wait, lateness).whenComplete((answer, thrown) -> ended.complete(true)),
                answer -> answered(mine, member, request.hasMembership() ? what : null, answer, sentNanos),
                trouble -> troubled(mine, member, what, trouble));
    }

    /**
     * If the broker that was asked is silent, another is, and that one is to answer at once: the session goes on meanwhile.
     *
     * @param wait for which the answer may be held back
     * @param lateness for which it is waited for after that
     */
    private CompletableFuture<HeartbeatResponse> beat(HeartbeatRequest request, Duration wait, Duration lateness) {
        AtomicBoolean repeated = new AtomicBoolean();
        return calls.call(new Calls.Request<HeartbeatRequest, HeartbeatResponse>(
                        (connections, address, message, limit) -> connections.call(
                                address,
                                GroupServiceGrpc.getHeartbeatMethod(),
                                repeated.getAndSet(true)
                                        ? message.toBuilder()
                                                .setMaxWaitMillis(0)
                                                .build()
                                        : message,
                                limit),
                        request,
                        Calls.Route.AnyBroker.ANY,
                        true,
                        wait.plus(lateness),
                        wait.plus(clientSettings.timeout())))
                .thenApply(Reply::message);
    }

    private Membership membershipOf(Subscription what) {
        return Membership.newBuilder()
                .addAllTopics(what.topics())
                .setPattern(what.pattern())
                .setInstanceId(settings.instanceId())
                .setRack(settings.rack().isEmpty() ? clientSettings.rack() : settings.rack())
                .setAssignor(settings.assignor())
                .setSessionTimeoutMillis((int) settings.sessionTimeout().toMillis())
                .setRebalanceTimeoutMillis((int) settings.maxPollInterval().toMillis())
                .build();
    }

    /** @param told null if the heartbeat said nothing of it */
    private void answered(
            long mine, GroupMembership member, @Nullable Subscription told, HeartbeatResponse answer, long sentNanos) {
        boolean isLast;
        synchronized (this) {
            if (member != membership) {
                return;
            }
            troubles = 0;
            if (told != null && mine > acceptedBeat) {
                accepted = told;
                acceptedBeat = mine;
            }
            boolean hadStopped = isUnheard();
            aliveSinceNanos = Math.max(aliveSinceNanos, sentNanos);
            heartbeatInterval = Duration.ofMillis(answer.getHeartbeatIntervalMillis());
            sessionTimeout = Duration.ofMillis(answer.getSessionTimeoutMillis());
            Set<Owned> assignment = new HashSet<>();
            for (TopicPartitions topic : answer.getAssignmentList()) {
                for (int partition : topic.getPartitionsList()) {
                    assignment.add(new Owned(topic.getTopicId(), new TopicPartition(topic.getTopic(), partition)));
                }
            }
            if (member.answered(answer.getMemberEpoch(), assignment)) {
                offsets.keySet().retainAll(member.toBegin());
            }
            if (hadStopped) { // rule 3: others may have them already
                Set<Owned> missing = member.toLetGo();
                missing.forEach(owned -> lost.add(owned.partition()));
                member.letGo(missing);
            }
            isLast = mine == beat;
        }
        changed.run();
        askOffsets();
        if (isLast) {
            heartbeat();
        }
    }

    private void troubled(long mine, GroupMembership member, Subscription meant, MillraceException trouble) {
        Duration pause;
        boolean goesOn;
        synchronized (this) {
            if (member != membership) {
                return;
            }
            subscriptionIsNew = true; // it may not have arrived
            if (mine != beat) {
                return; // rule 2
            }
            boolean fenced = trouble.reason() == FailureReason.UNKNOWN_MEMBER
                    || trouble.reason() == FailureReason.FENCED_MEMBER_EPOCH;
            if (fenced) {
                lose();
                join();
            } else if (isOfSubscription(trouble) && accepted != null && !meant.equals(accepted)) {
                if (meant.equals(subscription)) {
                    subscription = accepted;
                    refusal = trouble;
                }
            } else if (!trouble.isRetriable() || trouble.reason() == FailureReason.CLOSED) {
                lose();
                failure = trouble;
            }
            goesOn = membership != null;
            troubles++;
            pause = clientSettings.retryPolicy().backoff(troubles, random);
        }
        changed.run();
        if (goesOn) { // else it might meet the next membership, and join beside its first heartbeat
            timers.schedule(pause, this::heartbeat);
        }
    }

    private static boolean isOfSubscription(MillraceException trouble) {
        return trouble.reason() == FailureReason.INVALID_REQUEST
                || trouble.reason() == FailureReason.INVALID_TOPIC_NAME;
    }

    /** Rule 5. */
    private void lose() {
        GroupMembership member = membership;
        if (member != null) {
            member.held().forEach(owned -> lost.add(owned.partition()));
        }
        membership = null;
        offsets.clear();
    }

    // --------------------------------------------------------------------------------------------------------- offsets

    /** Where the group stands in the partitions that are new. */
    private void askOffsets() {
        FetchOffsetsRequest request;
        GroupMembership member;
        Set<Owned> wanted;
        synchronized (this) {
            member = membership;
            if (member == null || offsetsAskedFor == member.epoch()) {
                return;
            }
            wanted = new HashSet<>(member.toBegin());
            wanted.removeAll(offsets.keySet());
            if (wanted.isEmpty()) {
                return;
            }
            offsetsAskedFor = member.epoch();
            request = FetchOffsetsRequest.newBuilder()
                    .setGroup(settings.group())
                    .setMemberId(member.memberId())
                    .setMemberEpoch(member.epoch())
                    .addAllPartitions(byTopic(wanted))
                    .build();
        }
        Futures.then(
                call(GroupServiceGrpc.getFetchOffsetsMethod(), request, Duration.ZERO),
                answer -> offsetsArrived(member, request.getMemberEpoch(), wanted, answer),
                trouble -> askOffsetsAgain(member));
    }

    /** Of use only in the epoch that it was asked in: what was let go of since, and came back, others may have read on. */
    private void offsetsArrived(GroupMembership member, long epoch, Set<Owned> wanted, FetchOffsetsResponse answer) {
        Map<Owned, OptionalLong> found = new HashMap<>();
        wanted.forEach(owned -> found.put(owned, OptionalLong.empty()));
        for (CommittedOffset each : answer.getOffsetsList()) {
            Owned owned = new Owned(each.getTopicId(), new TopicPartition(each.getTopic(), each.getPartition()));
            found.replace(owned, OptionalLong.of(each.getOffset()));
        }
        synchronized (this) {
            if (member != membership || epoch != member.epoch()) {
                return; // asked again, if it is to be known still
            }
            found.keySet().retainAll(member.toBegin());
            offsets.putAll(found);
            offsetsAskedFor = 0;
        }
        changed.run();
        askOffsets();
    }

    /** Whatever it was: if this is no member any more, a heartbeat will tell. */
    private void askOffsetsAgain(GroupMembership member) {
        timers.schedule(clientSettings.retryPolicy().backoff(2, random), () -> {
            synchronized (this) {
                if (member != membership) {
                    return;
                }
                offsetsAskedFor = 0;
            }
            askOffsets();
        });
    }

    /** So long a commit is tried. */
    Duration commitTimeout() {
        return clientSettings.timeout();
    }

    /** What the group has committed for these; those for which it has nothing are missing. */
    CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> committed(Collection<TopicPartition> partitions) {
        if (partitions.isEmpty()) { // which would ask for all that the group has committed
            return CompletableFuture.completedFuture(Map.of());
        }
        FetchOffsetsRequest request = FetchOffsetsRequest.newBuilder()
                .setGroup(settings.group())
                .addAllPartitions(byTopic(partitions.stream()
                        .map(partition -> new Owned(0, partition))
                        .toList()))
                .build();
        return call(GroupServiceGrpc.getFetchOffsetsMethod(), request, Duration.ZERO)
                .thenApply(answer -> {
                    Map<TopicPartition, OffsetAndMetadata> found = new HashMap<>();
                    answer.getOffsetsList()
                            .forEach(each -> found.put(
                                    new TopicPartition(each.getTopic(), each.getPartition()),
                                    new OffsetAndMetadata(each.getOffset(), each.getMetadata())));
                    return found;
                });
    }

    /**
     * Succeeds with true; fails with the first refusal, if any partition was refused and that will not pass.
     *
     * @param memberId as it was when the application came so far: a later membership must not answer for it
     * @param mayGoBack whether an offset that is lower than the one committed before counts
     * @param persists whether it is tried again while a partition has no leader
     */
    CompletableFuture<Boolean> commit(
            Map<TopicPartition, OffsetAndMetadata> handled, String memberId, boolean mayGoBack, boolean persists) {
        CommitOffsetsRequest.Builder request =
                CommitOffsetsRequest.newBuilder().setGroup(settings.group()).setAllowBack(mayGoBack);
        List<PartitionCommit> offsets = new ArrayList<>(handled.size());
        synchronized (this) {
            GroupMembership member = membership;
            Map<TopicPartition, Long> topicIds = new HashMap<>();
            if (subscription != null && (member == null || !member.memberId().equals(memberId) || !lost.isEmpty())) {
                return CompletableFuture.failedFuture(new MillraceException(
                        FailureReason.UNKNOWN_MEMBER,
                        "not committed: this consumer has lost its place in " + settings.group()
                                + ", and others may have read on; poll to take part again",
                        Map.of("group", settings.group())));
            }
            if (member != null) {
                request.setMemberId(member.memberId()).setMemberEpoch(member.epoch());
                member.acting().forEach(owned -> topicIds.put(owned.partition(), owned.topicId()));
            }
            handled.forEach((partition, offset) -> offsets.add(PartitionCommit.newBuilder()
                    .setTopic(partition.topic())
                    .setTopicId(topicIds.getOrDefault(partition, 0L))
                    .setPartition(partition.partition())
                    .setOffset(offset.offset())
                    .setMetadata(offset.metadata())
                    .build()));
        }
        long giveUpNanos =
                timers.nanoTime() + (persists ? clientSettings.timeout().toNanos() : 0);
        List<CompletableFuture<Boolean>> parts = new ArrayList<>();
        for (List<PartitionCommit> part : splitIntoRequests(offsets)) {
            parts.add(commit(request.clone().addAllOffsets(part).build(), giveUpNanos, 1));
        }
        return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> true);
    }

    private static List<List<PartitionCommit>> splitIntoRequests(List<PartitionCommit> offsets) {
        List<List<PartitionCommit>> requests = new ArrayList<>();
        List<PartitionCommit> current = new ArrayList<>();
        long bytes = 0;
        for (PartitionCommit offset : offsets) {
            bytes += offset.getSerializedSize();
            if (requests.isEmpty() || current.size() == COMMITTED_AT_ONCE_MAX || bytes > COMMIT_BYTES_MAX) {
                current = new ArrayList<>();
                requests.add(current);
                bytes = offset.getSerializedSize();
            }
            current.add(offset);
        }
        return requests;
    }

    /** A partition without a leader cannot say whether it has the offset: the same again does no harm to the others. */
    private CompletableFuture<Boolean> commit(CommitOffsetsRequest request, long giveUpNanos, int attempt) {
        return call(GroupServiceGrpc.getCommitOffsetsMethod(), request, Duration.ZERO)
                .thenCompose(answer -> {
                    List<MillraceException> refusals = refusalsIn(answer);
                    Optional<MillraceException> lasting = refusals.stream()
                            .filter(refusal -> !refusal.isRetriable())
                            .findFirst();
                    if (refusals.isEmpty()) {
                        return CompletableFuture.completedFuture(true);
                    } else if (lasting.isPresent() || timers.nanoTime() >= giveUpNanos) {
                        return CompletableFuture.failedFuture(lasting.orElse(refusals.get(0)));
                    }
                    CompletableFuture<Boolean> later = new CompletableFuture<>();
                    timers.schedule(
                            clientSettings.retryPolicy().backoff(attempt, random),
                            () -> Futures.then(
                                    commit(request, giveUpNanos, attempt + 1),
                                    later::complete,
                                    later::completeExceptionally));
                    return later;
                });
    }

    private static List<MillraceException> refusalsIn(CommitOffsetsResponse answer) {
        return answer.getResultsList().stream()
                .filter(CommitResult::hasError)
                .map(refused -> StatusTranslation.translate(refused.getError()))
                .toList();
    }

    /** Leaves; whatever the member acted on is others' when it succeeds. Takes part no more. Succeeds with true. */
    CompletableFuture<Boolean> leave() {
        String memberId;
        CompletableFuture<?> joined;
        synchronized (this) {
            memberId = memberId();
            joined = joining;
            membership = null;
            subscription = null;
            accepted = null;
            refusal = null;
            lost.clear();
            beat++;
        }
        return memberId.isEmpty()
                ? CompletableFuture.completedFuture(true)
                : joined.thenCompose(
                        ended -> leave(memberId, !settings.instanceId().isEmpty()));
    }

    private CompletableFuture<Boolean> leave(String memberId, boolean keepPlace) {
        LeaveGroupRequest request = LeaveGroupRequest.newBuilder()
                .setGroup(settings.group())
                .setMemberId(memberId)
                .setKeepPlace(keepPlace)
                .build();
        return call(GroupServiceGrpc.getLeaveGroupMethod(), request, Duration.ZERO)
                .thenApply(left -> true);
    }

    private <Q, S> CompletableFuture<S> call(MethodDescriptor<Q, S> method, Q request, Duration serverWait) {
        return calls.call(new Calls.Request<>(
                        method,
                        request,
                        Calls.Route.AnyBroker.ANY,
                        true,
                        clientSettings.attemptTimeout().plus(serverWait),
                        clientSettings.timeout().plus(serverWait)))
                .thenApply(Reply::message);
    }

    private static List<TopicPartitions> byTopic(Collection<Owned> partitions) {
        Map<Owned, TopicPartitions.Builder> topics = new TreeMap<>(Comparator.<Owned>comparingLong(Owned::topicId)
                .thenComparing(owned -> owned.partition().topic()));
        for (Owned owned : partitions) {
            topics.computeIfAbsent(owned, first -> TopicPartitions.newBuilder()
                            .setTopic(first.partition().topic())
                            .setTopicId(first.topicId()))
                    .addPartitions(owned.partition().partition());
        }
        return topics.values().stream().map(TopicPartitions.Builder::build).toList();
    }
}
