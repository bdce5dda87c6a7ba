package io.millrace.coordinator.scheduler.state;

import static io.millrace.coordinator.scheduler.state.IndexEntries.isFinished;
import static io.millrace.coordinator.scheduler.state.IndexEntries.isHalf;
import static io.millrace.coordinator.scheduler.state.IndexEntries.isInWrite;
import static io.millrace.coordinator.scheduler.state.IndexEntries.needsDeadLetter;
import static io.millrace.coordinator.scheduler.state.IndexEntries.numbered;
import static io.millrace.coordinator.scheduler.state.IndexEntries.queued;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerCommand.NewMessage;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.SchedulerReply.Found;
import io.millrace.coordinator.format.SchedulerReply.Load;
import io.millrace.coordinator.format.StoredSchedulerRecord;
import io.millrace.coordinator.format.StoredSchedulerRecord.Counters;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageIds;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.format.StoredSchedulerRecord.PayloadRange;
import io.millrace.coordinator.format.StoredSchedulerRecord.Request;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.InvariantViolation;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.errors.ApiError;
import io.millrace.errors.DeliveryError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.SchedulerMemory;
import io.millrace.node.capacity.StateBytes;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.stream.Stream;

/**
 * The decisions of one scheduler (docs/dev/queues.md#the-scheduler). All records of a decision are committed
 * atomically.
 *
 * <p>A message is assigned to a numbered write before the write starts. From then on it cannot be cancelled. An
 * attempt that misses a payload writes nothing, because the payload may have moved. Every coordinator, including a
 * deposed one, therefore writes all unfinished messages of that number.
 */
