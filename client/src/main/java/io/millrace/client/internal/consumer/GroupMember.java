package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.GroupMetadata;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.internal.consumer.GroupMembership.TopicIdPartition;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A consumer's membership in its group. It keeps one long-polling heartbeat in flight, tracks the assignment in a
 * {@link GroupMembership}, and fetches the committed offsets of new partitions. The rule numbers refer to
 * {@code groups.proto}.
 *
 * <p>Responses arrive on the client's threads and only change the state here. The polling thread picks up the changes
 * through {@link ConsumerCoordinator}, so no application code runs on another thread. All mutable state is guarded by
 * this object's monitor. A response is ignored if the membership that sent its request has ended.
 */
final class GroupMember {
    private static final Logger LOG = LoggerFactory.getLogger(GroupMember.class);

    /**
     * A newly assigned partition that is ready to be read.
     *
     * @param committed the group's committed offset, or empty if there is none
     */
    record ReadyPartition(TopicIdPartition owned, OptionalLong committed) {}

    private final GroupSettings settings;
    private final ClientSettings clientSettings;
    private final GroupRequests requests;
    private final Timers timers;
    private final RandomGenerator random;

    /** Notifies the polling thread of a state change. Called without the lock. */
    private final Runnable onChange;

    private final SubscriptionTracker subscriptions = new SubscriptionTracker();
    private final SessionClock session;
    private final MissingTopics missingTopics;
    private final ThrottledLog retries;

    /** Null while the consumer is not a member. Every join creates a new one, with a new member id. */
    private @Nullable GroupMembership membership;

    /** The sequence number of the latest heartbeat. Only its response triggers another heartbeat. */
    private long heartbeatSequence;

    /**
     * Completes when no join is in flight. If a leave request overtook a join, the coordinator would keep the member
     * until its session expires.
     */
    private CompletableFuture<?> pendingJoins = CompletableFuture.completedFuture(true);

    private int consecutiveFailures;
    private @Nullable MillraceException failure;
    private long rejoinAtNanos;

    /** The committed offsets of partitions that are assigned but not started. */
    private final Map<TopicIdPartition, OptionalLong> startOffsets = new HashMap<>();

    /** The member epoch for which start offsets are being fetched, or 0. */
    private long offsetFetchEpoch;

    /** Partitions that were lost without a revocation, until that is reported to the application. */
    private final Set<TopicPartition> lost = new HashSet<>();

    GroupMember(
            GroupSettings settings,
            String filter,
            ClientSettings clientSettings,
            RetryingCaller caller,
            Timers timers,
            RandomGenerator random,
            Runnable onChange) {
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.requests = new GroupRequests(settings, filter, clientSettings, caller, timers, random);
        this.timers = timers;
        this.random = random;
        this.onChange = onChange;
        this.missingTopics = new MissingTopics(settings.groupId(), caller.metadata(), timers);
        this.retries = new ThrottledLog(GroupMember.class, timers);
        this.rejoinAtNanos = timers.nanoTime();
        this.session = new SessionClock(settings, clientSettings.attemptTimeout(), timers.nanoTime());
    }

    GroupSettings settings() {
        return settings;
    }

    /** Joins the group, or changes the subscription of an existing member. */
    void subscribe(TopicSubscription subscription) {
        synchronized (this) {
            subscriptions.change(subscription);
            failure = null;
            session.onPoll(timers.nanoTime());
            if (membership == null) {
                join();
            }
        }
        heartbeat();
    }

    /** Records that the application is alive. Rejoins if the member left because it exceeded the poll interval. */
    void onPoll() {
        boolean rejoined = false;
        synchronized (this) {
            long now = timers.nanoTime();
            session.onPoll(now);
            if (membership == null && subscriptions.current() != null && failure == null && now - rejoinAtNanos >= 0) {
                join();
                rejoined = true;
            }
        }
        if (rejoined) {
            heartbeat();
        }
    }

    /**
     * Leaves the group and drops the subscription. The future completes with true when the coordinator has responded.
     */
    CompletableFuture<Boolean> leave() {
        String memberId;
        CompletableFuture<?> joins;
        synchronized (this) {
            memberId = memberId();
            joins = pendingJoins;
            membership = null;
            subscriptions.clear();
            lost.clear();
            heartbeatSequence++;
        }
        return memberId.isEmpty()
                ? CompletableFuture.completedFuture(true)
                : joins.thenCompose(
                        done -> requests.leave(memberId, !settings.instanceId().isEmpty()));
    }

