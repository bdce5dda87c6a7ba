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
 * What a consumer reads as a member of a group: brings what the group decides to its partitions and its listener, and commits. All but
 * the commits that the application makes is called by the thread that reads, so that a partition never goes while its records are handed out.
 */
final class GroupReading {
    /** A commit waits for earlier ones for as long as so many may take: else there would be more and more of them. */
    private static final int EARLIER_COMMITS_MAX = 2;

    /** So long a thread that was interrupted still waits for what is usually there at once. */
    private static final Duration HURRY = Duration.ofSeconds(1);

    private static final long FOR_EVER_NANOS = TimeUnit.DAYS.toNanos(365);

    /** The consumer's. */
    interface Partitions {
        void begin(TopicPartition partition, StartPosition start);

        /** Nothing more of it is handed out. */
        void end(TopicPartition partition);
    }

    private final GroupMember member;
    private final ResetPolicy reset;
    private final HandledOffsets handled;
    private final Timers timers;
    private final Partitions partitions;
    private final Duration autoCommit;
    private volatile boolean subscribed;
    /** By this consumer itself, as far as it knows. */
    private final Map<TopicPartition, Long> committed = new ConcurrentHashMap<>();

    /** Where the application went elsewhere, perhaps back, and nothing was committed since; with a mark of that time. */
    private final Map<TopicPartition, Object> sought = new ConcurrentHashMap<>();

    /** Whose logs have lost their end, with where it had been before: until commits are beyond that, they may go back. */
    private final Map<TopicPartition, Long> shortened = new ConcurrentHashMap<>();

    /** Ends when all that were begun have. */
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

    /** The application has heard of the {@link #failure}. */
    void failureTold() {
        member.onFailureReported();
    }

    /** The application asks for records. */
    void polled() {
        member.onPoll();
    }

    /** Whether nothing may be handed out just now. */
    boolean isSuspended() {
        return subscribed && member.isSuspended();
    }

    /** What keeps it from taking part; null if nothing does. */
    @Nullable MillraceException failure() {
        return subscribed ? member.failure() : null;
    }

    /**
     * What the group has decided meanwhile. It waits for no broker, so partitions that stay do not pause.
     *
     * @throws MillraceException once, if it has refused another subscription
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

    /** Returns the partitions that were lost. */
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

    /** The application reads these no more, which it had assigned itself. */
    void drop(Set<TopicPartition> dropped) {
        var unused = commitLast(dropped);
        dropped.forEach(this::forget);
    }

    /** Of what is to be let go of nothing more is handed out; it goes when all that was handed out is handled. */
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
            // Rule 4: others have them by now. What workers have not begun with, they leave.
            try {
                lose(names(late));
            } finally { // its listener may throw: here, and below
                member.releaseAfter(CompletableFuture.completedFuture(true), late);
            }
        }
        if (!handledAll.isEmpty()) {
            try {
                revoke(names(handledAll));
            } finally {
                // The listener's commits too: without them the next owner would handle some records again.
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

    /** What is handled of these, if commits are automatic. */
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

    /** Commits what is handled, if that is automatic, and leaves. What it reads ends. */
    void leave(Set<TopicPartition> assigned) {
        if (!subscribed) {
            var unused = commitLast(assigned);
            await(begunCommits(), member.commitTimeout());
            return;
        }
        assigned.forEach(partitions::end);
        try {
            Set<TopicPartition> lost = takeUpLoss();
            Set<TopicPartition> last = new HashSet<>(names(member.activePartitions())); // also what is on its way out
            last.addAll(assigned);
            last.removeAll(lost);
            if (!last.isEmpty()) {
                revoke(last);
            }
        } finally { // its listener may throw
            await(begunCommits(), member.commitTimeout()); // they need the membership
            await(member.leave(), member.commitTimeout()); // else its session will end by itself
            subscribed = false;
        }
    }

    /** Until it has succeeded or failed, or the time is over. If interrupted, it waits a moment longer: other members depend on what is sent. */
    private static void await(CompletableFuture<?> done, Duration patience) {
        try {
            awaitOrFail(done, patience);
        } catch (InterruptedException e) {
            try {
                awaitOrFail(done, HURRY);
            } catch (InterruptedException again) {
                // Twice is meant.
            }
            Thread.currentThread().interrupt();
        }
    }

    private static void awaitOrFail(CompletableFuture<?> done, Duration patience) throws InterruptedException {
        try {
            done.get(patience.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            // The consumer goes on, or ends, all the same.
        }
    }

    // --------------------------------------------------------------------------------------------------------- commits

    boolean commitsByItself() {
        return !autoCommit.isZero();
    }

    /** From one automatic commit to the next. */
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
                // Tried once: a partition without a leader must not hold up the next commit of the others.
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

    /** The application goes elsewhere: what is committed next counts, also if it is less than before. */
    void sought(TopicPartition partition) {
        sought.put(partition, new Object());
    }

    /** Its log has lost its end, in which this offset was. */
    void wentBackFrom(TopicPartition partition, long offset) {
        shortened.merge(partition, offset, Math::max);
    }

    /** Succeeds with true; tries for as long as a call may take. */
    CompletableFuture<Boolean> commit(Map<TopicPartition, OffsetAndMetadata> offsets) {
        return commit(offsets, true);
    }

    /** One that may go back is made alone: else it might undo a later one, or be undone by an earlier. */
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
                FailureReason.DEADLINE_PASSED,
                "not committed: earlier commits took too long",
                Map.of("group", member.settings().group()));
    }

    private synchronized CompletableFuture<?> begunCommits() {
        return begunCommits;
    }

    CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> committed(Collection<TopicPartition> which) {
        return member.committed(which);
    }
}
