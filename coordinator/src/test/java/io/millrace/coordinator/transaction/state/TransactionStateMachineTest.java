package io.millrace.coordinator.transaction.state;

import static io.millrace.coordinator.transaction.state.ProducerIdentity.EPOCH_MAX;
import static io.millrace.coordinator.transaction.state.TransactionCommand.NO_SPARE;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.transaction.state.TransactionEffect.GroupMarker;
import io.millrace.coordinator.transaction.state.TransactionEffect.PartitionMarker;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiError.TransactionAborted.Cause;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.TransactionMarker;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the state machine, and then replays the log of each test with interrupted checkpoints. */
class TransactionStateMachineTest {
    private static final String ID = "t";
    private static final int TIMEOUT = 10_000;
    private static final long EXPIRATION = 100_000;
    private static final long PRODUCER = 7;
    private static final long SPARE = 8;
    private static final PartitionKey KEY = new PartitionKey(5, 0);
    private static final Participants A = Participants.ofPartition(KEY);
    private static final Participants B = Participants.ofPartition(new PartitionKey(5, 1));
    private static final Participants G = Participants.ofGroup("g");
    private static final TransactionReply FENCED = rejected(new ApiError.TransactionFenced(ID));
    private static final TransactionReply CONCURRENT = rejected(new ApiError.ConcurrentTransactions(ID));
    private static final TransactionReply NEEDS_ID = new TransactionReply.ProducerIdNeeded();

    private final List<TransactionRecord> log = new ArrayList<>();
    private final List<TransactionEffect> markers = new ArrayList<>();
    private final List<TransactionOutcome> counted = new ArrayList<>();
    private final Map<Object, TransactionReply> completed = new HashMap<>();
    private TransactionTable table = new TransactionTable();
    private TransactionStateMachine machine = newMachine(0);
    private Optional<Decision.Deferral> deferral = Optional.empty();
    private long now;

    private TransactionStateMachine newMachine(long wallMillis) {
        return new TransactionStateMachine(
                table, new TransactionStateMachine.Limits(300, 2, 1, EXPIRATION), 3, now, wallMillis);
    }

    /** Starts a new coordinator, whose monotonic clock is unrelated to the previous one. */
    private void failOver(long wallMillis) {
        markers.clear();
        now -= 123_456;
        table = replay(log);
        machine = newMachine(wallMillis);
        apply(machine.metadataChanged(ClusterMetadata.EMPTY, now));
    }

    private static TransactionTable replay(List<TransactionRecord> records) {
        TransactionTable replayed = new TransactionTable();
        records.forEach(replayed::apply);
        return replayed;
    }

    private void apply(StateChange<TransactionRecord, TransactionReply> change) {
        log.addAll(change.records());
        change.completions().forEach(it -> completed.put(it.waitKey(), it.reply()));
        for (Effect effect : change.effects()) {
            if (effect instanceof TransactionEffect.CountOutcome count) {
                counted.add(count.outcome());
            } else {
                markers.add((TransactionEffect) effect);
            }
        }
    }

    private TransactionReply send(TransactionCommand command) {
        Decision<TransactionRecord, TransactionReply> decision = machine.handle(command, now);
        apply(decision.change());
        deferral = decision.deferral();
        return decision.reply();
    }

    private Object waitKey() {
        return deferral.orElseThrow().waitKey();
    }

    private void advance(long millis) {
        now += millis;
        if (machine.nextDeadlineMillis().orElse(Long.MAX_VALUE) <= now) {
            apply(machine.expire(now));
        }
    }

    private void writeMarkers() {
        while (!markers.isEmpty()) {
            send(markers.remove(0).result().orElseThrow());
        }
    }

    private static ProducerIdentity epoch(int epoch) {
        return new ProducerIdentity(PRODUCER, (short) epoch);
    }

    private TransactionReply init() {
        return send(new TransactionCommand.Init(ID, TIMEOUT, Optional.empty(), PRODUCER));
    }

    private TransactionReply initFrom(int epoch) {
        return send(new TransactionCommand.Init(ID, TIMEOUT, Optional.of(epoch(epoch)), NO_SPARE));
    }

    private TransactionReply add(int epoch, Participants participants) {
        return send(new TransactionCommand.Add(ID, epoch(epoch), participants));
    }

    private TransactionReply verify(int epoch, Participants participants) {
        return send(new TransactionCommand.Verify(ID, epoch(epoch), participants));
    }