public final class SchedulerStateMachine
        implements CoordinatorStateMachine<SchedulerCommand, KeyedRecord<StoredSchedulerRecord>, SchedulerReply> {
    public static final long DELAY_MILLIS_MAX = 366L * 24 * 60 * 60 * 1_000;
    public static final long WAIT_MILLIS_MAX = 10_000;
    public static final int CHECKS_MAX = 5;
    public static final int CHECKS_PER_POLL_MAX = 16;
    public static final String CAPACITY = "scheduled_messages";

    private static final int REPORTED_ACCOUNTS_MAX = 100;

    /** How many times a half message counts towards the limit, because it needs more memory. */
    private static final int HALF_WEIGHT = 4;

    /** No further work starts in a decision that has changed this many entries. */
    private static final int CHANGES_MAX = 2_000;

    /** The most messages that one decision cancels. It leaves a part of {@link #CHANGES_MAX} for due deliveries. */
    private static final int CANCELLATIONS_MAX = CHANGES_MAX / 2;

    /** The longest sleep while messages wait, because the cluster time can jump. */
    private static final long SLEEP_MILLIS_MAX = 1_000;

    /**
     * The shortest time until a last check without a response is repeated. Otherwise slow checkers would keep replacing
     * each other's checks, and none could report the latest one.
     */
    private static final long LAST_CHECK_MILLIS_MIN = 5 * 60_000;

    private static final long IDS_PER_EPOCH = 1L << 40;
    private static final int EPOCHS_PER_CYCLE = 256;
    private static final long RETRY_MILLIS = 250;
    private static final long DEAD_LETTER_RETRY_MILLIS = 60_000;
    private static final SchedulerReply DONE = SchedulerReply.newBuilder()
            .setDone(SchedulerReply.Done.getDefaultInstance())
            .build();
    private static final ApiError TOO_LATE =
            new RequestError.CoordinatorUnavailable("the request took too long to arrive");
    private static final ApiError NO_TIME =
            new RequestError.CoordinatorUnavailable("no other broker has confirmed the time yet");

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

    // Derived from the table. Invariant: each unfinished entry is in either deliveries or checks, and is counted once
    // in payloads, weight and countsByTopic. A finished entry is in none of them.
    private final DeliveryQueues deliveries = new DeliveryQueues();
    private final CheckQueue checks;
    private final PayloadSpace payloads;
    private final Capacity weight;
    private final SortedMap<Long, Long> countsByTopic = new TreeMap<>();

    private LongPredicate isDeleted = topicId -> false;
    private ClusterRole role = ClusterRole.INITIAL;

    /** Whether a copy is in flight. Invariant: there is at most one, so no other copy moves its payloads. */
    private boolean copying;

    /** The latest requested truncation. It is 0 after a load, so a new coordinator repeats that truncation. */
    private long truncatedOffset;

    // Times on the monotonic clock. The times in entries are cluster times.
    private long cleanAtMillis;
    private long deadlineMillis;
    private volatile int pending;

    // The output of the current decision.
    private final List<IndexEntry> changed = new ArrayList<>();
    private final List<KeyedRecord<StoredSchedulerRecord>> records = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();

    public SchedulerStateMachine(SchedulerTable table, Limits limits, SchedulerClock clock, long nowMillis) {
        this.table = table;
        this.checks = new CheckQueue(table.bytes);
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

    /** Returns a view of the payload bytes of unfinished messages, by topic id. May be used from any thread. */
    public Map<Long, Long> payloadBytes() {
        return Collections.unmodifiableMap(payloads.liveBytesByTopicId);
    }

    @Override
    public Decision<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> handle(
            SchedulerCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> handle(
            SchedulerCommand command, Owner caller, long nowMillis) {
        long topicId = command.getTopicId();
        return switch (command.getTypeCase()) {
            case STORE -> respond(store(topicId, command.getStore(), caller), nowMillis);
            case SKIP_IDS -> respond(skipIds(), nowMillis);
            case CANCEL -> respond(withEntry(topicId, command.getCancel(), this::cancel), nowMillis);
            case CANCEL_DELAYED -> respond(cancelDelayed(topicId, command.getCancelDelayed()), nowMillis);
            case COMMIT -> respond(withEntry(topicId, command.getCommit(), this::commit), nowMillis);
            case DESCRIBE -> respond(withEntry(topicId, command.getDescribe(), entry -> found(entry)), nowMillis);
            case LIST_MESSAGES -> respond(list(topicId, command.getListMessages()), nowMillis);
            case AWAIT_CHECKS -> awaitChecks(topicId, command.getAwaitChecks(), caller, nowMillis);
            case TAKE_CHECKS -> respond(takeChecks(command), nowMillis);
            case READ_PAGE -> respond(page(topicId, command.getReadPage()), nowMillis);
            case FIND_ALL -> respond(findAll(command.getFindAll()), nowMillis);
            case REMOVE -> respond(remove(command.getRemove()), nowMillis);
            case GET_LOAD -> respond(load(), nowMillis);
            case TYPE_NOT_SET -> respond(rejected(CommonMessages.UNKNOWN_COMMAND), nowMillis);
        };
    }

    /** Also starts the work that is due, so that a command and the write that it causes need only one commit. */
    private Decision<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> respond(SchedulerReply reply, long nowMillis) {
        return new Decision<>(expire(nowMillis), reply, Optional.empty());
    }

    public static SchedulerReply rejected(ApiError error) {
        return SchedulerReply.newBuilder()
                .setRejected(CommonMessages.encode(error))
                .build();
    }

    // Requests.

    /** Recognizes a retry before validating, because the first attempt may have used up the caller's share. */
    private SchedulerReply store(long topicId, SchedulerCommand.Store command, Owner caller) {
        if (command.getReplaces()) {
            return storeCopies(topicId, command);
        }
        long acceptedMillis = clock.upperMillis();
        Optional<SchedulerReply> notStored = table.request(new UUID(command.getKeyHigh(), command.getKeyLow()))
                .map(first -> SchedulerReply.newBuilder().setStored(first).build())
                .or(() -> validate(topicId, command, caller, acceptedMillis).map(SchedulerStateMachine::rejected));
        if (notStored.isPresent()) {
            command.getMessagesList().forEach(it -> payloads.discard(it.getPayloadOffset(), it.getSizeBytes()));
            return notStored.get();
        }
        Request request = Request.newBuilder()
                .setKeyHigh(command.getKeyHigh())
                .setKeyLow(command.getKeyLow())
                .setFirstId(table.nextId())
                .setAcceptedMillis(acceptedMillis)
                .setAccount(caller.account().intern())
                .build();
        append(StoredSchedulerRecord.newBuilder().setRequest(request));
        addAll(topicId, command, request);
        if (table.nextId() == request.getFirstId()) {
            useIdsUpTo(request.getFirstId()); // all ids were restored, but the request needs its own
        }
        return SchedulerReply.newBuilder().setStored(request).build();
    }

    private void addAll(long topicId, SchedulerCommand.Store command, Request request) {
        for (NewMessage message : command.getMessagesList()) {
            add(IndexEntry.newBuilder()
                    .setTopicId(topicId)
                    .setId(message.hasRestoredId() ? message.getRestoredId() : table.nextId())
                    .setPartition(message.getPartition())
                    .setStatus(command.hasHalf() ? MessageStatus.PREPARED : MessageStatus.PENDING)
                    .setDueMillis(dueMillis(message, request))
                    .setPayloadOffset(message.getPayloadOffset())
                    .setSizeBytes(message.getSizeBytes())
                    .setProducerGroup(command.getHalf().getProducerGroup())
                    .setCheckIntervalMillis(command.getHalf().getCheckIntervalMillis())
                    .setAccount(request.getAccount())
                    .build());
        }
    }

    /** Returns the cluster time at which a message of an accepted request is first due. */
    public static long dueMillis(NewMessage message, Request request) {
        return message.hasDelayMillis()
                ? request.getAcceptedMillis() + message.getDelayMillis()
                : message.getDeliverAtMillis();
    }

    private void useIdsUpTo(long id) {
        append(StoredSchedulerRecord.newBuilder()
                .setCounters(Counters.newBuilder().setLastId(id)));
    }

    private SchedulerReply load() {
        var load = Load.newBuilder().setWeight(weight.used()).putAllByAccount(weight.largest(REPORTED_ACCOUNTS_MAX));
        return SchedulerReply.newBuilder().setLoad(load).build();
    }

    private SchedulerReply skipIds() {
        long clusterMillis = clock.upperMillis();
        if (clusterMillis == 0) {
            return rejected(NO_TIME);
        }
        useIdsUpTo(clusterMillis * 1_000);
        return DONE;
    }

    /** The unfinished messages of all topics must have distinct ids. */
    private boolean isInUse(long topicId, long id) {
        return table.find(topicId, id).isPresent()
                || countsByTopic.keySet().stream()
                        .flatMap(other -> table.find(other, id).stream())
                        .anyMatch(entry -> !isFinished(entry));
    }

    private Optional<ApiError> validate(
            long topicId, SchedulerCommand.Store command, Owner caller, long acceptedMillis) {
        long added = (long) command.getMessagesCount() * (command.hasHalf() ? HALF_WEIGHT : 1);
        Capacity cluster = new Capacity(CAPACITY, limits.pendingMax());
        cluster.add(caller, weight.heldBy(caller) + command.getOwnElsewhere());
        cluster.add(Owner.NONE, weight.used() + command.getLoadElsewhere() - cluster.used());
        ApiError tooMany = new DeliveryError.TooManyScheduledMessages(limits.pendingMax());
        Optional<ApiError> full = cluster.check(caller, added, tooMany).or(() -> checkMemory(command, caller, tooMany));
        if (acceptedMillis == 0) {
            return Optional.of(NO_TIME);
        } else if (isDeleted.test(topicId)) {
            return Optional.of(new RequestError.CoordinatorUnavailable("the topic was deleted during the request"));
        } else if (full.isPresent()) {
            return full;
        }
        for (NewMessage message : command.getMessagesList()) {
            long millis = message.hasDelayMillis() ? message.getDelayMillis() : message.getDeliverAtMillis();
            long millisMax = DELAY_MILLIS_MAX + (message.hasDelayMillis() ? 0 : acceptedMillis);
            if (millis < 0 || millis > millisMax) {
                return Optional.of(new RequestError.InvalidRequest(
                        message.hasDelayMillis() ? "delay_millis" : "deliver_at_millis",
                        millis + " is not between 0 and " + millisMax + " (366 days from now)"));
            } else if (message.hasRestoredId() && isInUse(topicId, message.getRestoredId())) {
                return Optional.of(new RequestError.PolicyViolation("another scheduled message has the number "
                        + message.getRestoredId() + "; wait until it is delivered, or restore into a new cluster"));
            } else if (!payloads.isRetained(message.getPayloadOffset())) {
                // The truncation has overtaken the command. The client's retry writes the payloads again.
                return Optional.of(TOO_LATE);
            }
        }
        return Optional.empty();
    }

    /** The error has the reason of {@code tooMany}, but names the memory that is full. */
    private Optional<ApiError> checkMemory(SchedulerCommand.Store command, Owner caller, ApiError tooMany) {
        long messageBytes =
                SchedulerMemory.MESSAGE_BYTES + StateBytes.of(command.getHalf().getProducerGroup());
        long added = SchedulerMemory.REQUEST_BYTES + messageBytes * command.getMessagesCount();
        return table.bytes.check(caller, added, tooMany);
    }

    private SchedulerReply withEntry(long topicId, long id, Function<IndexEntry, SchedulerReply> action) {
        return table.find(topicId, id).map(action).orElseGet(() -> {
            // A deposed coordinator lacks the newer messages. It cannot commit this record, so it does not respond.
            append(table.counters());
            return found(List.of(), 0);
        });
    }

    private static SchedulerReply found(IndexEntry entry) {
        return found(List.of(entry), 0);
    }

    private static SchedulerReply found(List<IndexEntry> entries, long total) {
        Found.Builder found = Found.newBuilder().addAllEntries(entries).setTotal(total);
        return SchedulerReply.newBuilder().setFound(found).build();
    }

    /** A cancellation races with the delivery. The first in the log wins, and the reply shows the result. */
    private SchedulerReply cancel(IndexEntry entry) {
        boolean inTime = IndexEntries.canBecome(entry, MessageStatus.CANCELLED);
        return found(inTime ? finish(entry, MessageStatus.CANCELLED, table.nextNumber()) : entry);
    }

    private SchedulerReply cancelDelayed(long topicId, SchedulerCommand.CancelDelayed range) {
        long lastId = range.getLastId() == 0 ? table.nextId() - 1 : range.getLastId();
        List<IndexEntry> pending = table.after(topicId, range.getAfterId()).stream()
                .takeWhile(entry -> entry.getId() <= lastId)
                .filter(entry -> entry.getStatus() == MessageStatus.PENDING)
                .limit(CANCELLATIONS_MAX)
                .toList();
        long rank = table.nextNumber();
        pending.forEach(entry -> finish(entry, MessageStatus.CANCELLED, rank));
        append(table.counters()); // A deposed coordinator lacks the newer messages, and must not respond.
        if (pending.size() < CANCELLATIONS_MAX) {
            return DONE;
        }
        var remaining = range.toBuilder()
                .setAfterId(pending.get(pending.size() - 1).getId())
                .setLastId(lastId);
        return SchedulerReply.newBuilder().setRemaining(remaining).build();
    }

    /** A commit that arrives after a rollback or after the last check changes nothing. The reply shows that. */
    private SchedulerReply commit(IndexEntry entry) {
        if (!isHalf(entry)) {
            return rejected(new RequestError.InvalidRequest(
                    "id", "names a delayed message; only a half message can be committed"));
        }
        return found(
                entry.getStatus() == MessageStatus.PREPARED
                        ? replace(entry, queued(entry, MessageStatus.DELIVERING, clock.lowerMillis()))
                        : entry);
    }

    private SchedulerReply list(long topicId, SchedulerCommand.ListMessages command) {
        List<IndexEntry> page = table.after(topicId, command.getAfterId()).stream()
                .filter(entry -> !isFinished(entry))
                .limit(command.getLimit())
                .toList();
        return found(page, countsByTopic.getOrDefault(topicId, 0L));
    }

    private Decision<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> awaitChecks(
            long topicId, SchedulerCommand.AwaitChecks command, Owner caller, long nowMillis) {
        CheckQueue.Producers producers = new CheckQueue.Producers(topicId, command.getProducerGroup());
        if (checks.hasChecks(producers)) {
            return new Decision<>(StateChange.none(), DONE, Optional.empty());
        }
        checks.await(producers, command.getWaitKey(), caller, nowMillis);
        return new Decision<>(
                StateChange.none(), DONE, Optional.of(new Decision.Deferral(command.getWaitKey(), WAIT_MILLIS_MAX)));
    }

    private SchedulerReply takeChecks(SchedulerCommand command) {
        var producers = new CheckQueue.Producers(command.getTopicId(), command.getTakeChecks());
        SchedulerCommand.CheckOptions options = command.getCheckOptions();
        options.getUndecidedMap().forEach((id, check) -> onUndecided(producers, id, check));
        int countMax = options.hasMaxMessages() ? options.getMaxMessages() : CHECKS_PER_POLL_MAX;
        return found(
                checks.longestDue(producers, countMax).stream()
                        .map(this::startCheck)
                        .toList(),
                0);
    }

    /**
     * The interval doubles, so that few checks outlast an outage of the checker's database. A check without a report
     * may never have reached a checker, so it is repeated. The last one gets a new number, which makes it the only one
     * that can cause a dead letter.
     */
    private IndexEntry startCheck(IndexEntry entry) {
        boolean repeats = entry.getAwaitsReport() && entry.getChecks() < CHECKS_MAX;
        int check = entry.getChecks() + (repeats ? 0 : 1);
        long intervalMillis = (long) entry.getCheckIntervalMillis() << (Math.min(check, CHECKS_MAX) - 1);
        long waitMillis = check < CHECKS_MAX ? intervalMillis : Math.max(intervalMillis, LAST_CHECK_MILLIS_MIN);
        return replace(
                entry,
                entry.toBuilder()
                        .setChecks(check)
                        .setAwaitsReport(true)
                        .setDueMillis(clock.lowerMillis() + waitMillis)
                        .build());
    }

    /** Only this report makes a half message a dead letter. A timeout could expire while the checker is running. */
    private void onUndecided(CheckQueue.Producers producers, long id, int check) {
        table.find(producers.topicId(), id)
                .filter(entry -> entry.getStatus() == MessageStatus.PREPARED)
                .filter(entry -> entry.getProducerGroup().equals(producers.group()))
                .filter(entry -> check == entry.getChecks() && (check >= CHECKS_MAX || entry.getAwaitsReport()))
                .ifPresent(entry -> replace(
                        entry,
                        check >= CHECKS_MAX
                                ? queued(entry, MessageStatus.UNDECIDED, clock.lowerMillis())
                                : entry.toBuilder().clearAwaitsReport().build()));
    }

    // Standby clusters.

    @Override
    public boolean isAllowedIn(ClusterRole.Kind readOnlyRole, SchedulerCommand command) {
        return switch (command.getTypeCase()) {
            case DESCRIBE, LIST_MESSAGES, AWAIT_CHECKS, READ_PAGE, FIND_ALL, GET_LOAD -> true;
            default -> false;
        };
    }

    @Override
    public Stream<String> items() {
        return table.pages();
    }

    @Override
    public Stream<String> itemsChangedBy(String key, KeyedRecord<StoredSchedulerRecord> record) {
        MessageIds removed = record.value().getRemoved();
        List<IndexEntry> entries = record.value().getEntries().getEntriesList();
        return Stream.concat(
                removed.getIdsList().stream().map(id -> SchedulerTable.pageOf(removed.getTopicId(), id)),
                entries.stream().map(it -> SchedulerTable.pageOf(it.getTopicId(), it.getId())));
    }

    private SchedulerReply page(long topicId, long firstId) {
        return SchedulerReply.newBuilder().setPage(table.page(topicId, firstId)).build();
    }

    private SchedulerReply findAll(MessageIds messages) {
        return found(Batches.prefix(table.unfinished(messages), Batches.MESSAGES_MAX, any -> true), 0);
    }

    /** The limit is doubled, because a standby adds new messages before it may remove the delivered ones. */
    private SchedulerReply storeCopies(long topicId, SchedulerCommand.Store command) {
        List<NewMessage> messages = command.getMessagesList();
        boolean isFull = weight.used() / 2 >= limits.pendingMax();
        if (isFull
                || isDeleted.test(topicId)
                || !messages.stream().allMatch(it -> payloads.isRetained(it.getPayloadOffset()))) {
            messages.forEach(it -> payloads.discard(it.getPayloadOffset(), it.getSizeBytes()));
            return rejected(
                    isFull
                            ? new RequestError.PolicyViolation("the standby has twice its limit of scheduled messages")
                            : TOO_LATE);
        }
        var ids = messages.stream().map(NewMessage::getRestoredId).toList();
        remove(MessageIds.newBuilder().setTopicId(topicId).addAllIds(ids).build());
        addAll(topicId, command, Request.getDefaultInstance());
        return DONE;
    }

    /** Stores no outcome, because a client would rely on it, and the copier does not know the real one. */
    private SchedulerReply remove(MessageIds messages) {
        for (IndexEntry entry : table.unfinished(messages)) {
            unindex(entry);
            payloads.discard(entry.getPayloadOffset(), entry.getSizeBytes());
        }
        append(StoredSchedulerRecord.newBuilder().setRemoved(messages));
        return DONE;
    }

    /** Each epoch has its own blocks of ids, because an earlier primary may have issued ids that were never copied. */
    private void onRole(ClusterRole current) {
        role = current;
        long block = Math.max(role.epoch(), table.nextId() / IDS_PER_EPOCH);
        long startId = (block + Math.floorMod(role.epoch() - block, EPOCHS_PER_CYCLE)) * IDS_PER_EPOCH;
        if (role.acceptsWrites() && role.epoch() > 0 && startId >= table.nextId()) {
            useIdsUpTo(startId);
        }
    }

    // Results of effects.

    @Override
    public StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> effectEnded(
            Effect.Result result, long nowMillis) {
        switch (result) {
            case SchedulerEffect.Written written -> onWritten(written);
            case SchedulerEffect.WriteFailed failed ->
                deliveries.endAttempt(failed.number(), clock.lowerMillis() + RETRY_MILLIS);
            case SchedulerEffect.Copied copied -> onCopied(copied);
            default -> throw new IllegalStateException("unexpected result: " + result);
        }
        return expire(nowMillis);
    }

    private void onWritten(SchedulerEffect.Written result) {
        long rank = table.nextNumber();
        for (IndexEntry entry : deliveries.endAttempt(result.number(), 0)) {
            boolean deadLetter = needsDeadLetter(entry);
            if (!result.missing().isEmpty()) {
                // If a copy has moved the payload during the attempt, the offsets differ, and the write is repeated.
                if (result.missing().contains(entry.getPayloadOffset())) {
                    lose(entry);
                }
            } else if (!result.rejected().contains(entry.getId())) {
                finish(entry, deadLetter ? MessageStatus.DEAD_LETTER : MessageStatus.DELIVERED, rank);
            } else if (deadLetter) {
                replace(entry, queued(entry, entry.getStatus(), clock.lowerMillis() + DEAD_LETTER_RETRY_MILLIS));
            } else {
                replace(entry, queued(entry, MessageStatus.REJECTED, entry.getDueMillis()));
            }
        }
    }

    /**
     * Moves entries to their copies. A copy is garbage if its message has finished meanwhile, or if the truncation has
     * passed it before this result arrived.
     */
    private void onCopied(SchedulerEffect.Copied result) {
        copying = false;
        for (IndexEntry copied : result.entries()) {
            Long offset = result.offsets().get(copied.getId());
            Optional<IndexEntry> movable =
                    table.find(copied.getTopicId(), copied.getId()).filter(entry -> !isFinished(entry));
            if (offset == null) {
                movable.ifPresent(this::lose);
            } else if (movable.isPresent() && payloads.isRetained(offset)) {
                payloads.discard(copied.getPayloadOffset(), copied.getSizeBytes());
                replace(
                        movable.get(),
                        movable.get().toBuilder().setPayloadOffset(offset).build());
            } else {
                payloads.discard(offset, copied.getSizeBytes());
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
    public StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> skip(
            Effect effect, int index, long nowMillis) {
        finish(unfinished((SchedulerEffect.Write) effect, index).orElseThrow(), MessageStatus.LOST, table.nextNumber());
        return expire(nowMillis);
    }

    private Optional<IndexEntry> unfinished(SchedulerEffect.Write write, int index) {
        IndexEntry entry = write.entries().get(index);
        return table.find(entry.getTopicId(), entry.getId()).filter(it -> !isFinished(it));
    }

    // Metadata and time.

    @Override
    public StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> metadataChanged(
            ClusterMetadata metadata, long nowMillis) {
        onRole(metadata.role());
        isDeleted = metadata.deletedTopicIds();
        countsByTopic.keySet().stream().filter(isDeleted::test).toList().forEach(this::deleteTopic);
        return expire(nowMillis);
    }

    private void deleteTopic(long topicId) {
        effects.add(new SchedulerEffect.ReportDeleted(topicId, countsByTopic.getOrDefault(topicId, 0L)));
        for (IndexEntry entry : table.after(topicId, 0)) {
            if (!isFinished(entry)) {
                unindex(entry);
                payloads.discard(entry.getPayloadOffset(), entry.getSizeBytes());
            }
        }
        countsByTopic.remove(topicId);
        append(StoredSchedulerRecord.newBuilder().setDeletedTopicId(topicId));
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        return OptionalLong.of(deadlineMillis);
    }

    /** Starts the work that is due, and returns the output of the current decision. */
    @Override
    public StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> expire(long nowMillis) {
        long clusterMillis = clock.lowerMillis();
        List<String> woken = List.of();
        if (role.acceptsWrites()) {
            woken = openChecks(clusterMillis);
            startWrites(clusterMillis);
        }
        checks.expireWaiters(nowMillis);
        cleanPayloads(nowMillis);
        long nextMillis = Math.min(deliveries.nextMillis(), checks.nextMillis());
        deadlineMillis = nextMillis == Long.MAX_VALUE || !role.acceptsWrites()
                ? cleanAtMillis
                : nowMillis + Math.max(0, Math.min(SLEEP_MILLIS_MAX, nextMillis - clusterMillis));
        pending = payloads.liveCount();
        return takeOutput(woken);
    }

    private List<String> openChecks(long clusterMillis) {
        if (checks.nextMillis() > clusterMillis) {
            return List.of();
        }
        checks.openDue(clusterMillis, CHANGES_MAX);
        return checks.wake();
    }

    /**
     * Numbers new writes, and repeats unfinished ones with their numbers, including those of an earlier coordinator.
     */
    private void startWrites(long clusterMillis) {
        while (deliveries.nextMillis() <= clusterMillis && changed.size() < CHANGES_MAX) {
            long number = table.nextNumber();
            List<IndexEntry> batch = new ArrayList<>();
            for (IndexEntry entry : deliveries.nextBatch(clusterMillis)) {
                MessageStatus status = needsDeadLetter(entry) ? entry.getStatus() : MessageStatus.DELIVERING;
                batch.add(isInWrite(entry) ? entry : replace(entry, numbered(entry, status, number)));
            }
            SchedulerEffect.Write write = new SchedulerEffect.Write(batch.get(0).getNumber(), batch);
            deliveries.startAttempt(write);
            effects.add(write);
        }
    }

    /**
     * The new start offset is committed before the truncation starts. Otherwise the next coordinator could accept a
     * late command whose payloads are already deleted.
     */
    private void cleanPayloads(long nowMillis) {
        if (nowMillis >= cleanAtMillis) {
            cleanAtMillis = nowMillis + limits.cleanIntervalMillis();
            payloads.clean(limits.garbageBytesMin());
        }
        PayloadRange range = payloads.range();
        if (!range.equals(table.payloads())) {
            append(StoredSchedulerRecord.newBuilder().setPayloadRange(range));
        }
        if (range.getStartOffset() > truncatedOffset) {
            truncatedOffset = range.getStartOffset();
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
        payloads.discard(entry.getPayloadOffset(), entry.getSizeBytes());
        return replace(entry, numbered(entry, outcome, rank));
    }

    /**
     * Changes a message. The checks concern only this change, because a skipped malformed record can break any relation
     * between entries.
     */
    private IndexEntry replace(IndexEntry before, IndexEntry after) {
        boolean keepsNumber = !isInWrite(before) || !isInWrite(after) || before.getNumber() == after.getNumber();
        InvariantViolation.check(keepsNumber, SchedulerTable.KEY, "a retry keeps its write number");
        InvariantViolation.check(
                IndexEntries.canBecome(before, after.getStatus()), SchedulerTable.KEY, "a change of status is legal");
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
        if (isFinished(entry)) {
            return;
        } else if (entry.getStatus() == MessageStatus.PREPARED) {
            checks.add(entry);
        } else {
            deliveries.add(entry);
        }
        payloads.add(entry);
        table.charge(entry, 1);
        weight.add(Owner.ofAccount(entry.getAccount()), isHalf(entry) ? HALF_WEIGHT : 1);
        countsByTopic.merge(entry.getTopicId(), 1L, Long::sum);
    }

    private void unindex(IndexEntry entry) {
        if (entry.getStatus() == MessageStatus.PREPARED) {
            checks.remove(entry);
        } else {
            deliveries.remove(entry);
        }
        payloads.remove(entry);
        table.charge(entry, -1);
        weight.add(Owner.ofAccount(entry.getAccount()), isHalf(entry) ? -HALF_WEIGHT : -1);
        countsByTopic.merge(entry.getTopicId(), -1L, Long::sum);
        countsByTopic.remove(entry.getTopicId(), 0L);
    }

    private void append(StoredSchedulerRecord.Builder record) {
        table.apply(record.build());
        records.add(SchedulerTable.keyed(record));
    }

    private StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> takeOutput(List<String> woken) {
        if (!changed.isEmpty()) {
            records.add(SchedulerTable.keyed(SchedulerTable.recordOf(changed)));
        }
        List<IndexEntry> finished =
                changed.stream().filter(IndexEntries::isFinished).toList();
        if (!finished.isEmpty()) {
            effects.add(new SchedulerEffect.ReportFinished(finished));
        }
        StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> output = new StateChange<>(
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
    public List<Capacity> capacities() {
        return List.of(table.bytes);
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return table.keyAfter(key);
    }

    @Override
    public List<KeyedRecord<StoredSchedulerRecord>> snapshot(String key) {
        return table.snapshot(key);
    }
}
