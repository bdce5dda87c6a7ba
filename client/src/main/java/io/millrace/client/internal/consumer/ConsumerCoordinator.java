package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.GroupMetadata;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.OffsetResetStrategy;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The group side of a consumer. It applies assignment changes to the consumer's partitions, calls the rebalance
 * listener and commits offsets.
 *
 * <p>Except for the application's own commits, all methods run on the polling thread. A partition is therefore never
 * revoked while its records are being returned.
 */
final class ConsumerCoordinator {
    private static final Logger LOG = LoggerFactory.getLogger(ConsumerCoordinator.class);

    /** The maximum wait for earlier commits, in multiples of the commit timeout. It bounds the queue of commits. */
    private static final int QUEUE_WAIT_TIMEOUTS_MAX = 2;

    /** How long an interrupted thread still waits for an operation that normally completes immediately. */
    private static final Duration INTERRUPTED_WAIT = Duration.ofSeconds(1);

    private static final long FOREVER_NANOS = TimeUnit.DAYS.toNanos(365);

    /** The consumer's set of fetched partitions. */
    interface Partitions {
        void startFetching(TopicPartition partition, StartPosition start);

        /** Stops returning records of the partition. */
        void stopFetching(TopicPartition partition);
    }

    private final GroupMember member;
    private final OffsetResetStrategy autoOffsetReset;
    private final HandledOffsetTracker offsetTracker;
    private final Timers timers;
    private final Partitions partitions;
    private final Duration autoCommitInterval;
    private final ThrottledLog commitFailures;
    private volatile boolean subscribed;
    /** The offsets that this consumer knows it has committed. */
    private final Map<TopicPartition, Long> committed = new ConcurrentHashMap<>();

    /**
     * The partitions with a seek, possibly backwards, since their last commit. The value is a token that identifies the
     * seek.
     */
    private final Map<TopicPartition, Object> pendingSeeks = new ConcurrentHashMap<>();

    /**
     * The partitions whose log was truncated, with the position before the truncation. Commits may rewind until one
     * passes that position.
     */
    private final Map<TopicPartition, Long> truncatedFrom = new ConcurrentHashMap<>();

    /** Completes when all commits started so far have completed. */
    private CompletableFuture<?> pendingCommits = CompletableFuture.completedFuture(true);

    private CompletableFuture<?> lastRewindingCommit = pendingCommits;
    private final Map<GroupMembership.TopicIdPartition, Long> revokingSinceNanos = new HashMap<>();

    /**
     * The membership in which the latest partition was started. The current one would be wrong for transactions: the
     * member rejoins in the background, and may regain a partition that another member has processed in between.
     */
    private volatile @Nullable GroupMetadata readingAs;

    private volatile boolean committing;
    private long lastAutoCommitNanos;

    ConsumerCoordinator(
            GroupMember member,
            OffsetResetStrategy autoOffsetReset,
            HandledOffsetTracker offsetTracker,
            Timers timers,
            Partitions partitions) {
        this.member = member;
        this.autoOffsetReset = autoOffsetReset;
        this.offsetTracker = offsetTracker;
        this.timers = timers;
        this.partitions = partitions;
        this.commitFailures = new ThrottledLog(ConsumerCoordinator.class, timers);
        this.autoCommitInterval = member.settings().autoCommitInterval();
        this.lastAutoCommitNanos = timers.nanoTime();
    }

    boolean isSubscribed() {
        return subscribed;
    }

    String memberId() {
        return member.memberId();
    }

    GroupMetadata groupMetadata() {
        String group = member.settings().groupId();
        if (isAutoCommitEnabled()) {
            throw new IllegalStateException("A consumer with automatic commits cannot take part in transactions. "
                    + "Use GroupSettings.withAutoCommitInterval(Duration.ZERO)");
        }
        GroupMetadata metadata = subscribed ? readingAs : new GroupMetadata(group, "", 0);
        if (metadata == null) {
            throw new MillraceException(
                    ErrorCode.UNKNOWN_MEMBER,
                    "This consumer has no partitions in group " + group + " yet. Call poll() first",
                    Map.of("group", group));
        }
        return metadata;
    }

