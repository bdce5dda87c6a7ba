package io.millrace.coordinator.scheduler;

import static io.millrace.coordinator.scheduler.SchedulerCommands.half;
import static io.millrace.coordinator.scheduler.SchedulerCommands.load;
import static io.millrace.coordinator.scheduler.SchedulerCommands.on;
import static io.millrace.coordinator.scheduler.SchedulerCommands.take;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerCommand.Half;
import io.millrace.coordinator.format.SchedulerCommand.NewMessage;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.StoredSchedulerRecord;
import io.millrace.coordinator.format.StoredSchedulerRecord.Counters;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.InvariantViolation;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.Roles;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.scheduler.state.SchedulerClock;
import io.millrace.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.coordinator.scheduler.state.SchedulerTable;
import io.millrace.errors.DeliveryError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.SchedulerMemory;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.standby.ClusterRole.Kind;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SchedulerStateMachineTest implements SchedulerClock {
    private static final long TOPIC = 1;
    private static final Optional<Half> HALF = Optional.of(half(100));

    private final SchedulerStateMachine machine =
            new SchedulerStateMachine(new SchedulerTable(2), new SchedulerStateMachine.Limits(100, 1_000, 1), this, 0);
    private final List<Effect> effects = new ArrayList<>();
    private long now = 1_000;
    private long offset;

    @Override
    public long lowerMillis() {
        return now;
    }

    @Override
    public long upperMillis() {
        return now;
    }

    @Test
    void readOnlyClusterNeitherDeliversNorChecksUntilItsPromotion() {
        store(0, 100);
        handle(request(0, 100, HALF, 0));
        machine.metadataChanged(Roles.of(Kind.DEMOTED, 0), now);

        assertThat(advance(100_000).records()).isEmpty();
        assertThat(machine.nextDeadlineMillis().orElseThrow()).isGreaterThan(now);
        assertThat(machine.metadataChanged(Roles.of(Kind.PRIMARY, 0), now).effects())
                .hasAtLeastOneElementOfType(SchedulerEffect.Write.class);
    }

    @Test
    void standbyForgetsAMessageWithAnUnfinishedWrite() {
        store(0, 0);
        machine.metadataChanged(Roles.of(Kind.STANDBY, 1), now);
        var remove = on(TOPIC);
        remove.getRemoveBuilder().setTopicId(TOPIC).addIds(1);
        handle(remove.build());
        end(new SchedulerEffect.WriteFailed(lastWrite().number()));
        advance(10_000);

        assertThat(status(on(TOPIC).setCancel(1).build())).isEmpty();
        assertThat(machine.metadataChanged(Roles.of(Kind.PRIMARY, 2), now).effects())
                .isEmpty();
    }

    @Test
    void eachEpochHasItsOwnIds() {
        for (long epoch = 1; epoch < 600; epoch += 2) {
            for (int i = 1; i <= 2; i++) {
                machine.metadataChanged(Roles.of(Kind.PRIMARY, epoch), now);
                long id = store(0, 100).getStored().getFirstId();
                assertThat(id).isEqualTo((epoch << 40) + i);
                handle(on(TOPIC).setCancel(id).build());
            }
        }
    }

    @Test
    void olderBacklogOfOnePrincipalDoesNotDelayAnother() {
        for (int partition = 0; partition < 45; partition++) {
            machine.handle(request(partition, 1, Optional.empty(), 0), new Owner("User:eve", false), now);
        }
        machine.handle(request(45, 2, Optional.empty(), 0), new Owner("User:bob", false), now);
        advance(1);
        advance(1);

        for (int i = 0; i < 2; i++) {
            end(new SchedulerEffect.Written(lastWrite().number(), Set.of(), Set.of()));
        }

        assertThat(effects).extracting(Effect::tenant).contains("User:bob");
    }

    @Test
    void unknownIdIsReportedOnlyAfterACommit() {
        assertThat(machine.handle(on(TOPIC).setCancel(1).build(), now).records())
                .map(KeyedRecord::value)
                .containsExactly(StoredSchedulerRecord.newBuilder()
                        .setCounters(Counters.getDefaultInstance())
                        .build());
    }

    @Test
    void busyPrincipalDoesNotDisplaceTheRequestIdsOfAnother() {
        Owner bob = new Owner("User:bob", false);
        SchedulerCommand request = request(0, 100, Optional.empty(), 0);
        SchedulerReply first = machine.handle(request, bob, now).reply();
        for (int i = 0; i < 5; i++) {
            machine.handle(request(0, 100, Optional.empty(), 0), new Owner("User:eve", false), now);
        }
        assertThat(machine.handle(request, bob, now).reply()).isEqualTo(first);
        assertThat(handle(SchedulerCommands.GET_LOAD)).isEqualTo(load(6, Map.of("User:bob", 1L, "User:eve", 5L)));
    }

    @Test
    void cancellingDelayedMessagesTakesStepsAndSparesHalfStartedAndLaterOnes() {
        var large = new SchedulerStateMachine(
                new SchedulerTable(2), new SchedulerStateMachine.Limits(10_000, 1_000, 1), this, 0);
        large.handle(request(0, 0, Optional.empty(), 0), now);
        large.handle(request(0, 100, HALF, 0), now);
        IntStream.range(0, 1_001).forEach(i -> large.handle(request(0, 100, Optional.empty(), 0), now));

        var cancel = on(TOPIC).setCancelDelayed(SchedulerCommand.CancelDelayed.getDefaultInstance());
        cancel.setCancelDelayed(large.handle(cancel.build(), now).reply().getRemaining());
        large.handle(request(0, 100, Optional.empty(), 0), now);
        assertThat(large.handle(cancel.build(), now).reply()).matches(SchedulerReply::hasDone);

        var list = on(TOPIC)
                .setListMessages(SchedulerCommand.ListMessages.newBuilder().setLimit(9));
        assertThat(large.handle(list.build(), now).reply().getFound().getEntriesList())
                .extracting(IndexEntry::getId)
                .containsExactly(1L, 2L, 1_004L);
    }

    @Test
    void cancelWinsOnlyBeforeTheWriteStarts() {
        store(0, 100);
        store(0, 100);
        advance(99);
        assertThat(status(on(TOPIC).setCancel(1).build())).containsExactly(MessageStatus.CANCELLED);
        advance(1);
        assertThat(status(on(TOPIC).setCancel(2).build())).containsExactly(MessageStatus.DELIVERING);
        assertThat(lastWrite().entries()).extracting(IndexEntry::getId).containsExactly(2L);
    }

    @Test
    void halfMessageIsCheckedFiveTimesAndThenDeadLettered() {
        handle(request(0, 100, HALF, 0));
        for (int check = 0; check < 5; check++) {
            String waitKey = "wait " + check;
            var await = SchedulerCommand.AwaitChecks.newBuilder()
                    .setProducerGroup("g")
                    .setWaitKey(waitKey);
            assertThat(machine.handle(on(TOPIC).setAwaitChecks(await).build(), now)
                            .deferral())
                    .isPresent();

            assertThat(advance(5_000).completions())
                    .extracting(StateChange.Completion::waitKey)
                    .containsExactly(waitKey);
            assertThat(status(on(TOPIC).setTakeChecks("other").build())).isEmpty();
            assertThat(status(on(TOPIC).setTakeChecks("g").build())).containsExactly(MessageStatus.PREPARED);
            assertThat(status(on(TOPIC).setTakeChecks("g").build())).isEmpty();
            handle(take(TOPIC, 0, Map.of(1L, check + 1)));
        }
        assertThat(status(on(TOPIC).setCommit(1).build())).containsExactly(MessageStatus.UNDECIDED);
    }

    @Test
    void onlyTheEndOfTheLatestCheckCausesADeadLetter() {
        handle(request(0, 100, HALF, 0));
        for (int check = 1; check <= 8; check++) {
            advance(3_600_000);
            assertThat(takeOne()).map(IndexEntry::getChecks).containsExactly(check);
            handle(take(TOPIC, 0, Map.of(1L, check < SchedulerStateMachine.CHECKS_MAX ? check : check - 1)));
            handle(take(TOPIC, 0, Map.of(1L, check)).toBuilder()
                    .setTakeChecks("other")
                    .build());
        }
        assertThat(status(on(TOPIC).setCommit(1).build())).containsExactly(MessageStatus.DELIVERING);
    }

    @Test
    void checkThatNoProducerFinishesIsRepeatedAndNotCounted() {
        handle(request(0, 100, HALF, 0));
        for (int check = 1; check < SchedulerStateMachine.CHECKS_MAX; check++) {
            for (int attempt = 0; attempt < 3; attempt++) {
                advance(3_600_000);
                assertThat(takeOne()).map(IndexEntry::getChecks).containsExactly(check);
            }
            handle(take(TOPIC, 0, Map.of(1L, check)));
        }
    }

    @Test
    void checksWithTheDefaultIntervalOutlastAnOutageOfSevenMinutes() {
        handle(request(0, 30_000, Optional.of(half(30_000)), 0));
        List<Integer> seconds = new ArrayList<>();
        for (int second = 1; second < 1_000; second++) {
            advance(1_000);
            for (IndexEntry entry : takeOne()) {
                seconds.add(second);
                handle(take(TOPIC, 0, Map.of(1L, entry.getChecks())));
            }
        }
        assertThat(seconds).containsExactly(30, 60, 120, 240, 480);
    }

    @Test
    void pollTakesTheLongestDueCheck() {
        IntStream.range(0, 3).forEach(i -> handle(request(0, 100, HALF, 0)));
        for (long id : List.of(1L, 2L, 3L, 1L)) {
            advance(1_000);
            assertThat(takeOne()).map(IndexEntry::getId).containsExactly(id);
        }
    }

    private List<IndexEntry> takeOne() {
        return handle(take(TOPIC, 1, Map.of())).getFound().getEntriesList();
    }

    @Test
    void halfMessageWithoutACheckerStaysPreparedAndWritesNothing() {
        handle(request(0, 100, HALF, 0));
        for (int i = 0; i < 10; i++) {
            assertThat(advance(3_600_000).records()).isEmpty();
        }
        assertThat(status(on(TOPIC).setCommit(1).build())).containsExactly(MessageStatus.DELIVERING);
    }

    @Test
    void rejectedMessageStaysUntilItsDeadLetterIsWritten() {
        store(0, 0);
        end(new SchedulerEffect.Written(lastWrite().number(), Set.of(1L), Set.of()));
        end(new SchedulerEffect.Written(lastWrite().number(), Set.of(1L), Set.of()));
        assertThat(machine.pending()).isOne();
        advance(60_000);
        end(new SchedulerEffect.Written(lastWrite().number(), Set.of(), Set.of()));
        assertThat(status(on(TOPIC).setDescribe(1).build())).containsExactly(MessageStatus.DEAD_LETTER);
    }

    @Test
    void failedAttemptFreesItsSlotForAnotherPartition() {
        IntStream.rangeClosed(0, 32).forEach(partition -> store(partition, 0));
        assertThat(lastWrite().entries().get(0).getPartition()).isEqualTo(31);
        end(new SchedulerEffect.WriteFailed(lastWrite().number()));
        assertThat(lastWrite().entries().get(0).getPartition()).isEqualTo(32);
    }

    @Test
    void retriesTakeNoSlotsFromOtherPartitions() {
        for (int partition = 0; partition < 40; partition++) {
            store(partition, 0);
            end(new SchedulerEffect.WriteFailed(lastWrite().number()));
        }
        advance(250);
        store(99, 0);
        assertThat(lastWrite().entries().get(0).getPartition()).isEqualTo(99);
    }

    @Test
    void failingWriteDoesNotStopTheTruncationOfPayloads() {
        store(0, 0);
        for (int id = 2; id <= 5; id++) {
            store(0, 100);
            handle(on(TOPIC).setCancel(id).build());
        }
        SchedulerEffect.Write write = lastWrite();
        assertThat(advance(1_000).effects()).contains(new SchedulerEffect.Copy(write.entries()));
        end(new SchedulerEffect.Copied(write.entries(), Map.of(1L, 5L)));
        assertThat(advance(1_000).effects()).containsExactly(new SchedulerEffect.Truncate(5));

        end(new SchedulerEffect.Written(write.number(), Set.of(), Set.of(0L)));
        assertThat(lastWrite().number()).isEqualTo(write.number());
        assertThat(lastWrite().entries())
                .extracting(IndexEntry::getPayloadOffset)
                .containsExactly(5L);

        end(new SchedulerEffect.Written(write.number(), Set.of(), Set.of(5L)));
        assertThat(effects)
                .contains(new SchedulerEffect.ReportLost(lastWrite().entries().get(0)));
    }

    @Test
    void messagesAreDeletedWithTheirTopicButNotByStaleMetadata() {
        store(0, 0);
        store(0, 100);
        machine.metadataChanged(ClusterMetadata.EMPTY, now);
        assertThat(machine.pending()).isEqualTo(2);
        assertThat(machine.metadataChanged(ClusterMetadata.EMPTY.skip(TOPIC), now)
                        .effects())
                .contains(new SchedulerEffect.ReportDeleted(TOPIC, 2));
        end(new SchedulerEffect.Written(lastWrite().number(), Set.of(), Set.of()));
        assertThat(store(0, 0)).matches(SchedulerReply::hasRejected);
        assertThat(handle(SchedulerCommands.GET_LOAD)).isEqualTo(load(0, Map.of()));
    }

    @Test
    void limitIncludesTheOtherCoordinators() {
        assertThat(handle(request(0, 100, HALF, 96))).matches(SchedulerReply::hasStored);
        assertThat(handle(request(0, 100, Optional.empty(), 96)))
                .isEqualTo(SchedulerStateMachine.rejected(new DeliveryError.TooManyScheduledMessages(100)));
    }

    @Test
    void invalidOrUnknownTimeIsRejected() {
        assertThat(store(0, SchedulerStateMachine.DELAY_MILLIS_MAX)).matches(SchedulerReply::hasStored);
        assertThat(store(0, SchedulerStateMachine.DELAY_MILLIS_MAX + 1)).matches(SchedulerReply::hasRejected);
        assertThat(store(0, -1)).matches(SchedulerReply::hasRejected);
        now = 0;
        assertThat(store(0, 1)).matches(SchedulerReply::hasRejected);
    }

    @Test
    void oldMessageKeepsNeitherGarbageNorHistory() {
        store(0, 1_000_000);
        for (int id = 2; id <= 5; id++) {
            store(0, 100);
            handle(on(TOPIC).setCancel(id).build());
        }
        assertThat(status(on(TOPIC).setDescribe(3).build())).isEmpty();
        assertThat(status(on(TOPIC).setDescribe(4).build())).containsExactly(MessageStatus.CANCELLED);
        var copy = (SchedulerEffect.Copy) advance(1_000).effects().get(0);
        end(new SchedulerEffect.Copied(copy.entries(), Map.of(1L, 5L)));
        assertThat(advance(1_000).effects()).containsExactly(new SchedulerEffect.Truncate(5));
        offset = -1;
        assertThat(store(0, 0)).matches(SchedulerReply::hasRejected);
    }

    @Test
    void storedBytesAreStable() {
        offset = 5;
        var records = new ArrayList<>(machine.handle(request(3, 100, HALF, 0), new Owner("e", false), now)
                .records());
        records.add(machine.snapshot("c").get(0));

        assertThat(records).map(KeyedRecord::key).containsOnly("index");
        assertThat(records)
                .map(record -> HexFormat.of().formatHex(record.value().toByteArray()))
                .containsExactly(
                        "1212110600000000000000180120e807c2020165",
                        "22021006",
                        "0a1a0a18080110011803200128cc08380540644a01675064c2020165",
                        "1a020801");
    }

    @Test
    void entryWithAnUnknownStatusOrWithoutItsProducerGroupIsMalformed() {
        for (int status : List.of(99, MessageStatus.PREPARED_VALUE)) {
            Bytes value = Bytes.wrap(
                    recordOf(IndexEntry.newBuilder().setStatusValue(status)).toByteArray());
            assertThatThrownBy(() -> SchedulerTable.CODEC.decode("index", value))
                    .isInstanceOf(IllegalArgumentException.class);
        }
        assertThat(SchedulerTable.CODEC.damaged("index").value().hasEntries()).isTrue();
    }

    @Test
    void deliveringAMessageThatCanStillBeCancelledViolatesAnInvariant() {
        SchedulerTable table = new SchedulerTable(2);
        table.apply(recordOf(IndexEntry.newBuilder()
                .setId(1)
                .setStatus(MessageStatus.PENDING)
                .setNumber(7)));
        var broken = new SchedulerStateMachine(table, new SchedulerStateMachine.Limits(100, 1_000, 1), this, 0);
        broken.expire(now);

        assertThatThrownBy(() -> broken.effectEnded(new SchedulerEffect.Written(7, Set.of(), Set.of()), now))
                .isInstanceOf(InvariantViolation.class);
    }

    @Test
    void longerHistoryDoesNotForgetAMessageThatWasRestoredUnderAFinishedId() {
        SchedulerTable table = new SchedulerTable(1);
        table.apply(recordOf(IndexEntry.newBuilder().setId(1).setNumber(1).setStatus(MessageStatus.DELIVERED)));
        table.apply(recordOf(IndexEntry.newBuilder().setId(1).setStatus(MessageStatus.PENDING)));
        table.apply(recordOf(IndexEntry.newBuilder().setId(2).setNumber(2).setStatus(MessageStatus.DELIVERED)));

        var loaded = new SchedulerStateMachine(table, new SchedulerStateMachine.Limits(100, 1_000, 1), this, 0);
        loaded.expire(now);
        assertThat(loaded.pending()).isEqualTo(1);
    }

    @Test
    void messagesWaitersAndHistoryAreChargedToTheirSender() {
        MemoryPool pool = new MemoryPool("pool", 20_000);
        machine.capacities().forEach(capacity -> capacity.join(pool));
        Owner eve = new Owner("User:eve", false);
        List<Long> ids = new ArrayList<>();
        for (int i = 0; i < 45; i++) {
            SchedulerReply reply = machine.handle(request(0, 1_000_000, Optional.empty(), 0), eve, now)
                    .reply();
            if (reply.hasStored()) {
                ids.add(reply.getStored().getFirstId());
            }
            var poll = on(TOPIC);
            poll.getAwaitChecksBuilder().setProducerGroup("g").setWaitKey("w" + i);
            machine.handle(poll.build(), eve, now);
        }
        assertThat(ids).hasSizeBetween(18, 36);
        assertThat(pool.heldBy(eve.account())).isBetween(15_500L, 16_200L);
        assertThat(machine.handle(request(0, 1_000_000, Optional.empty(), 0), new Owner("User:bob", false), now)
                        .reply())
                .matches(SchedulerReply::hasStored);

        ids.forEach(id -> handle(on(TOPIC).setCancel(id).build()));
        advance(SchedulerStateMachine.WAIT_MILLIS_MAX + 1);
        assertThat(pool.heldBy(eve.account()))
                .isEqualTo(2 * SchedulerMemory.FINISHED_BYTES + SchedulerMemory.REQUEST_BYTES);
    }

    @Test
    void unknownCommandIsRejected() {
        assertThat(handle(on(TOPIC).build())).matches(SchedulerReply::hasRejected);
    }

    private static StoredSchedulerRecord recordOf(IndexEntry.Builder entry) {
        return StoredSchedulerRecord.newBuilder()
                .setEntries(StoredSchedulerRecord.Entries.newBuilder().addEntries(entry))
                .build();
    }

    private SchedulerCommand request(int partition, long delayMillis, Optional<Half> half, long elsewhere) {
        var message = NewMessage.newBuilder()
                .setPartition(partition)
                .setDelayMillis(delayMillis)
                .setPayloadOffset(offset++)
                .setSizeBytes(100);
        var store = SchedulerCommand.Store.newBuilder()
                .setKeyLow(offset)
                .addMessages(message)
                .setLoadElsewhere(elsewhere);
        half.ifPresent(store::setHalf);
        return on(TOPIC).setStore(store).build();
    }

    private SchedulerReply store(int partition, long delayMillis) {
        return handle(request(partition, delayMillis, Optional.empty(), 0));
    }

    private SchedulerReply handle(SchedulerCommand command) {
        var decision = machine.handle(command, now);
        effects.addAll(decision.change().effects());
        return decision.reply();
    }

    private void end(Effect.Result result) {
        effects.addAll(machine.effectEnded(result, now).effects());
    }

    private List<MessageStatus> status(SchedulerCommand command) {
        return handle(command).getFound().getEntriesList().stream()
                .map(IndexEntry::getStatus)
                .toList();
    }

    private StateChange<KeyedRecord<StoredSchedulerRecord>, SchedulerReply> advance(long millis) {
        now += millis;
        var change = machine.expire(now);
        effects.addAll(change.effects());
        return change;
    }

    private SchedulerEffect.Write lastWrite() {
        return (SchedulerEffect.Write) effects.stream()
                .filter(SchedulerEffect.Write.class::isInstance)
                .reduce((a, b) -> b)
                .orElseThrow();
    }
}