    private void join() {
        membership = new GroupMembership(new UUID(random.nextLong(), random.nextLong()).toString());
        subscriptions.resend();
        startOffsets.clear();
        offsetFetchEpoch = 0;
        session.onJoin(timers.nanoTime());
    }

    /** Ends the membership and marks all its partitions as lost (rule 5). */
    private void loseMembership() {
        GroupMembership member = membership;
        if (member != null) {
            member.held().forEach(owned -> lost.add(owned.partition()));
        }
        membership = null;
        startOffsets.clear();
    }

    /** Returns an empty string if the consumer is not a member. */
    synchronized String memberId() {
        return membership == null ? "" : membership.memberId();
    }

    synchronized RebalanceListener listener() {
        TopicSubscription subscription = subscriptions.current();
        return subscription == null ? RebalanceListener.NONE : subscription.listener();
    }

    /** Returns the error that keeps the consumer out of the group, or null. */
    synchronized @Nullable MillraceException failure() {
        return failure;
    }

    /**
     * Clears INSTANCE_ID_IN_USE after it was reported, so that the next poll joins again. The id may belong to a killed
     * predecessor of this process, whose session will expire. A denial is cleared too, but delays the next join.
     */
    synchronized void onFailureReported() {
        if (failure != null && failure.errorCode() == ErrorCode.INSTANCE_ID_IN_USE) {
            failure = null;
        } else if (failure != null && RetryRules.isAccessDenied(failure)) {
            failure = null;
            rejoinAtNanos = timers.nanoTime() + RetryRules.ACCESS_DENIED_BACKOFF.toNanos();
        }
    }

    /** Returns the error for a rejected subscription change once, and otherwise null. */
    synchronized @Nullable MillraceException takeRejection() {
        return subscriptions.takeRejection();
    }

    /**
     * Returns whether no records may be delivered, because partitions were lost or because the session may have expired
     * and other members may own them (rule 3).
     */
    synchronized boolean isSuspended() {
        return !lost.isEmpty() || session.mayHaveExpired(timers.nanoTime());
    }

    /** Returns the lost partitions once. They must be reported to the application before any other change. */
    synchronized Set<TopicPartition> takeLost() {
        Set<TopicPartition> partitions = Set.copyOf(lost);
        lost.clear();
        return partitions;
    }

    /** Returns the partitions that the application has started and still considers its own. */
    synchronized Set<TopicIdPartition> activePartitions() {
        return membership == null ? Set.of() : membership.held();
    }

    synchronized Set<TopicIdPartition> partitionsToRevoke() {
        return membership == null ? Set.of() : membership.toRevoke();
    }

    /** Returns the newly assigned partitions whose committed offsets are known. */
    synchronized List<ReadyPartition> partitionsToStart() {
        GroupMembership member = membership;
        if (member == null || !lost.isEmpty()) {
            return List.of(); // Report losses first, because the same partition may have been assigned again.
        }
        List<ReadyPartition> ready = new ArrayList<>();
        for (TopicIdPartition owned : member.toActivate()) {
            OptionalLong offset = startOffsets.get(owned);
            if (offset != null) {
                ready.add(new ReadyPartition(owned, offset));
            }
        }
        return ready;
    }

    /** Starts a partition. Returns the membership that owns it, or null if it was unassigned or lost meanwhile. */
    synchronized @Nullable GroupMetadata start(TopicIdPartition owned) {
        if (!lost.isEmpty()) {
            return null;
        }
        startOffsets.remove(owned);
        return membership != null && membership.activate(owned)
                ? new GroupMetadata(settings.groupId(), membership.memberId(), membership.epoch())
                : null;
    }

    /**
     * Releases revoked partitions once their last commits have completed or timed out. The thread that completes the
     * commits does this, so the polling thread neither blocks nor has to poll again.
     */
    void releaseAfter(CompletableFuture<?> commits, Set<TopicIdPartition> partitions) {
        GroupMembership member;
        Set<TopicIdPartition> revoked;
        synchronized (this) {
            partitions.forEach(owned -> lost.remove(owned.partition())); // The listener has already been notified.
            member = membership;
            if (member == null) {
                return;
            }
            revoked = member.revoke(partitions);
        }
        Futures.onComplete(
                commits.copy().orTimeout(commitTimeout().toMillis(), TimeUnit.MILLISECONDS),
                done -> release(member, revoked),
                error -> release(member, revoked));
    }

    private void release(GroupMembership member, Set<TopicIdPartition> partitions) {
        synchronized (this) {
            if (member != membership) {
                return;
            }
            member.release(partitions);
        }
        fetchStartOffsets(); // A recreated topic's partition can start only after its predecessor is released.
        heartbeat();
    }

