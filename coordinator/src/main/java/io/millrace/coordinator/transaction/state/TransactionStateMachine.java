package io.millrace.coordinator.transaction.state;

import static io.millrace.coordinator.transaction.state.Rejections.invalid;
import static io.millrace.coordinator.transaction.state.Rejections.rejectEnded;
import static io.millrace.coordinator.transaction.state.Rejections.rejectStaleWrite;
import static io.millrace.coordinator.transaction.state.Rejections.rejected;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.transaction.state.TransactionMetadata.Transaction;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.TransactionMarker;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The two-phase commit for the transactional ids of one partition (KIP-98, KIP-360, KIP-890).
 *
 * <pre>
 *  EMPTY or COMPLETE ── add ──▶ ONGOING ── end, init, timeout ──▶ PREPARE ── all markers committed ──▶ COMPLETE
 * </pre>
 *
 * <p>A transaction gets its number when it opens, and the next one opens only after it is complete. A participant that
 * rejects the numbers up to its last marker therefore holds no write that a marker will not end.
 *
 * <p>A deposed coordinator must not report an outcome or fence a producer from its stale state. Such a reply always
 * follows a record, if necessary a {@link TransactionRecord.Barrier}. So does the reply to an add that shares
 * its epoch with earlier transactions. After that, a stale number is harmless, because its markers are committed.
 *
 * <p>Not thread-safe, except for {@link #load}.
 */
public final class TransactionStateMachine
        implements CoordinatorStateMachine<TransactionCommand, TransactionRecord, TransactionReply> {
    static final int PAGE_SIZE = 200;
    private static final int EXPIRED_AT_ONCE_MAX = 1_000;

    /**
     * The limits of one coordinator.
     *
     * @param partitionsMax per transaction
     * @param groupsMax per transaction
     * @param idExpirationMillis how long an unused id is kept; loading starts this time again
     */
    public record Limits(int idsMax, int partitionsMax, int groupsMax, long idExpirationMillis) {
        public static Limits withIdExpiration(long idExpirationMillis) {
            return new Limits(50_000, 10_000, 100, idExpirationMillis);
        }
    }

    /**
     * The transactions in progress.
     *
     * @param oldestStartMillis a time on the monotonic clock; meaningless if there are none
     */
    public record Load(int inProgress, long oldestStartMillis) {}

    /** The participants that have not committed their marker. A new coordinator starts with all of them. */
    private record Unmarked(NavigableSet<PartitionKey> partitions, NavigableSet<String> groups) {}

    private final TransactionTable table;
    private final TransactionCapacities capacities;
    private final Limits limits;
    private final int brokerId;
    /** The wall clock minus the monotonic clock at loading. Later jumps of the wall clock have no effect. */
    private final long wallOffsetMillis;

    private final TimeIndex deadlines = new TimeIndex();
    private final TimeIndex starts = new TimeIndex();
    private final Map<String, Unmarked> unmarked = new HashMap<>();
    private final DelayedRequests delayed = new DelayedRequests();
    private boolean resumed;
    private volatile Load load = new Load(0, 0);

    // The event that is being handled, and its output.
    private long nowMillis;
    private Owner caller = Owner.NONE;
    private final List<TransactionRecord> records = new ArrayList<>();
    private final List<StateChange.Completion<TransactionReply>> completions = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    private Optional<Decision.Deferral> deferral = Optional.empty();

    /**
     * Takes over a replayed table. The first call of {@link #metadataChanged} resumes its transactions.
     *
     * @param wallMillis the wall clock at {@code nowMillis}, which carries timeouts across a change of coordinator
     */
    public TransactionStateMachine(
            TransactionTable table, Limits limits, int brokerId, long nowMillis, long wallMillis) {
        this.table = table;
        this.capacities = new TransactionCapacities(table, limits.idsMax());
        this.limits = limits;
        this.brokerId = brokerId;
        this.nowMillis = nowMillis;
        this.wallOffsetMillis = wallMillis - nowMillis;
    }

    /** Returns the transactions in progress after the latest event. Thread-safe. */
    public Load load() {
        return load;
    }

    @Override
    public List<Capacity> capacities() {
        return List.of(capacities.ids, capacities.participants);
    }

    @Override
    public Decision<TransactionRecord, TransactionReply> handle(TransactionCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<TransactionRecord, TransactionReply> handle(
            TransactionCommand command, Owner caller, long nowMillis) {
        this.caller = caller;
        this.nowMillis = nowMillis;
        deferral = Optional.empty();
        TransactionReply reply = dispatch(command);
        return new Decision<>(takeChange(), reply, deferral);
    }

    private TransactionReply dispatch(TransactionCommand command) {
        if (command instanceof TransactionCommand.Add add) {
            TransactionReply reply = withState(add.id(), state -> add(add, state));
            return add.sharesEpoch() && deferral.isEmpty()
                    ? confirmed(add.id(), reply)
                    : confirmedIfRejected(add.id(), reply);
        } else if (command instanceof TransactionCommand.MarkerWritten written) {
            onMarkerWritten(written);
            return new TransactionReply.Acknowledged();
        } else if (command instanceof TransactionCommand.End end) {
            return confirmed(end.id(), withState(end.id(), state -> end(end, state)));
        } else if (command instanceof TransactionCommand.Verify verify) {
            return confirmedIfRejected(verify.id(), withState(verify.id(), state -> verify(verify, state)));
        } else if (command instanceof TransactionCommand.Init init) {
            boolean isNew = table.get(init.id()) == null;
            return confirmed(init.id(), isNew ? create(init) : withState(init.id(), state -> init(init, state)));
        } else if (command instanceof TransactionCommand.ForceAbort abort) {
            return confirmed(abort.id(), forceAbort(abort));
        } else if (command instanceof TransactionCommand.CheckParticipations check) {
            var reply = new TransactionReply.Checked(Participation.statusesOf(check.participations(), table));
            return confirmed("orphan-check", reply); // a barrier needs a key, but changes no id
        } else if (command instanceof TransactionCommand.Describe describe) {
            return describe(describe.id());
        } else if (command instanceof TransactionCommand.ListIds list) {
            List<TransactionSummary> page = table.all().tailMap(list.after(), false).entrySet().stream()
                    .limit(PAGE_SIZE)
                    .map(entry -> summary(entry.getKey(), entry.getValue(), Participants.NONE))
                    .toList();
            return new TransactionReply.Listed(page, page.size() == PAGE_SIZE);
        }
        throw new IllegalStateException("unexpected command: " + command);
    }

    private TransactionReply withState(String id, Function<TransactionMetadata, TransactionReply> handler) {
        TransactionMetadata state = table.get(id);
        if (state == null) {
            return rejected(new ApiError.UnknownTransactionalId(id));
        } else if (state.damaged()) {
            return rejected(new ApiError.CoordinatorUnavailable(
                    "the stored state of the transactional id is damaged; reset it with `millrace transaction abort`"));
        }
        return handler.apply(state);
    }

    private TransactionReply confirmed(String id, TransactionReply reply) {
        if (records.isEmpty() && !id.isEmpty() && !(reply instanceof TransactionReply.ProducerIdNeeded)) {
            records.add(new TransactionRecord.Barrier(id));
        }
        return reply;
    }

    private TransactionReply confirmedIfRejected(String id, TransactionReply reply) {
        return reply instanceof TransactionReply.Rejected && deferral.isEmpty() ? confirmed(id, reply) : reply;
    }

    // Producers.

    private TransactionReply create(TransactionCommand.Init init) {
        var limit = new ApiError.TransactionLimitReached("transactional ids per coordinator", limits.idsMax());
        Optional<ApiError> full = capacities.ids.check(caller, 1, limit);
        Optional<String> evicted = full.flatMap(error -> capacities.evictable(caller, wallMillis()));
        if (init.id().isEmpty()) {
            return rejected(new ApiError.InvalidRequest("transactional_id", "must not be empty"));
        } else if (full.isPresent() && evicted.isEmpty()) {
            // Clients retry the first error, and an idle id can be evicted within a minute.
            return rejected(
                    capacities.hasIdle(caller)
                            ? new ApiError.CoordinatorUnavailable(
                                    "it has too many transactional ids, and all were used in the last minute")
                            : full.get());
        } else if (init.spareProducerId() == TransactionCommand.NO_SPARE) {
            return new TransactionReply.ProducerIdNeeded();
        }
        evicted.ifPresent(this::forget);
        ProducerIdentity producer = new ProducerIdentity(init.spareProducerId(), (short) 0);
        store(
                init.id(),
                TransactionMetadata.initial(producer, init.timeoutMillis())
                        .withProducer(producer, init.previous(), init.timeoutMillis()));
        return new TransactionReply.Initialized(producer);
    }

    private TransactionReply init(TransactionCommand.Init init, TransactionMetadata state) {
        String id = init.id();
        Optional<ProducerIdentity> previous = init.previous();
        boolean isOpen = state.status() == TransactionStatus.ONGOING;
        // The caller has missed an epoch bump. It gets that epoch, unless a transaction has used it.
        boolean isRepeated = previous.isPresent()
                && previous.equals(state.predecessor())
                && !isOpen
                && state.outcomeOf(state.producer()).isEmpty();
        if (previous.isPresent() && !isRepeated && !state.isCurrent(previous.get())) {
            return rejected(new ApiError.TransactionFenced(id));
        }
        ProducerIdentity next =
                (isRepeated ? state.producer() : state.producer().bumped()).usableWith(init.spareProducerId());
        if (next == null) {
            return new TransactionReply.ProducerIdNeeded();
        }
        TransactionMetadata after = state;
        if (isOpen) {
            after = decide(
                    state,
                    previous.isPresent() ? TransactionOutcome.ABORTED_BY_CLIENT : TransactionOutcome.ABORTED_BY_FENCING,
                    true);
        } else if (!state.status().isCompleting()) {
            after = state.with(state.transaction().finished(TransactionStatus.EMPTY));
        }
        store(id, after.withProducer(next, previous, init.timeoutMillis()));
        TransactionReply reply = new TransactionReply.Initialized(next);
        return unmarked.containsKey(id) ? retryLater(id, () -> reply) : reply;
    }

    // Open transactions.

    private TransactionReply add(TransactionCommand.Add add, TransactionMetadata state) {
        String id = add.id();
        Transaction transaction = state.transaction();
        boolean isOpen = state.status() == TransactionStatus.ONGOING;
        if (!state.isCurrent(add.producer())) {
            return rejectStaleWrite(id, add.producer(), state);
        } else if (state.status().isCompleting()) {
            return retryLater(id, () -> withState(id, later -> add(add, later)));
        } else if (isOpen && transaction.participants().containsAll(add.participants())) {
            return new TransactionReply.Added(transaction.number());
        }
        Participants all = transaction.participants().plus(add.participants());
        Optional<ApiError> full = capacities.checkGrowth(id, transaction.participants(), all);
        if (all.partitions().size() > limits.partitionsMax()) {
            return rejected(
                    new ApiError.TransactionLimitReached("partitions in a transaction", limits.partitionsMax()));
        } else if (all.groups().size() > limits.groupsMax()) {
            return rejected(new ApiError.TransactionLimitReached("groups in a transaction", limits.groupsMax()));
        } else if (full.isPresent()) {
            return rejected(full.get());
        } else if (isOpen) {
            write(new TransactionRecord.ParticipantsAdded(id, add.participants()));
            return new TransactionReply.Added(transaction.number());
        }
        long number = transaction.number() + 1;
        store(id, state.with(new Transaction(TransactionStatus.ONGOING, number, add.producer(), wallMillis(), all)));
        return new TransactionReply.Added(number);
    }

    private static TransactionReply verify(TransactionCommand.Verify verify, TransactionMetadata state) {
        if (!state.isCurrent(verify.producer())) {
            return rejectStaleWrite(verify.id(), verify.producer(), state);
        } else if (state.status() != TransactionStatus.ONGOING) {
            return invalid(verify.id(), "no transaction is open");
        } else if (!state.transaction().participants().containsAll(verify.participants())) {
            return invalid(verify.id(), "the partition or group has not been added to the transaction");
        }
        return new TransactionReply.Added(state.transaction().number());
    }

    // Ending transactions.

    private TransactionReply end(TransactionCommand.End end, TransactionMetadata state) {
        String id = end.id();
        boolean isCurrent = state.isCurrent(end.producer());
        boolean isNew = isCurrent && (state.status() == TransactionStatus.ONGOING || end.bumpEpoch());
        if (!isNew) {
            TransactionOutcome outcome = state.outcomeOf(end.producer()).orElse(null);
            if (outcome == null) {
                return isCurrent ? invalid(id, "no transaction is open") : rejected(new ApiError.TransactionFenced(id));
            } else if (end.commit() && !end.bumpEpoch() && !isCurrent && outcome != TransactionOutcome.COMMITTED) {
                // The epoch was shared. This may be a repeated commit, and a late add opened the aborted transaction.
                return rejected(new ApiError.TransactionFenced(id));
            } else if (outcome == TransactionOutcome.ABORTED_BY_FENCING
                    || end.commit() != (outcome == TransactionOutcome.COMMITTED)) {
                return rejectEnded(id, outcome);
            }
        }
        Optional<ProducerIdentity> next = Optional.empty();
        if (state.isOwnedBy(end.producer())) {
            ProducerIdentity identity = (isNew && end.bumpEpoch()
                            ? state.producer().bumped()
                            : state.producer())
                    .usableWith(end.spareProducerId());
            if (identity == null) {
                return new TransactionReply.ProducerIdNeeded();
            } else if (isNew || !identity.equals(state.producer())) {
                TransactionOutcome outcome =
                        end.commit() ? TransactionOutcome.COMMITTED : TransactionOutcome.ABORTED_BY_CLIENT;
                TransactionMetadata after = isNew ? decide(state, outcome, end.bumpEpoch()) : state;
                store(id, after.withProducer(identity, after.predecessor(), after.timeoutMillis()));
            }
            next = Optional.of(identity);
        }
        TransactionReply reply = new TransactionReply.Ended(next);
        if (end.awaitMarkers() && unmarked.containsKey(id)) {
            deferral = delayed.add(id, false, nowMillis, () -> reply);
        }
        return reply;
    }

    private TransactionReply forceAbort(TransactionCommand.ForceAbort abort) {
        String id = abort.id();
        TransactionMetadata state = table.get(id);
        if (state == null) {
            return rejected(new ApiError.UnknownTransactionalId(id));
        } else if (state.damaged()) {
            if (!state.producer().canMoveTo(abort.spareProducerId())) {
                return new TransactionReply.ProducerIdNeeded();
            }
            store(id, state.reset(abort.spareProducerId()));
        } else if (state.status() == TransactionStatus.ONGOING) {
            store(id, decide(state, TransactionOutcome.ABORTED_BY_OPERATOR, true));
        } else {
            return invalid(id, "no transaction is open");
        }
        TransactionReply reply = describe(id);
        if (unmarked.containsKey(id)) {
            deferral = delayed.add(id, false, nowMillis, () -> describe(id));
        }
        return reply;
    }

    /** Returns the state with an outcome. The caller must store it. */
    private TransactionMetadata decide(TransactionMetadata state, TransactionOutcome outcome, boolean bumpEpoch) {
        effects.add(new TransactionEffect.CountOutcome(outcome));
        return state.ended(outcome, bumpEpoch);
    }

    private void sendMarkers(String id, Transaction transaction) {
        Participants participants = transaction.participants();
        TransactionMarker marker = new TransactionMarker(
                transaction.producer().producerId(),
                transaction.producer().epoch(),
                transaction.number(),
                transaction.status() == TransactionStatus.PREPARE_COMMIT);
        String tenant = table.lastUse(id).owner().principal();
        participants
                .partitions()
                .forEach(key -> effects.add(new TransactionEffect.PartitionMarker(id, key, marker, tenant)));
        participants
                .groups()
                .forEach(group -> effects.add(new TransactionEffect.GroupMarker(id, group, marker, tenant)));
        unmarked.put(id, new Unmarked(new TreeSet<>(participants.partitions()), new TreeSet<>(participants.groups())));
    }

    private void onMarkerWritten(TransactionCommand.MarkerWritten written) {
        TransactionMetadata state = table.get(written.id());
        Unmarked rest = unmarked.get(written.id());
        if (state != null
                && rest != null
                && state.transaction().number() == written.transactionNumber()
                && state.transaction().producer().producerId() == written.producerId()) {
            written.participants().partitions().forEach(rest.partitions()::remove);
            written.participants().groups().forEach(rest.groups()::remove);
            completeIfMarked(written.id(), state);
        }
    }

    private void completeIfMarked(String id, TransactionMetadata state) {
        Unmarked rest = unmarked.get(id);
        if (rest != null && rest.partitions().isEmpty() && rest.groups().isEmpty()) {
            unmarked.remove(id);
            store(id, state.completed());
            for (DelayedRequests.Waiter waiter : delayed.take(id, nowMillis)) {
                completions.add(new StateChange.Completion<>(
                        waiter.key(), waiter.resume().get()));
            }
        }
    }

    /** Defers a request until the markers are committed, and returns its reply in case that takes too long. */
    private TransactionReply retryLater(String id, Supplier<TransactionReply> resume) {
        deferral = delayed.add(id, true, nowMillis, resume);
        return rejected(new ApiError.ConcurrentTransactions(id));
    }

    // Inspection.

    private TransactionReply describe(String id) {
        TransactionMetadata state = table.get(id);
        if (state == null) {
            return rejected(new ApiError.UnknownTransactionalId(id));
        }
        Unmarked rest = unmarked.get(id);
        return new TransactionReply.Described(summary(
                id,
                state,
                rest == null
                        ? state.transaction().participants()
                        : new Participants(rest.partitions(), rest.groups())));
    }

    private TransactionSummary summary(String id, TransactionMetadata state, Participants participants) {
        long openMillis = state.status().isInProgress()
                ? wallMillis() - state.transaction().startedAtMillis()
                : 0;
        return new TransactionSummary(
                id,
                state.status(),
                state.producer().producerId(),
                state.producer().epoch(),
                state.timeoutMillis(),
                Math.max(0, openMillis),
                participants,
                brokerId);
    }

    // Loading, deadlines and checkpoints.

    @Override
    public StateChange<TransactionRecord, TransactionReply> metadataChanged(ClusterMetadata metadata, long nowMillis) {
        this.nowMillis = nowMillis;
        if (!resumed) {
            resumed = true;
            new TreeMap<>(table.all()).forEach((id, state) -> {
                if (state.status() == TransactionStatus.ONGOING
                        && state.transaction().startedAtMillis() > wallMillis()) {
                    // The earlier coordinator's clock was ahead. Each later one would start the timeout again.
                    store(id, state.with(state.transaction().startedAt(wallMillis())));
                } else {
                    track(id, state);
                }
            });
        }
        return takeChange();
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        return deadlines.earliest().map(next -> OptionalLong.of(next.millis())).orElse(OptionalLong.empty());
    }

    @Override
    public StateChange<TransactionRecord, TransactionReply> expire(long nowMillis) {
        this.nowMillis = nowMillis;
        for (int i = 0; i < EXPIRED_AT_ONCE_MAX && nextDeadlineMillis().orElse(Long.MAX_VALUE) <= nowMillis; i++) {
            String id = deadlines.earliest().orElseThrow().id();
            TransactionMetadata state = Objects.requireNonNull(table.get(id));
            if (state.status() == TransactionStatus.ONGOING) {
                store(id, decide(state, TransactionOutcome.ABORTED_BY_TIMEOUT, true));
            } else {
                forget(id);
            }
        }
        return takeChange();
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return Optional.ofNullable(table.all().higherKey(key));
    }

    @Override
    public List<TransactionRecord> snapshot(String id) {
        TransactionMetadata state = table.get(id);
        return state == null ? List.of() : List.of(new TransactionRecord.Snapshot(id, state, table.lastUse(id)));
    }

    /** Deletes an idle id. Its producer cannot open a transaction, because the id gets a new producer id next time. */
    private void forget(String id) {
        write(new TransactionRecord.Tombstone(id));
        deadlines.remove(id);
    }

    private void store(String id, TransactionMetadata state) {
        Owner owner = table.get(id) == null ? caller : table.lastUse(id).owner();
        write(new TransactionRecord.Snapshot(id, state, new TransactionRecord.LastUse(owner, wallMillis())));
        track(id, state);
    }

    private void write(TransactionRecord record) {
        capacities.apply(record);
        records.add(record);
    }

    /** Schedules the timeout, sends the markers or schedules the expiration. Does none of these for a damaged id. */
    private void track(String id, TransactionMetadata state) {
        long startMillis = state.transaction().startedAtMillis() - wallOffsetMillis;
        if (state.status().isInProgress()) {
            starts.put(id, startMillis);
        } else {
            starts.remove(id);
        }
        if (state.damaged()) {
            return;
        } else if (state.status() == TransactionStatus.ONGOING) {
            deadlines.put(id, startMillis + state.timeoutMillis());
        } else if (!state.status().isCompleting()) {
            deadlines.put(id, nowMillis + limits.idExpirationMillis());
        } else if (!unmarked.containsKey(id)) {
            deadlines.remove(id);
            sendMarkers(id, state.transaction());
            completeIfMarked(id, state);
        }
    }

    private StateChange<TransactionRecord, TransactionReply> takeChange() {
        load = new Load(
                starts.size(), starts.earliest().map(TimeIndex.Entry::millis).orElse(0L));
        StateChange<TransactionRecord, TransactionReply> change = new StateChange<>(records, completions, effects);
        records.clear();
        completions.clear();
        effects.clear();
        return change;
    }

    private long wallMillis() {
        return nowMillis + wallOffsetMillis;
    }
}
