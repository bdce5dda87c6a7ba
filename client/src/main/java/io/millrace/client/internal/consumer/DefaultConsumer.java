package io.millrace.client.internal.consumer;

import com.google.common.util.concurrent.Uninterruptibles;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.CommitCallback;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.ConsumerStats;
import io.millrace.client.consumer.GroupMetadata;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.consumer.RecordHandler;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.Durations;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The implementation of {@link Consumer}. It contains the poll loop, the commit methods and the lifecycle.
 * {@link AssignedPartitions} holds the partitions, {@link WorkerDispatcher} runs {@code forEach}, and
 * {@link ConsumerCoordinator} applies the decisions of the consumer group.
 *
 * <p>Locks are taken in this order: {@link #pollLock}; this object's monitor, which orders changes of the assignment or
 * subscription; the monitor of {@link #offsetTracker}.
 */
public final class DefaultConsumer implements Consumer {
    private static final Logger LOG = LoggerFactory.getLogger(DefaultConsumer.class);

    /** The longest time that a waiting poll goes without reporting to the group that the application is alive. */
    private static final long LIVENESS_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ConsumerSettings settings;
    private final ClientSettings clientSettings;
    private final RetryingCaller caller;
    private final Timers timers;
    private final RandomGenerator random;
    private final java.util.function.Consumer<DefaultConsumer> onClose;
    private final Signal signal = new Signal();
    private final HandledOffsetTracker offsetTracker = new HandledOffsetTracker();
    private final AssignedPartitions assigned;
    private final @Nullable ConsumerCoordinator coordinator;
    private final WorkerDispatcher dispatcher;
    private final ThrottledLog fetchFailures;

    /** Held by the thread that polls, dispatches, unsubscribes or closes. */
    private final ReentrantLock pollLock = new ReentrantLock();

    /** The result of the last poll, until the application polls again. Guarded by {@link #pollLock}. */
    private @Nullable PolledRecords lastPolled;

    private volatile boolean closed;

    /** Null until closing has begun. */
    private volatile @Nullable CloseDeadline closeDeadline;

    /** Null until the application first asks for records. */
    private volatile @Nullable Long firstPollNanos;

    /**
     * Creates a consumer without partitions.
     *
     * @param onClose called when the consumer is closed
     */
    public DefaultConsumer(
            ConsumerSettings settings,
            ClientSettings clientSettings,
            RetryingCaller caller,
            Timers timers,
            RandomGenerator random,
            java.util.function.Consumer<DefaultConsumer> onClose) {
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.caller = caller;
        this.timers = timers;
        this.random = random;
        this.onClose = onClose;
        this.assigned = new AssignedPartitions(offsetTracker, this::onSeek);
        GroupSettings groupSettings = settings.group();
        this.coordinator = groupSettings == null
                ? null
                : new ConsumerCoordinator(
                        new GroupMember(
                                groupSettings,
                                settings.filter(),
                                clientSettings,
                                caller,
                                timers,
                                random,
                                signal::raise),
                        settings.autoOffsetReset(),
                        offsetTracker,
                        timers,
                        new GroupAssignmentTarget());
        this.dispatcher =
                new WorkerDispatcher(assigned, offsetTracker, signal, clientSettings.shutdownTimeout(), coordinator);
        this.fetchFailures = new ThrottledLog(DefaultConsumer.class, timers);
    }

    @Override
    public List<TopicPartition> partitionsOf(String topic) {
        int count = Futures.await(caller.metadata().fresh(topic)).leaders().size();
        List<TopicPartition> partitions = new ArrayList<>(count);
        for (int number = 0; number < count; number++) {
            partitions.add(new TopicPartition(topic, number));
        }
        return partitions;
    }

    @Override
    public synchronized void assign(Collection<TopicPartition> partitions) {
        checkOpen();
        if (coordinator != null && coordinator.isSubscribed()) {
            throw new IllegalStateException(
                    "Cannot assign partitions to a subscribed consumer. Call unsubscribe() first");
        }
        Set<TopicPartition> requested = new LinkedHashSet<>(partitions);
        Set<TopicPartition> dropped = new HashSet<>(assigned.snapshot());
        dropped.removeAll(requested);
        if (coordinator == null) {
            dropped.forEach(assigned::remove);
        } else {
            coordinator.drop(dropped);
        }
        for (TopicPartition partition : requested) {
            assigned.addIfAbsent(
                    partition, added -> newFetcher(added, StartPosition.of(settings.autoOffsetReset()), false));
        }
        signal.raise();
    }

    @Override
    public void subscribe(Collection<String> topics, RebalanceListener listener) {
        subscribe(TopicSubscription.of(topics, listener));
    }

    @Override
    public void subscribe(Pattern pattern, RebalanceListener listener) {
        subscribe(TopicSubscription.of(pattern, listener));
    }

    private void subscribe(TopicSubscription subscription) {
        ConsumerCoordinator groupCoordinator = requireGroup();
        synchronized (this) {
            checkOpen();
            if (!groupCoordinator.isSubscribed() && assigned.size() > 0) {
                throw new IllegalStateException(
                        "Cannot subscribe while partitions are assigned manually. Call assign(List.of()) first");
            }
            groupCoordinator.subscribe(subscription);
        }
    }

    @Override
    public void unsubscribe() {
        acquirePollLock();
        try {
            // The final commit and the request to leave are two calls.
            leaveGroup(CloseDeadline.after(clientSettings.timeout().multipliedBy(2)));
        } finally {
            pollLock.unlock();
        }
    }

    @Override
    public Optional<String> memberId() {
        return Optional.ofNullable(coordinator)
                .map(ConsumerCoordinator::memberId)
                .filter(id -> !id.isEmpty());
    }

    @Override
    public GroupMetadata groupMetadata() {
        return requireGroup().groupMetadata();
    }

    @Override
    public Set<TopicPartition> assignment() {
        return assigned.snapshot();
    }

    @Override
    public void seek(TopicPartition partition, long offset) {
        if (offset < 0) {
            throw new IllegalArgumentException("The offset is " + offset + ", but must not be negative");
        }
        assigned.seek(assigned.get(partition), new StartPosition.At(offset));
    }

    @Override
    public void seekToBeginning(TopicPartition... partitions) {
        seekAll(partitions, new StartPosition.Earliest());
    }

    @Override
    public void seekToEnd(TopicPartition... partitions) {
        seekAll(partitions, new StartPosition.Latest());
    }

    @Override
    public void seekToTimestamp(long timestampMillis, TopicPartition... partitions) {
        seekAll(partitions, new StartPosition.AtTime(timestampMillis));
    }

    private void seekAll(TopicPartition[] partitions, StartPosition position) {
        Collection<TopicPartition> selected = partitions.length == 0 ? assignment() : List.of(partitions);
        assigned.getAll(selected).forEach(fetcher -> assigned.seek(fetcher, position));
    }

    private void onSeek(TopicPartition partition) {
        if (coordinator != null) {
            coordinator.onSeek(partition);
        }
    }

    @Override
    public void pause(Collection<TopicPartition> partitions) {
        assigned.getAll(partitions).forEach(PartitionFetcher::pause);
    }

    @Override
    public void resume(Collection<TopicPartition> partitions) {
        assigned.getAll(partitions).forEach(PartitionFetcher::resume);
    }

    @Override
    public Set<TopicPartition> paused() {
        return assigned.paused();
    }

    @Override
    public OptionalLong position(TopicPartition partition) {
        return assigned.get(partition).position();
    }

    @Override
    public Optional<OffsetRange> available(TopicPartition partition) {
        return Optional.ofNullable(assigned.get(partition).available());
    }

    @Override
    public OptionalLong lag(TopicPartition partition) {
        return assigned.get(partition).lag();
    }

    @Override
    public ConsumerStats stats() {
        return assigned.stats();
    }

    @Override
    public List<ConsumerRecord> poll(Duration timeout) {
        return poll(timeout, settings.pollRecordsMax());
    }

    /** Like {@link #poll(Duration)}, with another limit on the number of records. */
    public List<ConsumerRecord> poll(Duration timeout, int recordsMax) {
        var onReceived = clientSettings.tracing().startReceive(groupName());
        long deadlineNanos = System.nanoTime() + Durations.bounded(timeout).toNanos();
        acquirePollLock();
        try {
            markLastPollProcessed();
            while (true) {
                long signalCount =
                        signal.count(); // Read first, because close() sets its flag and then raises the signal.
                checkOpen();
                if (coordinator != null) {
                    coordinator.onPoll(); // A poll that waits for hours still counts as polling.
                    coordinator.applyAssignmentChanges();
                }
                assigned.throwNewFailure();
                // While suspended, the coordinator may have expired this member and reassigned its partitions.
                boolean suspended = coordinator != null && coordinator.isSuspended();
                List<ConsumerRecord> records = suspended ? List.of() : assigned.take(recordsMax);
                if (!records.isEmpty()) {
                    onReceived.accept(records);
                    lastPolled = new PolledRecords(records);
                    return lastPolled;
                }
                throwFailure();
                // Wake up regularly to report liveness, even if no heartbeat response raises the signal.
                long now = System.nanoTime();
                boolean raised =
                        signal.await(signalCount, now + Math.min(deadlineNanos - now, LIVENESS_INTERVAL_NANOS));
                if (signal.takeWakeup() || (!raised && deadlineNanos - System.nanoTime() <= 0)) {
                    return List.of();
                }
            }
        } finally {
            pollLock.unlock();
        }
    }

    @Override
    public void forEach(WorkerSettings workers, RecordHandler handler) {
        acquirePollLock();
        try {
            dispatcher.run(
                    workers,
                    traced(handler),
                    this::markLastPollProcessed,
                    () -> Optional.ofNullable(closeDeadline),
                    this::throwFailure);
        } finally {
            pollLock.unlock();
        }
    }

    private RecordHandler traced(RecordHandler handler) {
        return record -> {
            Tracing.Processing span = clientSettings.tracing().startProcess(groupName(), List.of(record), 0);
            try {
                handler.handle(record);
            } catch (Throwable thrown) {
                span.fail(thrown);
                throw thrown;
            } finally {
                span.close();
            }
        };
    }

    private String groupName() {
        GroupSettings group = settings.group();
        return group == null ? "" : group.groupId();
    }

    @Override
    public void wakeup() {
        signal.wakeup();
    }

    private void acquirePollLock() {
        if (!pollLock.tryLock()) {
            checkOpen(); // The other thread may be closing the consumer.
            throw new IllegalStateException("Another thread is already polling this consumer");
        }
        if (firstPollNanos == null) {
            firstPollNanos = timers.nanoTime();
        }
    }

    /** Marks the records of the last poll as processed, because the application has requested more. */
    private void markLastPollProcessed() {
        lastPolled = null;
        assigned.markDeliveredAsProcessed();
    }

    /** Throws the permanent error of the connection, the group or a partition, if there is one. */
    private void throwFailure() {
        Long sinceNanos = firstPollNanos;
        if (sinceNanos != null) {
            caller.checkFirstContact(sinceNanos);
        }
        MillraceException groupFailure = coordinator == null ? null : coordinator.failure();
        if (coordinator != null && groupFailure != null) {
            coordinator.markFailureReported();
            throw ClientErrors.withCallerStack(groupFailure);
        }
        assigned.throwFailure();
    }

    @Override
    public void commitSync() {
        CompletableFuture<Boolean> committed;
        synchronized (offsetTracker) {
            committed = requireGroup().commit(progress());
        }
        awaitCommit(committed);
    }

    @Override
    public void commitSync(Map<TopicPartition, OffsetAndMetadata> offsets) {
        awaitCommit(requireGroup().commit(Map.copyOf(offsets)));
    }

    @Override
    public void commitSync(ConsumerRecord record) {
        boolean calledByHandler = dispatcher.isWorkerThread();
        CompletableFuture<Boolean> committed;
        synchronized (offsetTracker) {
            if (calledByHandler && !offsetTracker.isInProgress(record)) {
                return; // The partition was repositioned or removed after this record was dispatched.
            }
            committed = requireGroup()
                    .commit(Map.of(
                            record.topicPartition(), new OffsetAndMetadata(offsetTracker.committableOffset(record))));
        }
        awaitCommit(committed);
    }

    /** A rebalance listener that commits during closing must keep to its deadline. */
    private void awaitCommit(CompletableFuture<Boolean> committed) {
        CloseDeadline deadline = closeDeadline;
        if (deadline != null
                && pollLock.isHeldByCurrentThread()
                && !Futures.awaitDone(committed, deadline.remaining())) {
            throw new MillraceException(
                    ErrorCode.CLOSED,
                    "The consumer was closed before the commit was confirmed",
                    Map.of(),
                    true,
                    null,
                    null);
        }
        Futures.await(committed);
    }

    @Override
    public void commitAsync(CommitCallback callback) {
        synchronized (offsetTracker) {
            commitAsync(progress(), callback);
        }
    }

    @Override
    public void commitAsync(Map<TopicPartition, OffsetAndMetadata> offsets, CommitCallback callback) {
        Map<TopicPartition, OffsetAndMetadata> copy = Map.copyOf(offsets);
        // Use another thread: later commits may wait for this completion, and the callback may wait for them.
        var _ = requireGroup()
                .commit(copy)
                .whenCompleteAsync(
                        (done, thrown) -> callback.onComplete(copy, thrown == null ? null : Futures.unwrap(thrown)),
                        caller.executor());
    }

    @Override
    public Map<TopicPartition, OffsetAndMetadata> committed(Collection<TopicPartition> partitions) {
        return Futures.await(requireGroup().committed(partitions));
    }

    private Map<TopicPartition, OffsetAndMetadata> progress() {
        if (!dispatcher.isRunning()) {
            assigned.markDeliveredAsProcessed();
        }
        return HandledOffsetTracker.withoutMetadata(offsetTracker.handledOffsets());
    }

    @Override
    public void close() {
        close(clientSettings.shutdownTimeout());
    }

    @Override
    public void close(Duration timeout) {
        close(CloseDeadline.after(timeout));
    }

    public void close(CloseDeadline requested) {
        checkNotInHandler();
        closed = true;
        CloseDeadline deadline = beginClose(requested);
        // An application often closes its clients on a thread that was interrupted.
        if (!Uninterruptibles.tryLockUninterruptibly(
                pollLock, deadline.remaining().toNanos(), TimeUnit.NANOSECONDS)) {
            LOG.warn(
                    "Closing a consumer of group {} without a commit: its polling thread has not returned in time",
                    groupName());
            assigned.snapshot().forEach(assigned::remove);
            Optional.ofNullable(coordinator).ifPresent(ConsumerCoordinator::abandon);
            onClose.accept(this);
            return;
        }
        try {
            leaveGroup(deadline);
        } finally { // The rebalance listener may throw.
            synchronized (this) {
                assigned.snapshot().forEach(assigned::remove);
            }
            onClose.accept(this);
            pollLock.unlock();
        }
    }

    /** Ends {@code forEach}, without waiting for it. Returns the earliest deadline of all calls. */
    public synchronized CloseDeadline beginClose(CloseDeadline requested) {
        CloseDeadline deadline = requested.orEarlier(closeDeadline);
        closeDeadline = deadline;
        signal.raise();
        return deadline;
    }

    /**
     * Prevents a deadlock: closing waits for the record handlers.
     *
     * @throws IllegalStateException if called from a record handler of this consumer
     */
    public void checkNotInHandler() {
        if (dispatcher.isWorkerThread()) {
            throw new IllegalStateException(
                    "A record handler cannot close its own consumer, because that would deadlock. Call wakeup()");
        }
    }

    /** Makes the final automatic commit and leaves the group. The caller holds {@link #pollLock}. */
    private void leaveGroup(CloseDeadline deadline) {
        if (coordinator == null) {
            return;
        }
        PolledRecords last = lastPolled;
        if (last != null && coordinator.isAutoCommitEnabled()) {
            synchronized (offsetTracker) {
                markLastPollProcessed();
                last.firstUnhandled().forEach(offsetTracker::rewindTo);
            }
        }
        coordinator.leave(assignment(), deadline);
    }

    private ConsumerCoordinator requireGroup() {
        if (coordinator == null) {
            throw new IllegalStateException("This consumer has no group. Set one with ConsumerSettings.withGroup()");
        }
        return coordinator;
    }

    private void checkOpen() {
        if (closed) {
            throw new MillraceException(ErrorCode.CLOSED, "The consumer is closed", Map.of());
        }
    }

    private PartitionFetcher newFetcher(TopicPartition partition, StartPosition start, boolean assignedByGroup) {
        return new PartitionFetcher(
                start,
                settings,
                new DefaultPartitionReader(partition, clientSettings, caller),
                clientSettings.retryPolicy(),
                timers,
                random,
                new PartitionFetcher.Context() {
                    @Override
                    public void onChange() {
                        signal.raise();
                    }

                    @Override
                    public void onLogTruncated(long offset) {
                        if (coordinator != null) {
                            coordinator.onLogTruncated(partition, offset);
                        }
                    }

                    @Override
                    public void onRetry(MillraceException error) {
                        fetchFailures.warn("Cannot fetch from {}, retrying: {}", partition, error.getMessage());
                    }

                    @Override
                    public boolean isAssignedByGroup() {
                        return assignedByGroup;
                    }

                    @Override
                    public int partitions() {
                        return assigned.size();
                    }
                });
    }

    /** Starts and stops partitions as the group assigns and revokes them. */
    private final class GroupAssignmentTarget implements ConsumerCoordinator.Partitions {
        @Override
        public void startFetching(TopicPartition partition, StartPosition start) {
            assigned.put(newFetcher(partition, start, true));
        }

        @Override
        public void stopFetching(TopicPartition partition) {
            assigned.remove(partition);
        }
    }
}