    /**
     * Sends the current state to the coordinator. The coordinator then responds to the previous, delayed heartbeat, and
     * that response triggers no further heartbeat.
     */
    private void heartbeat() {
        long sentNanos = timers.nanoTime();
        CompletableFuture<Boolean> finished = new CompletableFuture<>();
        GroupMembership member;
        TopicSubscription subscription;
        long sequence;
        HeartbeatRequest request;
        Duration longPoll;
        Duration gracePeriod;
        synchronized (this) {
            member = membership;
            subscription = subscriptions.current();
            if (member == null || subscription == null) {
                return;
            }
            if (session.isPollOverdue(sentNanos)) {
                LOG.warn(
                        "Leaving group {}: the application has not polled or finished a record for {} ms"
                                + " (maxPollInterval). Its uncommitted records will be delivered again."
                                + " Raise maxPollInterval, or lower pollRecordsMax",
                        settings.groupId(),
                        settings.maxPollInterval().toMillis());
                loseMembership();
                var _ = requests.leave(member.memberId(), false);
                return;
            }
            sequence = ++heartbeatSequence;
            boolean withSubscription = subscriptions.includeInHeartbeat(member.epoch());
            longPoll = withSubscription ? Duration.ZERO : session.longPollTime(sentNanos);
            request = requests.newHeartbeat(member, withSubscription ? subscription : null, longPoll);
            boolean joining = member.epoch() == 0;
            gracePeriod = session.gracePeriod(joining);
            if (joining) {
                pendingJoins = CompletableFuture.allOf(pendingJoins, finished);
            }
        }
        Futures.onComplete(
                requests.heartbeat(request, longPoll, gracePeriod)
                        .whenComplete((response, thrown) -> finished.complete(true)),
                response -> onHeartbeatResponse(
                        sequence, member, request.hasSubscription() ? subscription : null, response, sentNanos),
                error -> onHeartbeatError(sequence, member, subscription, error));
    }

    /**
     * Applies a heartbeat response.
     *
     * @param sent the subscription that the heartbeat carried, or null
     */
    private void onHeartbeatResponse(
            long sequence,
            GroupMembership member,
            @Nullable TopicSubscription sent,
            HeartbeatResponse response,
            long sentNanos) {
        boolean isLatest;
        TopicSubscription subscription;
        synchronized (this) {
            if (member != membership) {
                return;
            }
            consecutiveFailures = 0;
            subscription = subscriptions.current();
            if (member.epoch() == 0) {
                LOG.info(
                        "Client {} has joined group {} as member {}",
                        clientSettings.clientId(),
                        settings.groupId(),
                        member.memberId());
            }
            if (sent != null) {
                subscriptions.onAccepted(sent, sequence);
            }
            boolean wasExpired = session.mayHaveExpired(timers.nanoTime());
            session.onResponse(response, sentNanos);
            if (member.onAssignment(response.getMemberEpoch(), GroupRequests.assignmentOf(response))) {
                startOffsets.keySet().retainAll(member.toActivate());
            }
            if (wasExpired) { // Rule 3: other members may already own the partitions that are no longer assigned.
                Set<TopicIdPartition> unassigned = member.toRevoke();
                unassigned.forEach(owned -> lost.add(owned.partition()));
                member.release(unassigned);
            }
            isLatest = sequence == heartbeatSequence;
        }
        onChange.run();
        fetchStartOffsets();
        if (subscription != null) {
            missingTopics.check(subscription.topics(), response);
        }
        if (isLatest) {
            heartbeat();
        }
    }

    private void onHeartbeatError(
            long sequence, GroupMembership member, TopicSubscription subscription, MillraceException error) {
        Duration backoff;
        boolean isStillMember;
        synchronized (this) {
            if (member != membership) {
                return;
            }
            subscriptions.resend(); // The request may not have arrived.
            if (sequence != heartbeatSequence) {
                return; // Rule 2: ignore the error of a superseded heartbeat.
            }
            if (error.errorCode() == ErrorCode.UNKNOWN_MEMBER || error.errorCode() == ErrorCode.FENCED_MEMBER_EPOCH) {
                LOG.warn("Joining group {} again: {}", settings.groupId(), error.getMessage());
                loseMembership();
                join();
            } else if (error.errorCode() == ErrorCode.INVALID_REQUEST
                    && "filter".equals(error.metadata().get("field"))) {
                // A rolling restart that changes the filter replaces the other members soon.
                retries.warn("Waiting to join group {}: {}", settings.groupId(), error.getMessage());
            } else if (!subscriptions.handleRejection(subscription, error)
                    && (!RetryRules.isOutage(error) || error.errorCode() == ErrorCode.CLOSED)) {
                loseMembership();
                failure = error;
            } else {
                retries.warn(
                        "A heartbeat to group {} has failed, retrying: {}", settings.groupId(), error.getMessage());
            }
            isStillMember = membership != null;
            consecutiveFailures++;
            backoff = clientSettings.retryPolicy().backoff(consecutiveFailures, random);
        }
        onChange.run();
        // Without a membership, the timer could fire during the next one and send a second, concurrent join.
        if (isStillMember) {
            timers.schedule(backoff, this::heartbeat);
        }
    }