    private TransactionReply end(int epoch, boolean commit) {
        return send(new TransactionCommand.End(ID, epoch(epoch), commit, true, false, NO_SPARE));
    }

    private TransactionReply endV1(int epoch, boolean commit) {
        return send(new TransactionCommand.End(ID, epoch(epoch), commit, false, false, NO_SPARE));
    }

    private TransactionSummary describe() {
        return ((TransactionReply.Described) send(new TransactionCommand.Describe(ID))).transaction();
    }

    private void open() {
        assertThat(init()).isEqualTo(initialized(0));
        assertThat(add(0, A)).isEqualTo(added(1));
    }

    private static TransactionReply initialized(int epoch) {
        return new TransactionReply.Initialized(epoch(epoch));
    }

    private static TransactionReply added(long number) {
        return new TransactionReply.Added(number);
    }

    private static TransactionReply next(int epoch) {
        return new TransactionReply.Ended(Optional.of(epoch(epoch)));
    }

    private static TransactionReply rejected(ApiError error) {
        return new TransactionReply.Rejected(error);
    }

    private static TransactionReply aborted(Cause cause) {
        return rejected(new ApiError.TransactionAborted(ID, cause));
    }

    private static TransactionEffect marker(int epoch, long number, boolean commit) {
        return new PartitionMarker(ID, KEY, new TransactionMarker(PRODUCER, (short) epoch, number, commit), "");
    }

    private static void assertRejected(TransactionReply reply, Class<? extends ApiError> type) {
        assertThat(reply).isInstanceOfSatisfying(TransactionReply.Rejected.class, it -> assertThat(it.error())
                .isInstanceOf(type));
    }

    /** A checkpoint starts at each position, and writes its snapshots at each later one. */
    @AfterEach
    void logRecreatesTheStateWithAnyCheckpoint() {
        assertThat(replay(log).all()).isEqualTo(table.all());
        for (int at = 0; at <= Math.min(log.size(), 30); at++) {
            TransactionStateMachine then = new TransactionStateMachine(
                    replay(log.subList(0, at)), TransactionStateMachine.Limits.withIdExpiration(1), 3, 0, 0);
            List<TransactionRecord> checkpointed = new ArrayList<>(log);
            int position = at;
            for (var key = then.keyAfter(""); key.isPresent(); key = then.keyAfter(key.get())) {
                for (TransactionRecord record : then.snapshot(key.get())) {
                    checkpointed.add(position++, record);
                    assertThat(replay(checkpointed).all())
                            .as("interrupted at %d", position)
                            .isEqualTo(table.all());
                }
            }
            for (int start = 0; start <= at; start++) {
                assertThat(replay(checkpointed.subList(start, checkpointed.size()))
                                .all())
                        .as("written at %d and truncated at %d", at, start)
                        .isEqualTo(table.all());
            }
        }
    }

    /** Found by the simulator: the timeout of a transaction that a late add had opened hid the earlier commit. */
    @Test
    void markersRunAsTheOwnerOfTheIdAlsoAfterAFailover() {
        var init = new TransactionCommand.Init(ID, TIMEOUT, Optional.empty(), PRODUCER);
        apply(machine.handle(init, new Owner("User:bob", true), now).change());
        add(0, A);
        add(0, G);
        end(0, true);
        failOver(0);

        assertThat(markers).extracting(Effect::tenant).containsExactly("User:bob", "User:bob");
    }

    @Test
    void repeatedCommitInASharedEpochIsNotReportedAsAborted() {
        open();
        endV1(0, true);
        writeMarkers();
        assertThat(add(0, A)).isEqualTo(added(2));
        advance(TIMEOUT);
        assertThat(endV1(0, true)).isEqualTo(FENCED);
    }

    /** Found by the simulator: a deposed coordinator let the next transaction's writes join a committed one. */
    @Test
    void repeatedAddWaitsForAWriteOnlyIfTheEpochIsShared() {
        open();
        assertThat(machine.handle(new TransactionCommand.Add(ID, epoch(0), A, true), now)
                        .records())
                .containsExactly(new TransactionRecord.Barrier(ID));
        assertThat(machine.handle(new TransactionCommand.Add(ID, epoch(0), A), now)
                        .records())
                .isEmpty();
    }