    void subscribe(TopicSubscription subscription) {
        subscribed = true;
        member.subscribe(subscription);
    }

    /** Records that the {@link #failure} was reported to the application. */
    void markFailureReported() {
        member.onFailureReported();
    }

    /** Records that the application has polled. */
    void onPoll() {
        member.onPoll();
    }

    /** Returns whether records must be withheld for now. */
    boolean isSuspended() {
        return subscribed && member.isSuspended();
    }

    /** Returns the error that keeps the consumer from participating in the group, or null. */
    @Nullable MillraceException failure() {
        return subscribed ? member.failure() : null;
    }

    /**
     * Applies pending assignment changes. It never waits for a broker, so retained partitions do not pause.
     *
     * @throws MillraceException once, if the group coordinator rejected a subscription change
     */
    void applyAssignmentChanges() {
        handleLostPartitions();
        releaseRevoked();
        activateAssigned();
        maybeAutoCommit();
        MillraceException rejection = member.takeRejection();
        if (rejection != null) {
            throw ClientErrors.withCallerStack(rejection);
        }
    }

    /** Handles lost partitions and returns them. */
    private Set<TopicPartition> handleLostPartitions() {
        Set<TopicPartition> lost = member.takeLost();
        onLost(lost);
        return lost;
    }

    private void forget(TopicPartition partition) {
        partitions.stopFetching(partition);
        offsetTracker.forget(partition);
        committed.remove(partition);
        pendingSeeks.remove(partition);
        truncatedFrom.remove(partition);
    }

    /** Drops manually assigned partitions that the application no longer reads. */
    void drop(Set<TopicPartition> dropped) {
        var _ = commitFinal(dropped);
        dropped.forEach(this::forget);
    }

    /**
     * Stops returning records of revoked partitions, and releases each of them once its running handlers have
     * finished. The queued records are left to the next owner.
     */
    private void releaseRevoked() {
        Set<GroupMembership.TopicIdPartition> drained = new HashSet<>();
        Set<GroupMembership.TopicIdPartition> timedOut = new HashSet<>();
        Set<GroupMembership.TopicIdPartition> all = member.partitionsToRevoke();
        revokingSinceNanos.keySet().retainAll(all);
        long now = timers.nanoTime();
        for (GroupMembership.TopicIdPartition owned : all) {
            partitions.stopFetching(owned.partition());
            long since = revokingSinceNanos.computeIfAbsent(owned, first -> now);
            if (offsetTracker.tryRevoke(owned.partition())) {
                drained.add(owned);
            } else if (now - since >= member.settings().maxPollInterval().toNanos()) {
                timedOut.add(owned);
            }
        }
        if (!timedOut.isEmpty()) {
            // Rule 4 in groups.proto: other members own these partitions by now.
            try {
                onLost(topicPartitions(timedOut));
            } finally { // the listener may throw, here and below
                member.releaseAfter(CompletableFuture.completedFuture(true), timedOut);
            }
        }
        if (!drained.isEmpty()) {
            try {
                revoke(topicPartitions(drained));
            } finally {
                // Wait for the listener's commits too. Otherwise the next owner would handle some records again.
                member.releaseAfter(pendingCommits(), drained);
            }
        }
    }

    private static Set<TopicPartition> topicPartitions(Set<GroupMembership.TopicIdPartition> partitions) {
        return partitions.stream()
                .map(GroupMembership.TopicIdPartition::partition)
                .collect(Collectors.toSet());
    }

    private void onLost(Set<TopicPartition> lost) {
        lost.forEach(this::forget);
        if (!lost.isEmpty()) {
            LOG.warn(
                    "Lost {} in group {}, without a final commit",
                    lost,
                    member.settings().groupId());
            member.listener().onPartitionsLost(lost);
        }
    }