    /** Fetches the committed offsets of newly assigned partitions, with at most one request in flight per epoch. */
    private void fetchStartOffsets() {
        GroupMembership member;
        long epoch;
        Set<TopicIdPartition> missing;
        synchronized (this) {
            member = membership;
            if (member == null || offsetFetchEpoch == member.epoch()) {
                return;
            }
            missing = new HashSet<>(member.toActivate());
            missing.removeAll(startOffsets.keySet());
            if (missing.isEmpty()) {
                return;
            }
            epoch = member.epoch();
            offsetFetchEpoch = epoch;
        }
        Futures.onComplete(
                requests.fetchStartOffsets(member.memberId(), epoch, missing),
                offsets -> onStartOffsets(member, epoch, offsets),
                error -> retryStartOffsets(member, error));
    }

    /**
     * Stores fetched start offsets, unless the epoch has changed since the request. In between, another member may have
     * owned a partition and committed a later offset.
     */
    private void onStartOffsets(GroupMembership member, long epoch, Map<TopicIdPartition, OptionalLong> offsets) {
        synchronized (this) {
            if (member != membership || epoch != member.epoch()) {
                return; // The new epoch sends its own request if it needs one.
            }
            offsets.keySet().retainAll(member.toActivate());
            startOffsets.putAll(offsets);
            offsetFetchEpoch = 0;
        }
        onChange.run();
        fetchStartOffsets();
    }

    /** Retries after any error. If the member was fenced, a heartbeat will detect that. */
    private void retryStartOffsets(GroupMembership member, MillraceException error) {
        if (error.errorCode() != ErrorCode.CLOSED) {
            retries.warn("Cannot read the offsets of group {}, retrying: {}", settings.groupId(), error.getMessage());
        }
        Duration backoff = clientSettings.retryPolicy().backoff(2, random);
        if (RetryRules.isAccessDenied(error)) {
            backoff = RetryRules.ACCESS_DENIED_BACKOFF;
            synchronized (this) {
                if (member == membership) {
                    subscriptions.onAccessDenied(error);
                }
            }
            onChange.run();
        }
        timers.schedule(backoff, () -> {
            synchronized (this) {
                if (member != membership) {
                    return;
                }
                offsetFetchEpoch = 0;
            }
            fetchStartOffsets();
        });
    }

    /** Returns how long a commit is retried. */
    Duration commitTimeout() {
        return clientSettings.timeout();
    }

    /** Fetches the group's committed offsets. Partitions without a commit are omitted. */
    CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> committed(Collection<TopicPartition> partitions) {
        return requests.fetchCommitted(partitions);
    }

    /**
     * Commits offsets as the current member; see {@link GroupRequests#commit}.
     *
     * @param memberId the member id at the time the records were processed. A later membership must not commit them
     */
    CompletableFuture<Boolean> commit(
            Map<TopicPartition, OffsetAndMetadata> offsets, String memberId, boolean allowRewind, boolean retry) {
        GroupRequests.Committer committer;
        synchronized (this) {
            GroupMembership member = membership;
            if (subscriptions.current() != null
                    && (member == null || !member.memberId().equals(memberId) || !lost.isEmpty())) {
                return CompletableFuture.failedFuture(new MillraceException(
                        ErrorCode.UNKNOWN_MEMBER,
                        "The commit failed: this consumer has lost its membership in group " + settings.groupId()
                                + ", and other members may own its partitions. Call poll() to rejoin",
                        Map.of("group", settings.groupId())));
            }
            committer = member == null
                    ? GroupRequests.Committer.NON_MEMBER
                    : new GroupRequests.Committer(member.memberId(), member.epoch(), member.active());
        }
        return requests.commit(committer, offsets, allowRewind, retry);
    }
}