    @Test
    void commitIsCompleteWhenEveryParticipantHasItsMarker() {
        open();
        assertThat(add(0, G)).isEqualTo(added(1));
        int written = log.size();
        assertThat(add(0, A)).isEqualTo(added(1));
        assertThat(log).hasSize(written);
        advance(40);
        assertThat(describe())
                .isEqualTo(new TransactionSummary(
                        ID, TransactionStatus.ONGOING, PRODUCER, (short) 0, TIMEOUT, 40, A.plus(G), 3));
        assertThat(markers).isEmpty();

        assertThat(send(new TransactionCommand.End(ID, epoch(0), true, true, true, NO_SPARE)))
                .isEqualTo(next(1));
        assertThat(deferral.orElseThrow().repeatable()).isFalse();
        Object commit = waitKey();
        assertThat(markers)
                .containsExactly(
                        marker(1, 1, true),
                        new GroupMarker(ID, "g", new TransactionMarker(PRODUCER, (short) 1, 1, true), ""));
        send(markers.remove(0).result().orElseThrow());
        advance(TIMEOUT / 4);
        assertThat(describe().status()).isEqualTo(TransactionStatus.PREPARE_COMMIT);
        assertThat(describe().participants()).isEqualTo(G);
        assertThat(machine.load()).isEqualTo(new TransactionStateMachine.Load(1, 0));
        assertThat(completed).isEmpty();

        writeMarkers();
        assertThat(completed).containsExactly(Map.entry(commit, next(1)));
        assertThat(describe().status()).isEqualTo(TransactionStatus.COMPLETE_COMMIT);
        assertThat(machine.load().inProgress()).isZero();
        assertThat(counted).containsExactly(TransactionOutcome.COMMITTED);
    }

    @Test
    void nextTransactionWaitsForTheMarkersWithAllItsRequests() {
        open();
        end(0, true);
        assertThat(add(1, A)).isEqualTo(CONCURRENT);
        Object first = waitKey();
        assertThat(add(1, B)).isEqualTo(CONCURRENT);
        Object second = waitKey();

        writeMarkers();
        assertThat(completed).containsOnly(Map.entry(first, added(2)), Map.entry(second, added(2)));
        assertThat(describe().participants()).isEqualTo(A.plus(B));
    }

    @Test
    void waitingAddOpensNothingAfterItsWaitOrItsTransactionHasEnded() {
        open();
        end(0, true);
        add(1, A);
        advance(DelayedRequests.WAIT_MILLIS);
        add(1, B);
        Object late = waitKey();
        assertThat(end(1, false)).isEqualTo(next(2));
        assertThat(markers).containsExactly(marker(1, 1, true));

        writeMarkers();
        assertThat(completed).containsOnly(Map.entry(late, aborted(Cause.CLIENT)));
        assertThat(describe().status().isInProgress()).isFalse();
    }

    @Test
    void lateRequestsDoNotAffectTheNextTransaction() {
        open();
        end(0, true);
        TransactionCommand lateResult = markers.get(0).result().orElseThrow();
        writeMarkers();
        add(1, A);

        assertRejected(add(0, B), ApiError.InvalidTransactionState.class);
        assertThat(end(0, true)).isEqualTo(next(1));
        assertRejected(end(0, false), ApiError.InvalidTransactionState.class);
        assertThat(initFrom(0)).isEqualTo(FENCED);
        assertThat(describe().status()).isEqualTo(TransactionStatus.ONGOING);
        assertThat(describe().participants()).isEqualTo(A);

        end(1, false);
        send(lateResult);
        assertThat(describe().status()).isEqualTo(TransactionStatus.PREPARE_ABORT);
        assertThat(end(0, true))
                .as("the outcome is forgotten, and is not reported as aborted")
                .isEqualTo(FENCED);
        assertThat(end(1, true)).isEqualTo(aborted(Cause.CLIENT));
    }

    @Test
    void initFencesTheProducerAndWaitsForTheAbort() {
        open();
        assertThat(init()).isEqualTo(CONCURRENT);
        Object init = waitKey();
        assertThat(markers).containsExactly(marker(1, 1, false));
        assertThat(List.of(add(0, B), verify(0, A), end(0, true), end(0, false), initFrom(0)))
                .containsOnly(FENCED);

        writeMarkers();
        assertThat(completed).containsOnly(Map.entry(init, initialized(1)));
        assertThat(describe().status()).isEqualTo(TransactionStatus.EMPTY);
        assertThat(add(1, A)).isEqualTo(added(2));
        assertThat(counted).containsExactly(TransactionOutcome.ABORTED_BY_FENCING);
    }