    private void revoke(Set<TopicPartition> revoked) {
        LOG.info("Releasing {} in group {}", revoked, member.settings().groupId());
        var _ = commitFinal(revoked);
        try {
            member.listener().onPartitionsRevoked(revoked);
        } finally {
            revoked.forEach(this::forget);
        }
    }

    /** Commits the handled offsets of the given partitions if auto-commit is enabled. */
    private CompletableFuture<Boolean> commitFinal(Set<TopicPartition> released) {
        synchronized (offsetTracker) {
            Map<TopicPartition, Long> last = uncommitted();
            last.keySet().retainAll(released);
            return autoCommitInterval.isZero() || last.isEmpty()
                    ? CompletableFuture.completedFuture(true)
                    : commit(HandledOffsetTracker.withoutMetadata(last));
        }
    }

    private void activateAssigned() {
        Set<TopicPartition> activated = new HashSet<>();
        for (GroupMember.ReadyPartition ready : member.partitionsToStart()) {
            TopicPartition partition = ready.owned().partition();
            GroupMetadata startedAs = member.start(ready.owned());
            if (startedAs != null) {
                readingAs = startedAs;
                partitions.startFetching(
                        partition,
                        ready.committed().isPresent()
                                ? new StartPosition.At(ready.committed().getAsLong())
                                : StartPosition.of(autoOffsetReset));
                activated.add(partition);
            }
        }
        if (!activated.isEmpty()) {
            LOG.info("Assigned {} in group {}", activated, member.settings().groupId());
            member.listener().onPartitionsAssigned(activated);
        }
    }

    /** Stops reading, commits the handled offsets if auto-commit is enabled, and leaves the group. */
    void leave(Set<TopicPartition> assigned, CloseDeadline deadline) {
        if (!subscribed) {
            var _ = commitFinal(assigned);
            await(pendingCommits(), deadline.limit(member.commitTimeout()));
            return;
        }
        assigned.forEach(partitions::stopFetching);
        try {
            Set<TopicPartition> lost = handleLostPartitions();
            // includes partitions that are being revoked
            Set<TopicPartition> last = new HashSet<>(topicPartitions(member.activePartitions()));
            last.addAll(assigned);
            last.removeAll(lost);
            if (!last.isEmpty()) {
                revoke(last);
            }
        } finally { // the listener may throw
            await(pendingCommits(), deadline.limit(member.commitTimeout())); // commits require the membership
            await(member.leave(), deadline.limit(member.commitTimeout())); // if this fails, the session expires
            subscribed = false;
        }
    }

    /** Leaves the group in the background, without a commit or a call of the listener. Any thread may call it. */
    void abandon() {
        var _ = member.leave();
    }

    /**
     * Waits until the future completes or the timeout expires. If interrupted, it waits briefly longer, because other
     * members depend on the request being sent.
     */
    private static void await(CompletableFuture<?> done, Duration timeout) {
        try {
            awaitIgnoringFailure(done, timeout);
        } catch (InterruptedException e) {
            try {
                awaitIgnoringFailure(done, INTERRUPTED_WAIT);
            } catch (InterruptedException again) {
                // Stop waiting after a second interrupt.
            }
            Thread.currentThread().interrupt();
        }
    }

    private static void awaitIgnoringFailure(CompletableFuture<?> done, Duration timeout) throws InterruptedException {
        try {
            done.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            // The consumer continues, or closes, regardless of the outcome.
        }
    }

    // --------------------------------------------------------------------------------------------------------- commits

    boolean isAutoCommitEnabled() {
        return !autoCommitInterval.isZero();
    }

    /** Returns the auto-commit interval in nanoseconds. */
    long autoCommitIntervalNanos() {
        return autoCommitInterval.isZero() ? FOREVER_NANOS : autoCommitInterval.toNanos();
    }

