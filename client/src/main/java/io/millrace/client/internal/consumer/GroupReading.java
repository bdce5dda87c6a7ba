package io.millrace.client.internal.consumer;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.ResetPolicy;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.Futures;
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

/**
 * The group side of a consumer. It applies assignment changes to the consumer's partitions, calls the rebalance
 * listener and commits offsets.
 *
 * <p>Except for the application's own commits, all methods run on the polling thread. A partition is therefore never
 * revoked while its records are being returned.
 */
final class GroupReading {
    /** How many commit timeouts a commit may wait for earlier commits. Queued commits would otherwise pile up. */
    private static final int EARLIER_COMMITS_MAX = 2;

    /** How long an interrupted thread still waits for an operation that normally completes immediately. */
    private static final Duration HURRY = Duration.ofSeconds(1);

    private static final long FOR_EVER_NANOS = TimeUnit.DAYS.toNanos(365);

    /** The consumer's set of fetched partitions. */
    interface Partitions {
        void begin(TopicPartition partition, StartPosition start);

        /** Stops returning records of the partition. */
        void end(TopicPartition partition);
    }

    private final GroupMember member;
    private final ResetPolicy reset;
    private final HandledOffsets handled;
    private final Timers timers;
    private final Partitions partitions;
    private final Duration autoCommit;
    private volatile boolean subscribed;
    /** The offsets that this consumer knows it has committed. */
    private final Map<TopicPartition, Long> committed = new ConcurrentHashMap<>();

    /**
     * The partitions with a seek, possibly backwards, since their last commit. The value is a token that identifies the
     * seek.
     */
    private final Map<TopicPartition, Object> sought = new ConcurrentHashMap<>();

    /**
     * The partitions whose log was truncated, with the position before the truncation. Commits may rewind until one
     * passes that position.
     */
    private final Map<TopicPartition, Long> shortened = new ConcurrentHashMap<>();

    /** Completes when all commits started so far have completed. */
    private CompletableFuture<?> begunCommits = CompletableFuture.completedFuture(true);

    private CompletableFuture<?> lastCommitBack = begunCommits;
    private final Map<GroupMembership.Owned, Long> leavingSinceNanos = new HashMap<>();

    private volatile boolean committing;
    private long committedNanos;

    GroupReading(GroupMember member, ResetPolicy reset, HandledOffsets handled, Timers timers, Partitions partitions) {
        this.member = member;
        this.reset = reset;
        this.handled = handled;
        this.timers = timers;
        this.partitions = partitions;
        this.autoCommit = member.settings().autoCommit();
        this.committedNanos = timers.nanoTime();
    }

    boolean isSubscribed() {
        return subscribed;
    }

    String memberId() {
        return member.memberId();
    }

    void subscribe(TopicSubscription what) {
        subscribed = true;
        member.subscribe(what);
    }

    /** Records that the {@link #failure} was reported to the application. */
    void failureTold() {
        member.onFailureReported();
    }

