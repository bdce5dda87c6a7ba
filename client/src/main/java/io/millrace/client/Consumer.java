package io.millrace.client;

import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Reads records of several partitions, in the order of their offsets within each. While the application handles what it has, the
 * next records are fetched, up to a bound for each partition: one that is paused or slow holds up no other, and nothing is dropped.
 *
 * <pre>{@code
 * try (Consumer consumer = client.newConsumer()) {
 *     consumer.assign(consumer.partitionsOf("orders"));
 *     while (running) {
 *         for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
 *             handle(record);
 *         }
 *     }
 * }
 * }</pre>
 *
 * <p>What passes by itself – a leader that is lost, a broker that is away, a full queue – is waited out, with growing pauses, and
 * not told; {@link #poll} is empty meanwhile. What does not is thrown by {@link #poll}, after the records that came before it; so is that
 * no broker has ever answered, since the address is probably wrong then.
 *
 * <p>Thread-safe, but {@link #poll} and {@link #forEach} are for one thread at a time.
 */
public final class Consumer implements AutoCloseable {
    private static final long LOOK_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** Records of one partition that workers get before others have their turn. */
    private static final int IN_A_ROW_MAX = 1_000;

    private final ConsumerSettings settings;
    private final ClientSettings clientSettings;
    private final Calls calls;
    private final Timers timers;
    private final RandomGenerator random;
    private final java.util.function.Consumer<Consumer> whenClosed;
    private final Map<TopicPartition, PartitionFeed> feeds = new ConcurrentHashMap<>();
    private final Signal signal = new Signal();
    private final HandledOffsets handled = new HandledOffsets();
    /** Of each partition, the record that found no room with the workers: those behind it wait as well. Guarded by {@link #handled}. */
    private final Map<TopicPartition, ConsumerRecord> held = new HashMap<>();

    private final @Nullable GroupReading group;
    /** Held by who polls or distributes. */
    private final ReentrantLock reading = new ReentrantLock();

    private volatile @Nullable RecordWorkers running;

    /** What the last poll gave, until the application comes back for more. Guarded by {@link #reading}. */
    private @Nullable PolledRecords polled;

    private volatile boolean closed;
    /** Null until somebody reads for the first time. */
    private volatile @Nullable Long readingSinceNanos;
    /** Which partition is asked first next time. */
    private int turn;

    /** @param whenClosed told when it is closed */
    Consumer(
            ConsumerSettings settings,
            ClientSettings clientSettings,
            Calls calls,
            Timers timers,
            RandomGenerator random,
            java.util.function.Consumer<Consumer> whenClosed) {
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.calls = calls;
        this.timers = timers;
        this.random = random;
        this.whenClosed = whenClosed;
        GroupSettings groupSettings = settings.group();
        this.group = groupSettings == null
                ? null
                : new GroupReading(
                        new GroupMember(groupSettings, clientSettings, calls, timers, random, signal::raise),
                        settings.reset(),
                        handled,
                        timers,
                        new OfThisConsumer());
    }

    /**
     * All partitions of a topic; blocks until they are known.
     *
     * @throws MillraceException UNKNOWN_TOPIC, or what any call may fail with
     */
    public List<TopicPartition> partitionsOf(String topic) {
        int count = Futures.await(calls.metadata().recent(topic)).leaders().size();
        List<TopicPartition> partitions = new ArrayList<>(count);
        for (int number = 0; number < count; number++) {
            partitions.add(new TopicPartition(topic, number));
        }
        return partitions;
    }

    // ------------------------------------------------------------------------------------------------ what, and where

    /**
     * Reads these partitions and no others from now on. Those that were read before go on where they are; the others begin as
     * {@link ConsumerSettings#reset} says, unless {@link #seek} says otherwise.
     */
    public synchronized void assign(Collection<TopicPartition> partitions) {
        checkOpen();
        if (group != null && group.isSubscribed()) {
            throw new IllegalStateException("the group assigns partitions to this consumer: unsubscribe first");
        }
        Set<TopicPartition> wanted = new LinkedHashSet<>(partitions);
        Set<TopicPartition> dropped = new HashSet<>(feeds.keySet());
        dropped.removeAll(wanted);
        if (group == null) {
            dropped.forEach(this::remove);
        } else {
            group.drop(dropped);
        }
        wanted.forEach(
                partition -> feeds.computeIfAbsent(partition, p -> feed(p, StartPosition.of(settings.reset()), false)));
        signal.raise();
    }

    private PartitionFeed feed(TopicPartition partition, StartPosition start, boolean isAssignedByGroup) {
        return new PartitionFeed(
                start,
                settings,
                new PartitionReader(partition, clientSettings, calls),
                clientSettings.retryPolicy(),
                timers,
                random,
                new PartitionFeed.Owner() {
                    @Override
                    public void changed() {
                        signal.raise();
                    }

                    @Override
                    public void wentBackFrom(long offset) {
                        if (group != null) {
                            group.wentBackFrom(partition, offset);
                        }
                    }

                    @Override
                    public boolean isAssignedByGroup() {
                        return isAssignedByGroup;
                    }

                    @Override
                    public int partitions() {
                        return feeds.size();
                    }
                });
    }

    private void remove(TopicPartition partition) {
        synchronized (handled) {
            PartitionFeed removed = feeds.remove(partition);
            if (removed != null) {
                removed.close();
            }
            held.remove(partition);
        }
    }

    /** As {@link #subscribe(Collection, RebalanceListener)}, without a listener. */
    public void subscribe(Collection<String> topics) {
        subscribe(topics, RebalanceListener.NONE);
    }

    /**
     * Reads these topics, and no others from now on, together with the other members of the group: each partition is one member's. It joins
     * the group in the background; partitions come, and may go again, during {@link #poll} or {@link #forEach}, and begin where the
     * group has committed, or as {@link ConsumerSettings#reset} says. Called again, it changes what is read: partitions of topics that
     * stay do not pause. A topic that does not exist yet is read when it does. If the group refuses a change (a name or pattern that
     * cannot be), {@link #poll} or {@link #forEach} says so once, and the subscription before it goes on, with its listener.
     *
     * @throws IllegalStateException if the settings name no group, or partitions were assigned
     */
    public void subscribe(Collection<String> topics, RebalanceListener listener) {
        subscribe(new GroupMember.Subscription(List.copyOf(topics), "", listener));
    }

    /** As {@link #subscribe(String, RebalanceListener)}, without a listener. */
    public void subscribe(String pattern) {
        subscribe(pattern, RebalanceListener.NONE);
    }

    /**
     * The same with all topics whose whole name matches a regular expression (RE2 syntax), those that are created later too.
     *
     * @throws IllegalStateException if the settings name no group, or partitions were assigned
     */
    public void subscribe(String pattern, RebalanceListener listener) {
        subscribe(new GroupMember.Subscription(List.of(), pattern, listener));
    }

    private void subscribe(GroupMember.Subscription what) {
        GroupReading reads = requireGroup();
        synchronized (this) {
            checkOpen();
            if (!reads.isSubscribed() && !feeds.isEmpty()) {
                throw new IllegalStateException("partitions are assigned to this consumer: assign none first");
            }
            reads.subscribe(what);
        }
    }

    /** Leaves the group, with the commit that {@link #close} makes, and reads nothing any more. Not while another thread polls. */
    public void unsubscribe() {
        begin();
        try {
            leave();
        } finally {
            reading.unlock();
        }
    }

    private GroupReading requireGroup() {
        GroupReading reads = group;
        if (reads == null) {
            throw new IllegalStateException("the consumer's settings name no group");
        }
        return reads;
    }

    /**
     * Returns this consumer's member id, as listed by {@link Admin#describeGroup}. The id changes when the consumer
     * rejoins the group.
     *
     * @return the id, or empty if the consumer is neither a member of a group nor joining one
     */
    public Optional<String> memberId() {
        return Optional.ofNullable(group).map(GroupReading::memberId).filter(id -> !id.isEmpty());
    }

    /** The partitions that are read. */
    public Set<TopicPartition> assignment() {
        return Set.copyOf(feeds.keySet());
    }

    /**
     * Goes on at this offset. What was fetched and not polled is forgotten.
     *
     * @throws IllegalStateException if the partition is not assigned
     */
    public void seek(TopicPartition partition, long offset) {
        if (offset < 0) {
            throw new IllegalArgumentException("offsets are 0 or more, not " + offset);
        }
        seek(assigned(partition), new StartPosition.At(offset));
    }

    private void seek(PartitionFeed feed, StartPosition to) {
        synchronized (handled) {
            handled.sought(feed.partition());
            if (group != null) {
                group.sought(feed.partition());
            }
            held.remove(feed.partition());
            feed.seek(to);
        }
    }

    /** Goes on at the first record that can be read; all assigned partitions, if none is named. */
    public void seekToBeginning(TopicPartition... partitions) {
        seekAll(partitions, new StartPosition.Earliest());
    }

    /** Goes on at the next record that is written; all assigned partitions, if none is named. */
    public void seekToEnd(TopicPartition... partitions) {
        seekAll(partitions, new StartPosition.Latest());
    }

    /**
     * Goes on at the first record that has this timestamp, in milliseconds since 1970, or a later one, and at the end if there is none;
     * all assigned partitions, if none is named. Timestamps are the producers': older records may follow.
     */
    public void seekToTimestamp(long timestampMillis, TopicPartition... partitions) {
        seekAll(partitions, new StartPosition.AtTime(timestampMillis));
    }

    private void seekAll(TopicPartition[] partitions, StartPosition to) {
        Collection<TopicPartition> chosen = partitions.length == 0 ? assignment() : List.of(partitions);
        chosen.stream().map(this::assigned).toList().forEach(feed -> seek(feed, to));
    }

    /** Gives out nothing of these until {@link #resume}; what was fetched stays, and no more is. */
    public void pause(Collection<TopicPartition> partitions) {
        partitions.stream().map(this::assigned).toList().forEach(PartitionFeed::pause);
    }

    /** Goes on with these. */
    public void resume(Collection<TopicPartition> partitions) {
        partitions.stream().map(this::assigned).toList().forEach(PartitionFeed::resume);
    }

    /** Those that are paused. */
    public Set<TopicPartition> paused() {
        Set<TopicPartition> paused = new LinkedHashSet<>();
        feeds.values().stream().filter(PartitionFeed::isPaused).forEach(feed -> paused.add(feed.partition()));
        return paused;
    }

    /** The offset of the next record to be polled; empty until it is known where the partition begins. */
    public OptionalLong position(TopicPartition partition) {
        return assigned(partition).position();
    }

    /** What could be read of the partition when a broker last answered; empty before that. */
    public Optional<OffsetRange> available(TopicPartition partition) {
        return Optional.ofNullable(assigned(partition).available());
    }

    /** How many records there were after the position when a broker last answered; empty before that. */
    public OptionalLong lag(TopicPartition partition) {
        PartitionFeed feed = assigned(partition);
        OptionalLong position = feed.position();
        OffsetRange range = feed.available();
        return range == null || position.isEmpty()
                ? OptionalLong.empty()
                : OptionalLong.of(Math.max(0, range.latest() - position.getAsLong()));
    }

    private PartitionFeed assigned(TopicPartition partition) {
        PartitionFeed feed = feeds.get(partition);
        if (feed == null) {
            throw new IllegalStateException(partition + " is not assigned to this consumer");
        }
        return feed;
    }

    // --------------------------------------------------------------------------------------------------------- reading

    /**
     * The next records, of each partition in order; waits for the first one. Partitions take turns.
     *
     * @return unmodifiable; at most {@link ConsumerSettings#pollRecordsMax}; empty if the time is over first, or {@link #wakeup} was called
     * @throws MillraceException OFFSET_OUT_OF_RANGE with the policy {@link ResetPolicy#ERROR}, CORRUPT_BATCH, UNKNOWN_TOPIC and
     *     UNKNOWN_PARTITION of what was {@link #assign}ed, and others that do not pass, each time until the application
     *     seeks, or assigns other partitions; the topic and partition are in its metadata. CLOSED and INTERRUPTED
     */
    public List<ConsumerRecord> poll(Duration timeout) {
        long deadlineNanos = System.nanoTime() + Durations.bounded(timeout).toNanos();
        begin();
        try {
            allPolledIsHandled();
            while (true) {
                long seen = signal.count(); // before the look: close() raises it after its word
                checkOpen();
                if (group != null) {
                    group.polled(); // also while this waits for hours
                }
                takeUp();
                throwNewFailure();
                List<ConsumerRecord> records = takeSome();
                if (!records.isEmpty()) {
                    polled = new PolledRecords(records);
                    return polled;
                }
                throwFailure();
                // Who waits is alive, and has to say so, even if nobody answers the group's heartbeats.
                long now = System.nanoTime();
                boolean raised = signal.await(seen, now + Math.min(deadlineNanos - now, LOOK_NANOS));
                if (signal.takeWakeup() || (!raised && deadlineNanos - System.nanoTime() <= 0)) {
                    return List.of();
                }
            }
        } finally {
            reading.unlock();
        }
    }

    /** As {@link #forEach(WorkerSettings, RecordHandler)}, with {@link WorkerSettings#DEFAULT}. */
    public void forEach(RecordHandler handler) {
        forEach(WorkerSettings.DEFAULT, handler);
    }

    /**
     * Hands each record to the handler, on threads of its own, in the order that the settings name. Returns when {@link #wakeup} or
     * {@link #close} is called; what the workers have by then is handled first. The calling thread only distributes.
     *
     * <p>To commit by hand, call {@code commitSync(record)} at the end of the handler: it never passes over a record that another worker has still
     * to handle. {@code commitSync()} does not include the record that is being handled.
     *
     * @throws MillraceException as {@link #poll}; INTERNAL_FAULT with the cause, and the record's topic, partition and offset in the metadata,
     *     if the handler throws
     */
    public void forEach(WorkerSettings workers, RecordHandler handler) {
        begin();
        try (RecordWorkers pool = new RecordWorkers(workers, handler, new OfTheGroup(), this::done, signal::raise)) {
            allPolledIsHandled();
            running = pool;
            distribute(pool);
        } finally {
            takeBack();
            running = null;
            reading.unlock();
        }
    }

    private void done(ConsumerRecord record) {
        if (handled.done(record)) {
            signal.raise();
        }
    }

    /** What found no room, or was left by workers of which one has failed, is given out again. */
    private void takeBack() {
        synchronized (handled) {
            held.values().forEach(handled::began);
            held.clear();
            handled.giveUp().forEach((partition, first) -> {
                PartitionFeed feed = feeds.get(partition);
                if (feed != null && feed.position().orElse(0) > first) {
                    feed.seek(new StartPosition.At(first));
                }
            });
        }
    }

    private void distribute(RecordWorkers pool) {
        GroupReading reads = group;
        long doneBefore = -1;
        for (long seen = signal.count(); !closed; seen = signal.count()) {
            if (reads != null && (!pool.isHandling() || handled.doneCount() != doneBefore)) {
                // Workers that are stuck are as good as an application that does not poll.
                doneBefore = handled.doneCount();
                reads.polled();
            }
            takeUp();
            boolean any = false;
            for (PartitionFeed feed : inTurn()) {
                for (int given = 0; given < IN_A_ROW_MAX && offerNext(feed, pool); given++) {
                    any = true;
                }
            }
            RecordWorkers.Failed failed = pool.failure();
            if (failed != null) {
                throw handlerFailed(failed.record(), failed.thrown());
            }
            if (!any) {
                throwFailure();
                // Nobody raises a signal when the member has left by itself.
                long waitNanos = reads == null ? LOOK_NANOS : Math.min(reads.commitNanos(), LOOK_NANOS);
                signal.await(seen, System.nanoTime() + waitNanos);
            }
            if (signal.takeWakeup()) {
                return;
            }
        }
    }

    private static MillraceException handlerFailed(@Nullable ConsumerRecord record, Throwable thrown) {
        Map<String, String> where = record == null
                ? Map.of()
                : Map.of(
                        "topic", record.topic(),
                        "partition", Integer.toString(record.partition().partition()),
                        "offset", Long.toString(record.offset()));
        String which = record == null ? "" : " at offset " + record.offset() + " of " + record.partition();
        return new MillraceException(
                FailureReason.INTERNAL_FAULT, "the handler failed" + which + ": " + thrown, where, true, null, thrown);
    }

    /** Whether there was a record, and room for it. */
    private boolean offerNext(PartitionFeed feed, RecordWorkers pool) {
        synchronized (handled) {
            ConsumerRecord first = held.remove(feed.partition());
            ConsumerRecord record = first == null ? feed.take() : first;
            if (record == null) {
                return false;
            }
            handled.began(record);
            boolean hasRoom = pool.offer(record);
            if (!hasRoom) {
                handled.notBegun(record);
                held.put(feed.partition(), record);
            }
            return hasRoom;
        }
    }

    private void begin() {
        if (!reading.tryLock()) {
            throw new IllegalStateException("another thread reads from this consumer");
        }
        if (readingSinceNanos == null) {
            readingSinceNanos = timers.nanoTime();
        }
    }

    /** Lets a {@link #poll} that waits, or else the next one that would, return at once; and {@link #forEach}. */
    public void wakeup() {
        signal.wakeup();
    }

    private List<ConsumerRecord> takeSome() {
        List<ConsumerRecord> records = new ArrayList<>();
        List<PartitionFeed> all = inTurn();
        for (PartitionFeed feed : all) {
            feed.take(records, settings.pollRecordsMax() - records.size());
        }
        return records;
    }

    private List<PartitionFeed> inTurn() {
        if (group != null && group.isSuspended()) {
            return List.of(); // the coordinator may take it for dead
        }
        List<PartitionFeed> all = new ArrayList<>(feeds.values());
        for (PartitionFeed feed : all) {
            feed.proceed();
            synchronized (handled) {
                if (isRead(feed) && !held.containsKey(feed.partition())) {
                    feed.position().ifPresent(position -> handled.starts(feed.partition(), position));
                }
            }
        }
        if (!all.isEmpty()) {
            Collections.rotate(all, -Math.floorMod(turn++, all.size()));
        }
        return all;
    }

    /** Once, also if others have records all the time. */
    private void throwNewFailure() {
        for (PartitionFeed feed : feeds.values()) {
            MillraceException failure = feed.takeNewFailure();
            if (failure != null) {
                throw failure.rethrown();
            }
        }
    }

    private void throwFailure() {
        Long since = readingSinceNanos;
        if (since != null) {
            calls.checkThatThereIsACluster(since);
        }
        MillraceException left = group == null ? null : group.failure();
        if (group != null && left != null) {
            group.failureTold();
            throw left.rethrown();
        }
        for (PartitionFeed feed : feeds.values()) {
            MillraceException failure = feed.failure();
            if (failure != null) {
                throw failure.rethrown();
            }
        }
    }

    // ----------------------------------------------------------------------------------------------------------- group

    /**
     * Commits how far this consumer has come: everything that was polled, or that the workers of {@link #forEach} have handled.
     * Waits until it is committed. While the consumer is being closed, what was polled last counts as {@link #close} says.
     *
     * @throws MillraceException UNKNOWN_MEMBER, FENCED_MEMBER_EPOCH and PARTITION_NOT_OWNED, if the group has given partitions to others, or
     *     what any call may fail with
     * @throws IllegalStateException if the settings name no group
     */
    public void commitSync() {
        CompletableFuture<Boolean> committed;
        synchronized (handled) {
            committed = requireGroup().commit(progress());
        }
        Futures.await(committed);
    }

    /**
     * Commits, for each partition, the offset of the next record to handle and its metadata. An offset below the
     * committed one takes effect only after a {@link #seek}; otherwise it is treated as a delayed commit and succeeds
     * without effect. Blocks and throws like {@link #commitSync()}.
     */
    public void commitSync(Map<TopicPartition, OffsetAndMetadata> offsets) {
        Futures.await(requireGroup().commit(Map.copyOf(offsets)));
    }

    /**
     * Commits that everything up to this record is handled. When the record's handler in {@link #forEach} calls it, it commits no further than the
     * first record that another worker has still to handle. Otherwise as {@link #commitSync()}.
     */
    public void commitSync(ConsumerRecord record) {
        RecordWorkers pool = running;
        boolean isByHandler = pool != null && pool.isOne(Thread.currentThread());
        CompletableFuture<Boolean> committed;
        synchronized (handled) {
            if (isByHandler && !handled.isAwaited(record)) {
                return; // the application has gone elsewhere since, or does not read the partition any more
            }
            committed =
                    requireGroup().commit(Map.of(record.partition(), new OffsetAndMetadata(handled.through(record))));
        }
        Futures.await(committed);
    }

    /** As {@link #commitSync()}, without waiting: the callback hears what became of it. */
    public void commitAsync(CommitCallback callback) {
        synchronized (handled) {
            commitAsync(progress(), callback);
        }
    }

    /** As {@link #commitSync(Map)}, without waiting: the callback hears what became of it. */
    public void commitAsync(Map<TopicPartition, OffsetAndMetadata> offsets, CommitCallback callback) {
        Map<TopicPartition, OffsetAndMetadata> copy = Map.copyOf(offsets);
        // Elsewhere than where it ends: other commits may wait for that, and the callback for them.
        var unused = requireGroup()
                .commit(copy)
                .whenCompleteAsync(
                        (done, thrown) -> callback.completed(copy, thrown == null ? null : Futures.failure(thrown)),
                        calls.executor());
    }

    /**
     * Returns the group's committed offsets with their metadata. Partitions without a commit are omitted. Blocks.
     *
     * @throws MillraceException what any call may fail with
     * @throws IllegalStateException if the settings name no group
     */
    public Map<TopicPartition, OffsetAndMetadata> committed(Collection<TopicPartition> partitions) {
        return Futures.await(requireGroup().committed(partitions));
    }

    private final class OfThisConsumer implements GroupReading.Partitions {
        @Override
        public void begin(TopicPartition partition, StartPosition start) {
            feeds.put(partition, feed(partition, start, true));
        }

        @Override
        public void end(TopicPartition partition) {
            remove(partition);
        }
    }

    private final class OfTheGroup implements RecordWorkers.Mandate {
        @Override
        public boolean isSuspended() {
            return group != null && group.isSuspended();
        }

        @Override
        public boolean holds(ConsumerRecord record) {
            return handled.mayBegin(record);
        }
    }

    private void takeUp() {
        if (group != null) {
            group.takeUp();
        }
    }

    /** Who comes back for more is done with what he has. */
    private void allPolledIsHandled() {
        polled = null;
        feeds.values().forEach(this::reached);
    }

    /** By who holds {@link #reading}. */
    private void leave() {
        if (group == null) {
            return;
        }
        PolledRecords last = polled;
        if (last != null && group.commitsByItself()) {
            synchronized (handled) {
                allPolledIsHandled();
                last.firstUnhandled().forEach(handled::leftAt);
            }
        }
        group.leave(assignment());
    }

    private void reached(PartitionFeed feed) {
        synchronized (handled) {
            if (isRead(feed)) {
                feed.position().ifPresent(position -> handled.reached(feed.partition(), position));
            }
        }
    }

    /** Not if other partitions were assigned just now. */
    @SuppressWarnings("ReferenceEquality")
    private boolean isRead(PartitionFeed feed) {
        return feeds.get(feed.partition()) == feed;
    }

    private Map<TopicPartition, OffsetAndMetadata> progress() {
        if (running == null) {
            feeds.values().forEach(this::reached);
        }
        return OffsetAndMetadata.withoutMetadata(handled.handled());
    }

    private void checkOpen() {
        if (closed) {
            throw new MillraceException(FailureReason.CLOSED, "the consumer is closed", Map.of());
        }
    }

    /** @throws IllegalStateException if a handler of this consumer asks */
    void checkMayClose() {
        RecordWorkers pool = running;
        if (pool != null && pool.isOne(Thread.currentThread())) {
            throw new IllegalStateException("a handler cannot close its consumer, which waits for it; see wakeup()");
        }
    }

    /**
     * Reads no more. In a group, commits what is handled, if that is automatic, and leaves, so
     * that others get the partitions at once. A {@link #poll} that waits fails with CLOSED; {@link #forEach} returns, when what its workers have is handled,
     * and this waits for it.
     *
     * <p>With automatic commits, what was polled last counts as handled, as it would with the next poll. But where a loop over it was left early, by an
     * exception or by {@code break}, only the records before that place do, and none where that cannot be told (decision 034). Who collects records first, and
     * may fail when he works on them afterwards, should commit by hand: then the last poll does not count.
     *
     * @throws IllegalStateException if a handler calls it: it should call {@link #wakeup}
     */
    @Override
    public void close() {
        checkMayClose();
        closed = true;
        signal.raise();
        reading.lock();
        try {
            leave();
        } finally { // the rebalance listener may throw
            synchronized (this) {
                Set.copyOf(feeds.keySet()).forEach(this::remove);
            }
            whenClosed.accept(this);
            reading.unlock();
        }
    }
}