    /** Commits the handled offsets if an automatic commit is due. */
    void maybeAutoCommit() {
        long now = timers.nanoTime();
        if (autoCommitInterval.isZero() || committing || now - lastAutoCommitNanos < autoCommitIntervalNanos()) {
            return;
        }
        lastAutoCommitNanos = now;
        synchronized (offsetTracker) {
            Map<TopicPartition, Long> offsets = uncommitted();
            if (!offsets.isEmpty()) {
                committing = true;
                // No retries: a leaderless partition must not delay the next commit of the other partitions.
                Futures.onComplete(
                        commit(HandledOffsetTracker.withoutMetadata(offsets), false),
                        done -> committing = false,
                        failure -> committing = false);
            }
        }
    }

    private Map<TopicPartition, Long> uncommitted() {
        Map<TopicPartition, Long> offsets = offsetTracker.handledOffsets();
        offsets.entrySet().removeIf(entry -> entry.getValue().equals(committed.get(entry.getKey())));
        return offsets;
    }

    /** Records a seek. The next commit of the partition may then rewind its committed offset. */
    void onSeek(TopicPartition partition) {
        pendingSeeks.put(partition, new Object());
    }

    /** Records that the partition's log was truncated to before the given offset. */
    void onLogTruncated(TopicPartition partition, long offset) {
        truncatedFrom.merge(partition, offset, Math::max);
    }

    /** Commits the offsets, retrying until the call times out. The future completes with true. */
    CompletableFuture<Boolean> commit(Map<TopicPartition, OffsetAndMetadata> offsets) {
        return commit(offsets, true);
    }

    /**
     * Commits the offsets. A commit that may rewind never overlaps with another commit, because it could undo a later
     * one or be undone by an earlier one.
     */
    private synchronized CompletableFuture<Boolean> commit(
            Map<TopicPartition, OffsetAndMetadata> offsets, boolean retry) {
        Map<TopicPartition, Object> seeks = new HashMap<>(pendingSeeks);
        seeks.keySet().retainAll(offsets.keySet());
        boolean allowRewind = !seeks.isEmpty() || offsets.keySet().stream().anyMatch(truncatedFrom::containsKey);
        CompletableFuture<?> before = allowRewind ? pendingCommits : lastRewindingCommit;
        long startNanos = timers.nanoTime();
        String memberId = member.memberId();
        CompletableFuture<Boolean> done = before.handle((earlier, thrown) -> true)
                .thenCompose(earlier -> timers.nanoTime() - startNanos
                                > QUEUE_WAIT_TIMEOUTS_MAX
                                        * member.commitTimeout().toNanos()
                        ? CompletableFuture.failedFuture(commitTimedOut())
                        : member.commit(offsets, memberId, allowRewind, retry))
                .whenComplete((committed, thrown) -> {
                    if (thrown == null) {
                        seeks.forEach(pendingSeeks::remove);
                        offsets.forEach((partition, offset) -> truncatedFrom.computeIfPresent(
                                partition, (p, from) -> offset.offset() > from ? null : from));
                    } else {
                        commitFailures.warn(
                                "Cannot commit the offsets of group {}: {}",
                                member.settings().groupId(),
                                Futures.unwrap(thrown).getMessage());
                    }
                });
        if (allowRewind) {
            lastRewindingCommit = done;
        }
        pendingCommits = CompletableFuture.allOf(pendingCommits, done);
        return done.thenApply(all -> {
            offsets.forEach((partition, offset) -> committed.put(partition, offset.offset()));
            return all;
        });
    }

    private MillraceException commitTimedOut() {
        return new MillraceException(
                ErrorCode.REQUEST_TIMED_OUT,
                "The offsets were not committed: timed out waiting for earlier commits",
                Map.of("group", member.settings().groupId()));
    }

    private synchronized CompletableFuture<?> pendingCommits() {
        return pendingCommits;
    }

    CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> committed(Collection<TopicPartition> requested) {
        return member.committed(requested);
    }
}