    /** Records that the application has polled. */
    void polled() {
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
    void takeUp() {
        takeUpLoss();
        letGo();
        beginNew();
        commitWhenDue();
        MillraceException refusal = member.takeRejection();
        if (refusal != null) {
            throw ClientErrors.withCallerStack(refusal);
        }
    }

    /** Handles lost partitions and returns them. */
    private Set<TopicPartition> takeUpLoss() {
        Set<TopicPartition> lost = member.takeLost();
        lose(lost);
        return lost;
    }

    private void forget(TopicPartition partition) {
        partitions.end(partition);
        handled.forget(partition);
        committed.remove(partition);
        sought.remove(partition);
        shortened.remove(partition);
    }

    /** Drops manually assigned partitions that the application no longer reads. */
    void drop(Set<TopicPartition> dropped) {
        var unused = commitLast(dropped);
        dropped.forEach(this::forget);
    }

    /**
     * Stops returning records of revoked partitions, and releases each of them once all its returned records are
     * handled.
     */
    private void letGo() {
        Set<GroupMembership.Owned> handledAll = new HashSet<>();
        Set<GroupMembership.Owned> late = new HashSet<>();
        Set<GroupMembership.Owned> all = member.partitionsToRevoke();
        leavingSinceNanos.keySet().retainAll(all);
        long now = timers.nanoTime();
        for (GroupMembership.Owned owned : all) {
            partitions.end(owned.partition());
            long since = leavingSinceNanos.computeIfAbsent(owned, first -> now);
            if (!handled.isOpen(owned.partition())) {
                handledAll.add(owned);
            } else if (now - since >= member.settings().maxPollInterval().toNanos()) {
                late.add(owned);
            }
        }
        if (!late.isEmpty()) {
            // Rule 4: other members own these partitions by now. Workers skip the records that they have not started.
            try {
                lose(names(late));
            } finally { // the listener may throw, here and below
                member.releaseAfter(CompletableFuture.completedFuture(true), late);
            }
        }
        if (!handledAll.isEmpty()) {
            try {
                revoke(names(handledAll));
            } finally {
                // Wait for the listener's commits too. Otherwise the next owner would handle some records again.
                member.releaseAfter(begunCommits(), handledAll);
            }
        }
    }

    private static Set<TopicPartition> names(Set<GroupMembership.Owned> partitions) {
        return partitions.stream().map(GroupMembership.Owned::partition).collect(Collectors.toSet());
    }

    private void lose(Set<TopicPartition> lost) {
        lost.forEach(this::forget);
        if (!lost.isEmpty()) {
            member.listener().onLost(lost);
        }
    }

    private void revoke(Set<TopicPartition> revoked) {
        var unused = commitLast(revoked);
        try {
            member.listener().onRevoked(revoked);
        } finally {
            revoked.forEach(this::forget);
        }
    }

    /** Commits the handled offsets of the given partitions if auto-commit is enabled. */
    private CompletableFuture<Boolean> commitLast(Set<TopicPartition> ending) {
        synchronized (handled) {
            Map<TopicPartition, Long> last = uncommitted();
            last.keySet().retainAll(ending);
            return autoCommit.isZero() || last.isEmpty()
                    ? CompletableFuture.completedFuture(true)
                    : commit(HandledOffsets.withoutMetadata(last));
        }
    }

    private void beginNew() {
        Set<TopicPartition> begun = new HashSet<>();
        for (GroupMember.ReadyPartition beginning : member.partitionsToStart()) {
            TopicPartition partition = beginning.owned().partition();
            if (member.start(beginning.owned())) {
                partitions.begin(
                        partition,
                        beginning.committed().isPresent()
                                ? new StartPosition.At(beginning.committed().getAsLong())
                                : StartPosition.of(reset));
                begun.add(partition);
            }
        }
        if (!begun.isEmpty()) {
            member.listener().onAssigned(begun);
        }
    }

    /** Stops reading, commits the handled offsets if auto-commit is enabled, and leaves the group. */
    void leave(Set<TopicPartition> assigned) {
        if (!subscribed) {
            var unused = commitLast(assigned);
            await(begunCommits(), member.commitTimeout());
            return;
        }
        assigned.forEach(partitions::end);
        try {
            Set<TopicPartition> lost = takeUpLoss();
            // includes partitions that are being revoked
            Set<TopicPartition> last = new HashSet<>(names(member.activePartitions()));
            last.addAll(assigned);
            last.removeAll(lost);
            if (!last.isEmpty()) {
                revoke(last);
            }
        } finally { // the listener may throw
            await(begunCommits(), member.commitTimeout()); // commits require the membership
            await(member.leave(), member.commitTimeout()); // if this fails, the session expires
            subscribed = false;
        }
    }

    /**
     * Waits until the future completes or the timeout expires. If interrupted, it waits briefly longer, because other
     * members depend on the request being sent.
     */
    private static void await(CompletableFuture<?> done, Duration patience) {
        try {
            awaitOrFail(done, patience);
        } catch (InterruptedException e) {
            try {
                awaitOrFail(done, HURRY);
            } catch (InterruptedException again) {
                // Stop waiting after a second interrupt.
            }
            Thread.currentThread().interrupt();
        }
    }

    private static void awaitOrFail(CompletableFuture<?> done, Duration patience) throws InterruptedException {
        try {
            done.get(patience.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            // The consumer continues, or closes, regardless of the outcome.
        }
    }

    // --------------------------------------------------------------------------------------------------------- commits

    boolean commitsByItself() {
        return !autoCommit.isZero();
    }

    /** Returns the auto-commit interval in nanoseconds. */
    long commitNanos() {
        return autoCommit.isZero() ? FOR_EVER_NANOS : autoCommit.toNanos();
    }

    private void commitWhenDue() {
        long now = timers.nanoTime();
        if (autoCommit.isZero() || committing || now - committedNanos < commitNanos()) {
            return;
        }
        committedNanos = now;
        synchronized (handled) {
            Map<TopicPartition, Long> due = uncommitted();
            if (!due.isEmpty()) {
                committing = true;
                // No retries: a leaderless partition must not delay the next commit of the other partitions.
                Futures.then(
                        commit(HandledOffsets.withoutMetadata(due), false),
                        done -> committing = false,
                        failure -> committing = false);
            }
        }
    }

    private Map<TopicPartition, Long> uncommitted() {
        Map<TopicPartition, Long> due = handled.handled();
        due.entrySet().removeIf(each -> each.getValue().equals(committed.get(each.getKey())));
        return due;
    }

    /** Records a seek. The next commit of the partition may then rewind its committed offset. */
    void sought(TopicPartition partition) {
        sought.put(partition, new Object());
    }

    /** Records that the partition's log was truncated to before the given offset. */
    void wentBackFrom(TopicPartition partition, long offset) {
        shortened.merge(partition, offset, Math::max);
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
            Map<TopicPartition, OffsetAndMetadata> offsets, boolean persists) {
        Map<TopicPartition, Object> back = new HashMap<>(sought);
        back.keySet().retainAll(offsets.keySet());
        boolean mayGoBack = !back.isEmpty() || offsets.keySet().stream().anyMatch(shortened::containsKey);
        CompletableFuture<?> before = mayGoBack ? begunCommits : lastCommitBack;
        long begunNanos = timers.nanoTime();
        String memberId = member.memberId();
        CompletableFuture<Boolean> done = before.handle((earlier, thrown) -> true)
                .thenCompose(earlier -> timers.nanoTime() - begunNanos
                                > EARLIER_COMMITS_MAX * member.commitTimeout().toNanos()
                        ? CompletableFuture.failedFuture(notInTime())
                        : member.commit(offsets, memberId, mayGoBack, persists))
                .whenComplete((committed, thrown) -> {
                    if (thrown == null) {
                        back.forEach(sought::remove);
                        offsets.forEach((partition, offset) -> shortened.computeIfPresent(
                                partition, (p, from) -> offset.offset() > from ? null : from));
                    }
                });
        if (mayGoBack) {
            lastCommitBack = done;
        }
        begunCommits = CompletableFuture.allOf(begunCommits, done);
        return done.thenApply(all -> {
            offsets.forEach((partition, offset) -> committed.put(partition, offset.offset()));
            return all;
        });
    }

    private MillraceException notInTime() {
        return new MillraceException(
                FailureReason.REQUEST_TIMED_OUT,
                "offsets were not committed: timed out waiting for earlier commits",
                Map.of("group", member.settings().group()));
    }

    private synchronized CompletableFuture<?> begunCommits() {
        return begunCommits;
    }

    CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> committed(Collection<TopicPartition> which) {
        return member.committed(which);
    }
}