    @Test
    void commitSurvivesATakeover() {
        open();
        end(0, true);
        init();
        assertThat(markers).containsExactly(marker(1, 1, true));
        writeMarkers();

        assertThat(completed).containsValue(initialized(2));
        assertThat(end(0, true)).isEqualTo(new TransactionReply.Ended(Optional.empty()));
        assertThat(List.of(add(0, A), add(1, A), end(1, true))).containsOnly(FENCED);
    }

    @Test
    void initWithThePreviousIdentityCanBeRepeated() {
        open();
        assertThat(initFrom(0)).isEqualTo(CONCURRENT);
        writeMarkers();
        assertThat(initFrom(0)).isEqualTo(initialized(1));
        assertThat(end(0, true)).isEqualTo(aborted(Cause.CLIENT));
        assertThat(initFrom(1)).isEqualTo(initialized(2));
        assertThat(initFrom(1)).isEqualTo(initialized(2));
        assertThat(initFrom(0)).isEqualTo(FENCED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void timeoutAbortsAndTheProducerContinues(boolean bumpEpoch) {
        open();
        advance(TIMEOUT - 1);
        add(0, A);
        assertThat(markers).isEmpty();
        advance(1);
        assertThat(markers).containsExactly(marker(1, 1, false));
        writeMarkers();

        assertThat(List.of(add(0, A), verify(0, A))).containsOnly(aborted(Cause.TIMEOUT));
        assertThat(bumpEpoch ? end(0, true) : endV1(0, true)).isEqualTo(bumpEpoch ? aborted(Cause.TIMEOUT) : FENCED);
        assertThat(bumpEpoch ? end(0, false) : endV1(0, false)).isEqualTo(next(1));
        assertThat(initFrom(0)).isEqualTo(initialized(1));
        assertThat(add(1, A)).isEqualTo(added(2));
        assertThat(counted).containsExactly(TransactionOutcome.ABORTED_BY_TIMEOUT);
    }

    @Test
    void timeoutFiresAlthoughCoordinatorsKeepFailing() {
        open();
        for (long wall = 0; wall < TIMEOUT; wall += 1_000) {
            failOver(wall);
            advance(999);
            assertThat(markers).isEmpty();
        }
        advance(1);
        assertThat(markers).containsExactly(marker(1, 1, false));
    }

    @Test
    void clockThatIsBehindRestartsTheTimeoutOnlyOnce() {
        open();
        failOver(-1_000_000);
        failOver(-1_000_000 + TIMEOUT);
        advance(0);
        assertThat(markers).containsExactly(marker(1, 1, false));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void newCoordinatorFinishesTheDecisionAndNeverTimesItOut(boolean commit) {
        open();
        add(0, B);
        failOver(0);
        end(0, commit);
        send(markers.get(0).result().orElseThrow());
        failOver(10 * TIMEOUT);
        apply(machine.metadataChanged(ClusterMetadata.EMPTY, now));
        advance(2 * EXPIRATION);
        assertThat(markers).hasSize(2).startsWith(marker(1, 1, commit));
        assertThat(end(0, commit)).isEqualTo(next(1));

        writeMarkers();
        failOver(0);
        assertThat(markers).isEmpty();
        assertThat(end(0, commit)).isEqualTo(next(1));
        assertThat(add(1, A)).isEqualTo(added(2));
        assertThat(counted).hasSize(1);
    }

    @Test
    void olderProducerKeepsItsEpochAndMustAddItsPartitions() {
        init();
        assertRejected(endV1(0, true), ApiError.InvalidTransactionState.class);
        assertRejected(verify(0, A), ApiError.InvalidTransactionState.class);
        add(0, A);
        assertThat(verify(0, A)).isEqualTo(added(1));
        assertRejected(verify(0, B), ApiError.InvalidTransactionState.class);

        assertThat(endV1(0, true)).isEqualTo(next(0));
        assertThat(endV1(0, true)).isEqualTo(next(0));
        assertThat(markers).containsExactly(marker(0, 1, true));
        assertRejected(verify(0, A), ApiError.InvalidTransactionState.class);
        writeMarkers();
        assertRejected(endV1(0, false), ApiError.InvalidTransactionState.class);

        assertThat(add(0, A)).isEqualTo(added(2));
        assertThat(endV1(0, false)).isEqualTo(next(0));
        assertThat(markers).containsExactly(marker(0, 2, false));
    }

    @Test
    void emptyTransactionEndsWithoutMarkers() {
        init();
        assertThat(end(0, true)).isEqualTo(next(1));
        assertThat(end(0, true)).isEqualTo(next(1));
        assertThat(add(1, Participants.NONE)).isEqualTo(added(1));
        assertThat(end(1, false)).isEqualTo(next(2));
        assertThat(describe().status()).isEqualTo(TransactionStatus.COMPLETE_ABORT);
        assertThat(markers).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void emptyTransactionDoesNotChangeTheOutcomeOfOneThatIsCompleting(boolean commit) {
        open();
        end(0, commit);
        assertThat(end(1, !commit)).isEqualTo(next(2));
        failOver(0);

        assertThat(markers).containsExactly(marker(1, 1, commit));
        assertThat(end(1, !commit)).isEqualTo(next(2));
        assertThat(end(0, commit)).as("the outcome is unknown").isEqualTo(FENCED);
        assertThat(add(2, A)).isEqualTo(CONCURRENT);
        writeMarkers();
        assertThat(completed.values()).containsExactly(added(2));
    }

    @Test
    void operatorAbortsOnlyAnOpenTransaction() {
        TransactionCommand abort = new TransactionCommand.ForceAbort(ID, NO_SPARE);
        assertRejected(send(abort), ApiError.UnknownTransactionalId.class);
        open();
        send(abort);
        assertThat(markers).containsExactly(marker(1, 1, false));
        writeMarkers();
        assertThat(completed.values()).containsExactly(new TransactionReply.Described(describe()));
        assertThat(end(0, true)).isEqualTo(aborted(Cause.OPERATOR));
        assertThat(end(0, false)).isEqualTo(next(1));

        add(1, A);
        end(1, true);
        assertRejected(send(abort), ApiError.InvalidTransactionState.class);
        assertThat(markers).containsExactly(marker(2, 2, true));
    }

    /** Otherwise a deposed coordinator could acknowledge the commit of a transaction that its successor has opened. */
    @Test
    void outcomesAndRejectionsAreReportedOnlyAfterAWrite() {
        open();
        endV1(0, true);
        writeMarkers();
        int written = log.size();
        endV1(0, true);
        add(5, A);
        verify(0, A);
        initFrom(5);
        assertThat(log.subList(written, log.size())).hasSize(4).containsOnly(new TransactionRecord.Barrier(ID));
    }

    /** Otherwise a deposed coordinator could report a transaction that its successor has opened as an orphan. */
    @Test
    void orphanCheckGetsAResponseOnlyAfterAWrite() {
        var check = new TransactionCommand.CheckParticipations(List.of(new Participation(epoch(0), A)));

        assertThat(send(check)).isEqualTo(new TransactionReply.Checked(List.of(Participation.Status.UNKNOWN)));
        assertThat(log).singleElement().isInstanceOf(TransactionRecord.Barrier.class);
    }

    private void openAtTheLastEpoch() {
        log.add(new TransactionRecord.Snapshot(
                ID, TransactionMetadata.initial(epoch(EPOCH_MAX), TIMEOUT), TransactionRecord.LastUse.UNKNOWN));
        failOver(0);
        add(EPOCH_MAX, A);
    }

    @ParameterizedTest
    @ValueSource(strings = {"commit", "timeout", "init"})
    void exhaustedEpochMovesToANewProducerId(String how) {
        openAtTheLastEpoch();
        ProducerIdentity moved = new ProducerIdentity(SPARE, (short) 0);
        boolean commit = how.equals("commit");
        LongFunction<TransactionCommand> command = spare -> how.equals("init")
                ? new TransactionCommand.Init(ID, TIMEOUT, Optional.of(epoch(EPOCH_MAX)), spare)
                : new TransactionCommand.End(ID, epoch(EPOCH_MAX), commit, true, false, spare);
        if (how.equals("timeout")) {
            advance(TIMEOUT);
            assertThat(add(Short.MAX_VALUE, A)).isEqualTo(FENCED);
        }
        int written = log.size();
        assertThat(send(command.apply(NO_SPARE))).isEqualTo(NEEDS_ID);
        assertThat(log).hasSize(written);

        send(command.apply(SPARE));
        failOver(0);
        assertThat(markers).containsExactly(marker(Short.MAX_VALUE, 1, commit));
        writeMarkers();
        assertThat(send(command.apply(SPARE + 1)))
                .isEqualTo(
                        how.equals("init")
                                ? new TransactionReply.Initialized(moved)
                                : new TransactionReply.Ended(Optional.of(moved)));
        assertThat(send(new TransactionCommand.Add(ID, moved, A))).isEqualTo(added(2));
    }

    @Test
    void unusedIdExpiresAndGetsANewProducerId() {
        open();
        end(0, true);
        writeMarkers();
        advance(EXPIRATION - 1);
        assertThat(describe().status()).isEqualTo(TransactionStatus.COMPLETE_COMMIT);
        advance(1);

        assertThat(List.of(end(0, true), add(1, A))).containsOnly(rejected(new ApiError.UnknownTransactionalId(ID)));
        assertThat(machine.nextDeadlineMillis()).isEmpty();
        assertThat(initFrom(1)).isEqualTo(NEEDS_ID);
    }

    @Test
    void participantsAndIdsAreLimitedAndListedInPages() {
        open();
        add(0, B.plus(G));
        assertRejected(
                add(0, Participants.ofPartition(new PartitionKey(6, 0))), ApiError.TransactionLimitReached.class);
        assertRejected(add(0, Participants.ofGroup("h")), ApiError.TransactionLimitReached.class);
        assertThat(describe().participants()).isEqualTo(A.plus(B).plus(G));

        // The ids bypass the log, which keeps the check of checkpoints short.
        TransactionStateMachine full = new TransactionStateMachine(
                new TransactionTable(), new TransactionStateMachine.Limits(300, 1, 1, 1), 3, 0, 0);
        for (int i = 100; i < 400; i++) {
            full.handle(new TransactionCommand.Init("id" + i, TIMEOUT, Optional.empty(), i), 0);
        }
        assertRejected(
                full.handle(new TransactionCommand.Init(ID, TIMEOUT, Optional.empty(), 1), 0)
                        .reply(),
                ApiError.CoordinatorUnavailable.class);
        var first = (TransactionReply.Listed)
                full.handle(new TransactionCommand.ListIds(""), 0).reply();
        var second = (TransactionReply.Listed)
                full.handle(new TransactionCommand.ListIds("id299"), 0).reply();
        assertThat(first.transactions())
                .hasSize(TransactionStateMachine.PAGE_SIZE)
                .last()
                .extracting(TransactionSummary::id)
                .isEqualTo("id299");
        assertThat(second.transactions()).hasSize(100);
        assertThat(List.of(first.more(), second.more())).containsExactly(true, false);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void damagedIdDoesNothingUntilAnOperatorResetsIt(boolean committed) {
        open();
        if (committed) {
            end(0, true);
        }
        log.add(new TransactionRecord.Damaged(ID));
        failOver(0);
        advance(2 * EXPIRATION);
        for (TransactionReply reply : List.of(init(), add(0, A), end(0, true))) {
            assertRejected(reply, ApiError.CoordinatorUnavailable.class);
        }
        assertThat(markers).isEmpty();

        assertThat(send(new TransactionCommand.ForceAbort(ID, NO_SPARE))).isEqualTo(NEEDS_ID);
        send(new TransactionCommand.ForceAbort(ID, SPARE));
        assertThat(markers).containsExactly(marker(1, 1, committed));
        writeMarkers();
        assertThat(end(0, true)).as("the outcome is unknown").isEqualTo(FENCED);
        assertThat(init()).isEqualTo(new TransactionReply.Initialized(new ProducerIdentity(SPARE, (short) 1)));
    }

    @Test
    void laterSnapshotRepairsADamagedId() {
        open();
        end(0, true);
        log.add(log.size() - 1, new TransactionRecord.Damaged(ID));
        failOver(0);
        assertThat(markers).containsExactly(marker(1, 1, true));
    }

    @Test
    void oldestOfFiftyThousandIdleIdsIsEvicted() {
        TransactionTable ids = new TransactionTable();
        var full = new TransactionStateMachine(
                ids, TransactionStateMachine.Limits.withIdExpiration(Integer.MAX_VALUE), 3, 0, 0);
        for (int i = 0; i <= 50_000; i++) {
            assertThat(full.handle(new TransactionCommand.Init("id" + i, TIMEOUT, Optional.empty(), i), 2L * i)
                            .reply())
                    .isInstanceOf(TransactionReply.Initialized.class);
        }

        assertThat(ids.all()).hasSize(50_000).doesNotContainKey("id0");
    }
}
