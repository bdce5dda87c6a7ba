package io.millrace.coordinator.scheduler.state;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.LongPredicate;

/**
 * The decisions of one scheduler (decision 052). All records of a decision are committed atomically.
 *
 * <p>A message is assigned to a numbered write before the write starts. From then on it cannot be cancelled. An
 * attempt that misses a payload writes nothing, because the payload may have moved. Every coordinator, including a
 * deposed one, therefore writes all unfinished messages of that number.
 */
public final class SchedulerStateMachine
        implements CoordinatorStateMachine<SchedulerCommand, SchedulerRecord, SchedulerReply> {
    public static final long DELAY_MILLIS_MAX = 366L * 24 * 60 * 60 * 1_000;
    public static final long WAIT_MILLIS_MAX = 10_000;
    public static final int CHECKS_MAX = 5;
    public static final String CAPACITY = "scheduled_messages";

    private static final int REPORTED_ACCOUNTS_MAX = 100;

    /** No further work starts in a decision that has changed this many entries. */
    private static final int CHANGES_MAX = 2_000;

    /** The longest sleep while messages wait, because the cluster time can jump. */
    private static final long SLEEP_MILLIS_MAX = 1_000;

    private static final long RETRY_MILLIS = 250;
    private static final long DEAD_LETTER_RETRY_MILLIS = 60_000;
    private static final SchedulerReply DONE = new SchedulerReply.Done();
    private static final ApiError NO_TIME =
            new ApiError.CoordinatorUnavailable("no other broker has confirmed the time yet");

    /**
     * The limits of a scheduler.
     *
     * @param pendingMax the number of unfinished messages in the cluster
     * @param garbageBytesMin the size of unused payloads below which no payload is copied
     */
    public record Limits(long pendingMax, long cleanIntervalMillis, long garbageBytesMin) {}

    private final SchedulerTable table;
    private final Limits limits;
    private final SchedulerClock clock;
    private final DeliveryQueues deliveries = new DeliveryQueues();
    private final CheckQueue checks = new CheckQueue();
    private final PayloadSpace payloads;
    private final Capacity weight;
    private final SortedMap<Long, Long> countsByTopic = new TreeMap<>();
    private LongPredicate isDeleted = topicId -> false;
    private boolean copying;
    private long truncatedOffset;
    private long cleanAtMillis;
    private long deadlineMillis;
    private volatile int pending;

    // The output of the current decision.
    private final List<IndexEntry> changed = new ArrayList<>();
    private final List<SchedulerRecord> records = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();

    public SchedulerStateMachine(SchedulerTable table, Limits limits, SchedulerClock clock, long nowMillis) {
        this.table = table;
        this.limits = limits;
        this.clock = clock;
        this.weight = new Capacity(CAPACITY, limits.pendingMax());
        this.payloads = new PayloadSpace(table.payloads());
        this.cleanAtMillis = nowMillis;
        this.deadlineMillis = nowMillis;
        table.all().forEach(this::index);
    }

    /** Returns the number of unfinished messages. May be called from any thread. */
    public int pending() {
        return pending;
    }

    @Override
    public Decision<SchedulerRecord, SchedulerReply> handle(SchedulerCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<SchedulerRecord, SchedulerReply> handle(SchedulerCommand command, Owner caller, long nowMillis) {
        if (command instanceof SchedulerCommand.AwaitChecks it) {
            return awaitChecks(it, nowMillis);
        }
        SchedulerReply reply = decide(command, caller);
        return new Decision<>(expire(nowMillis), reply, Optional.empty());
    }

    private SchedulerReply decide(SchedulerCommand command, Owner caller) {
        if (command instanceof SchedulerCommand.Store it) {
            return store(it, caller);
        } else if (command instanceof SchedulerCommand.SkipIds) {
            return skipIds();
        } else if (command instanceof SchedulerCommand.Cancel it) {
            return withEntry(it.topicId(), it.id(), this::cancel);
        } else if (command instanceof SchedulerCommand.Commit it) {
            return withEntry(it.topicId(), it.id(), this::commit);
        } else if (command instanceof SchedulerCommand.Describe it) {
            return withEntry(it.topicId(), it.id(), SchedulerStateMachine::found);
        } else if (command instanceof SchedulerCommand.ListMessages it) {
            return list(it);
        } else if (command instanceof SchedulerCommand.TakeChecks it) {
            return new SchedulerReply.Found(checks.take(new CheckQueue.Producers(it.topicId(), it.producerGroup())), 0);
        } else if (command instanceof SchedulerCommand.GetLoad) {
            return new SchedulerReply.Load(weight.used(), weight.largest(REPORTED_ACCOUNTS_MAX));
        } else if (command instanceof SchedulerCommand.Written it) {
            onWritten(it);
        } else if (command instanceof SchedulerCommand.WriteFailed it) {
            deliveries.endAttempt(it.number(), clock.lowerMillis() + RETRY_MILLIS);
        } else {
            onCopied((SchedulerCommand.Copied) command);
        }
        return DONE;
    }

    // Requests.

    private SchedulerReply store(SchedulerCommand.Store command, Owner caller) {
        long acceptedMillis = clock.upperMillis();
        Optional<SchedulerReply> notStored = table.request(command.requestKey())
                .<SchedulerReply>map(first -> new SchedulerReply.Stored(first.firstId(), first.acceptedMillis()))
                .or(() -> validate(command, caller, acceptedMillis).map(SchedulerReply.Rejected::new));
        if (notStored.isPresent()) {
            command.messages().forEach(message -> payloads.discard(message.payloadOffset(), message.sizeBytes()));
            return notStored.get();
        }
        long firstId = table.nextId();
        String account = caller.account().intern();
        append(new SchedulerRecord.Request(command.requestKey(), firstId, acceptedMillis, account));
        for (SchedulerCommand.NewMessage message : command.messages()) {
            add(new IndexEntry(
                    command.topicId(),
                    message.restoredId() == 0 ? table.nextId() : message.restoredId(),
                    message.partition(),
                    command.half().isPresent() ? MessageStatus.PREPARED : MessageStatus.PENDING,
                    message.millis() + (message.relative() ? acceptedMillis : 0),
                    0,
                    message.payloadOffset(),
                    message.sizeBytes(),
                    command.half(),
                    account));
        }
        if (table.nextId() == firstId) {
            append(new SchedulerRecord.Counters(firstId, 0)); // all ids were restored, but the request needs its own
        }
        return new SchedulerReply.Stored(firstId, acceptedMillis);
    }

    private SchedulerReply skipIds() {
        long clusterMillis = clock.upperMillis();
        if (clusterMillis == 0) {
            return new SchedulerReply.Rejected(NO_TIME);
        }
        append(new SchedulerRecord.Counters(clusterMillis * 1_000, 0));
        return DONE;
    }

    /** The unfinished messages of all topics must have distinct ids. */
    private boolean isInUse(long topicId, long id) {
        return table.find(topicId, id).isPresent()
                || countsByTopic.keySet().stream()
                        .flatMap(other -> table.find(other, id).stream())
                        .anyMatch(entry -> !entry.status().isFinished());
    }

    private Optional<ApiError> validate(SchedulerCommand.Store command, Owner caller, long acceptedMillis) {
        long added = (long) command.messages().size() * IndexEntry.weight(command.half());
        Capacity cluster = new Capacity(CAPACITY, limits.pendingMax());
        cluster.add(caller, weight.heldBy(caller) + command.ownElsewhere());
        cluster.add(Owner.NONE, weight.used() + command.loadElsewhere() - cluster.used());
        Optional<ApiError> full =
                cluster.check(caller, added, new ApiError.TooManyScheduledMessages(limits.pendingMax()));
        if (acceptedMillis == 0) {
            return Optional.of(NO_TIME);
        } else if (isDeleted.test(command.topicId())) {
            return Optional.of(new ApiError.CoordinatorUnavailable("the topic was deleted during the request"));
        } else if (full.isPresent()) {
            return full;
        }
        for (SchedulerCommand.NewMessage message : command.messages()) {
            long millisMax = DELAY_MILLIS_MAX + (message.relative() ? 0 : acceptedMillis);
            if (message.millis() < 0 || message.millis() > millisMax) {
                return Optional.of(new ApiError.InvalidRequest(
                        message.relative() ? "delay_millis" : "deliver_at_millis",
                        message.millis() + " is not between 0 and " + millisMax + " (366 days from now)"));
            } else if (message.restoredId() != 0 && isInUse(command.topicId(), message.restoredId())) {
                return Optional.of(new ApiError.PolicyViolation("another scheduled message has the number "
                        + message.restoredId() + "; wait until it is delivered, or restore into a new cluster"));
            } else if (!payloads.isRetained(message.payloadOffset())) {
                return Optional.of(new ApiError.CoordinatorUnavailable("the request took too long to arrive"));
            }
        }
        return Optional.empty();
    }

    private SchedulerReply withEntry(long topicId, long id, Function<IndexEntry, SchedulerReply> action) {
        return table.find(topicId, id).map(action).orElseGet(() -> {
            // A deposed coordinator lacks the newer messages. It cannot commit this record, so it does not respond.
            append(table.counters());
            return new SchedulerReply.Found(List.of(), 0);
        });
    }

    private static SchedulerReply found(IndexEntry entry) {
        return new SchedulerReply.Found(List.of(entry), 0);
    }

    private SchedulerReply cancel(IndexEntry entry) {
        boolean inTime = entry.status() == MessageStatus.PENDING || entry.status() == MessageStatus.PREPARED;
        return found(inTime ? finish(entry, MessageStatus.CANCELLED, table.nextNumber()) : entry);
    }

    private SchedulerReply commit(IndexEntry entry) {
        if (entry.half().isEmpty()) {
            return new SchedulerReply.Rejected(
                    new ApiError.InvalidRequest("id", "names a delayed message; only a half message can be committed"));
        }
        return found(
                entry.status() == MessageStatus.PREPARED
                        ? replace(entry, entry.queued(MessageStatus.DELIVERING, clock.lowerMillis()))
                        : entry);
    }

    private SchedulerReply list(SchedulerCommand.ListMessages command) {
        List<IndexEntry> page = table.after(command.topicId(), command.afterId()).stream()
                .filter(entry -> !entry.status().isFinished())
                .limit(command.limit())
                .toList();
        return new SchedulerReply.Found(page, countsByTopic.getOrDefault(command.topicId(), 0L));
    }

    private Decision<SchedulerRecord, SchedulerReply> awaitChecks(
            SchedulerCommand.AwaitChecks command, long nowMillis) {
        CheckQueue.Producers producers = new CheckQueue.Producers(command.topicId(), command.producerGroup());
        if (checks.hasChecks(producers)) {
            return new Decision<>(StateChange.none(), DONE, Optional.empty());
        }
        checks.await(producers, command.waitKey(), nowMillis);
        return new Decision<>(
                StateChange.none(), DONE, Optional.of(new Decision.Deferral(command.waitKey(), WAIT_MILLIS_MAX)));
    }

    // Results of effects.

    private void onWritten(SchedulerCommand.Written result) {
        long rank = table.nextNumber();
        for (IndexEntry entry : deliveries.endAttempt(result.number(), 0)) {
            boolean deadLetter = entry.status().needsDeadLetter();
            if (!result.missing().isEmpty()) {
                if (result.missing().contains(entry.payloadOffset())) {
                    lose(entry);
                }
            } else if (!result.rejected().contains(entry.id())) {
                finish(entry, deadLetter ? MessageStatus.DEAD_LETTER : MessageStatus.DELIVERED, rank);
            } else if (deadLetter) {
                replace(entry, entry.queued(entry.status(), clock.lowerMillis() + DEAD_LETTER_RETRY_MILLIS));
            } else {
                replace(entry, entry.queued(MessageStatus.REJECTED, entry.dueMillis()));
            }
        }
    }

    private void onCopied(SchedulerCommand.Copied result) {
        copying = false;
        for (IndexEntry copied : result.entries()) {
            Long offset = result.offsets().get(copied.id());
            Optional<IndexEntry> movable = table.find(copied.topicId(), copied.id())
                    .filter(entry -> !entry.status().isFinished());
            if (offset == null) {
                movable.ifPresent(this::lose);
            } else if (movable.isPresent() && payloads.isRetained(offset)) {
                payloads.discard(copied.payloadOffset(), copied.sizeBytes());
                replace(movable.get(), movable.get().movedTo(offset));
            } else {
                payloads.discard(offset, copied.sizeBytes());
            }
        }
    }

    private void lose(IndexEntry entry) {
        effects.add(new SchedulerEffect.ReportLost(entry));
        finish(entry, MessageStatus.LOST, table.nextNumber());
    }

    @Override
    public boolean isPending(Effect effect, int index) {
        return !(effect instanceof SchedulerEffect.Write write)
                || unfinished(write, index).isPresent();
    }

    @Override
    public StateChange<SchedulerRecord, SchedulerReply> skip(Effect effect, int index, long nowMillis) {
        finish(unfinished((SchedulerEffect.Write) effect, index).orElseThrow(), MessageStatus.LOST, table.nextNumber());
        return expire(nowMillis);
    }

    private Optional<IndexEntry> unfinished(SchedulerEffect.Write write, int index) {
        IndexEntry entry = write.entries().get(index);
        return table.find(entry.topicId(), entry.id()).filter(it -> !it.status().isFinished());
    }

    // Metadata and time.

    @Override
    public StateChange<SchedulerRecord, SchedulerReply> metadataChanged(ClusterMetadata metadata, long nowMillis) {
        isDeleted = metadata.deletedTopicIds();
        countsByTopic.keySet().stream().filter(isDeleted::test).toList().forEach(this::deleteTopic);
        return expire(nowMillis);
    }

    private void deleteTopic(long topicId) {
        effects.add(new SchedulerEffect.ReportDeleted(topicId, countsByTopic.getOrDefault(topicId, 0L)));
        for (IndexEntry entry : table.after(topicId, 0)) {
            if (!entry.status().isFinished()) {
                unindex(entry);
                payloads.discard(entry.payloadOffset(), entry.sizeBytes());
            }
        }
        countsByTopic.remove(topicId);
        append(new SchedulerRecord.TopicDeleted(topicId));
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        return OptionalLong.of(deadlineMillis);
    }

    /** Starts the work that is due, and returns the output of the current decision. */
    @Override
    public StateChange<SchedulerRecord, SchedulerReply> expire(long nowMillis) {
        long clusterMillis = clock.lowerMillis();
        List<UUID> woken = startChecks(clusterMillis);
        startWrites(clusterMillis);
        cleanPayloads(nowMillis);
        long nextMillis = Math.min(deliveries.nextMillis(), checks.nextMillis());
        deadlineMillis = nextMillis == Long.MAX_VALUE
                ? cleanAtMillis
                : nowMillis + Math.max(0, Math.min(SLEEP_MILLIS_MAX, nextMillis - clusterMillis));
        pending = payloads.liveCount();
        return takeOutput(woken);
    }

    private List<UUID> startChecks(long clusterMillis) {
        if (checks.nextMillis() > clusterMillis) {
            return List.of();
        }
        while (checks.nextMillis() <= clusterMillis && changed.size() < CHANGES_MAX) {
            IndexEntry entry = checks.next();
            boolean exhausted = entry.half().orElseThrow().checks() >= CHECKS_MAX;
            replace(
                    entry,
                    exhausted ? entry.queued(MessageStatus.UNDECIDED, clusterMillis) : entry.checkedAt(clusterMillis));
        }
        return checks.wake();
    }

    private void startWrites(long clusterMillis) {
        while (deliveries.nextMillis() <= clusterMillis && changed.size() < CHANGES_MAX) {
            long number = table.nextNumber();
            List<IndexEntry> batch = new ArrayList<>();
            for (IndexEntry entry : deliveries.nextBatch(clusterMillis)) {
                MessageStatus status = entry.status().needsDeadLetter() ? entry.status() : MessageStatus.DELIVERING;
                batch.add(entry.isInWrite() ? entry : replace(entry, entry.numbered(status, number)));
            }
            SchedulerEffect.Write write = new SchedulerEffect.Write(batch.get(0).number(), batch);
            deliveries.startAttempt(write);
            effects.add(write);
        }
    }

    private void cleanPayloads(long nowMillis) {
        if (nowMillis >= cleanAtMillis) {
            cleanAtMillis = nowMillis + limits.cleanIntervalMillis();
            payloads.clean(limits.garbageBytesMin());
        }
        SchedulerRecord.PayloadRange range = payloads.range();
        if (!range.equals(table.payloads())) {
            append(range);
        }
        if (range.startOffset() > truncatedOffset) {
            truncatedOffset = range.startOffset();
            effects.add(new SchedulerEffect.Truncate(truncatedOffset));
        }
        List<IndexEntry> toCopy = copying ? List.of() : payloads.nextToCopy();
        if (!toCopy.isEmpty()) {
            copying = true;
            effects.add(new SchedulerEffect.Copy(toCopy));
        }
    }

    // Changes of the state.

    private IndexEntry finish(IndexEntry entry, MessageStatus outcome, long rank) {
        payloads.discard(entry.payloadOffset(), entry.sizeBytes());
        return replace(entry, entry.numbered(outcome, rank));
    }

    private IndexEntry replace(IndexEntry before, IndexEntry after) {
        unindex(before);
        add(after);
        return after;
    }

    private void add(IndexEntry entry) {
        table.put(entry);
        changed.add(entry);
        index(entry);
    }

    private void index(IndexEntry entry) {
        if (entry.status().isFinished()) {
            return;
        } else if (entry.status() == MessageStatus.PREPARED) {
            checks.add(entry);
        } else {
            deliveries.add(entry);
        }
        payloads.add(entry);
        weight.add(Owner.ofAccount(entry.account()), IndexEntry.weight(entry.half()));
        countsByTopic.merge(entry.topicId(), 1L, Long::sum);
    }

    private void unindex(IndexEntry entry) {
        if (entry.status() == MessageStatus.PREPARED) {
            checks.remove(entry);
        } else {
            deliveries.remove(entry);
        }
        payloads.remove(entry);
        weight.add(Owner.ofAccount(entry.account()), -IndexEntry.weight(entry.half()));
        countsByTopic.merge(entry.topicId(), -1L, Long::sum);
        countsByTopic.remove(entry.topicId(), 0L);
    }

    private void append(SchedulerRecord record) {
        table.apply(record);
        records.add(record);
    }

    private StateChange<SchedulerRecord, SchedulerReply> takeOutput(List<UUID> woken) {
        if (!changed.isEmpty()) {
            records.add(new SchedulerRecord.Entries(List.copyOf(changed)));
        }
        List<IndexEntry> finished =
                changed.stream().filter(entry -> entry.status().isFinished()).toList();
        if (!finished.isEmpty()) {
            effects.add(new SchedulerEffect.ReportFinished(finished));
        }
        StateChange<SchedulerRecord, SchedulerReply> output = new StateChange<>(
                records,
                woken.stream()
                        .map(key -> new StateChange.Completion<>(key, DONE))
                        .toList(),
                effects);
        changed.clear();
        records.clear();
        effects.clear();
        return output;
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return table.keyAfter(key);
    }

    @Override
    public List<SchedulerRecord> snapshot(String key) {
        return table.snapshot(key);
    }
}
