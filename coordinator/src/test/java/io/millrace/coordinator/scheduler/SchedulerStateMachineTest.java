package io.millrace.coordinator.scheduler;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.scheduler.state.IndexEntry;
import io.millrace.coordinator.scheduler.state.MessageStatus;
import io.millrace.coordinator.scheduler.state.SchedulerClock;
import io.millrace.coordinator.scheduler.state.SchedulerCommand;
import io.millrace.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.coordinator.scheduler.state.SchedulerRecord;
import io.millrace.coordinator.scheduler.state.SchedulerReply;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.coordinator.scheduler.state.SchedulerTable;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SchedulerStateMachineTest implements SchedulerClock {
    private static final long TOPIC = 1;
    private static final Optional<IndexEntry.Half> HALF = Optional.of(new IndexEntry.Half("g", 100, 0));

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
    void olderBacklogOfOnePrincipalDoesNotDelayAnother() {
        for (int partition = 0; partition < 45; partition++) {
            machine.handle(request(partition, 1, Optional.empty(), 0), new Owner("User:eve", false), now);
        }
        machine.handle(request(45, 2, Optional.empty(), 0), new Owner("User:bob", false), now);
        advance(1);
        advance(1);

        for (int i = 0; i < 2; i++) {
            handle(new SchedulerCommand.Written(lastWrite().number(), Set.of(), Set.of()));
        }

        assertThat(effects).extracting(Effect::tenant).contains("User:bob");
    }

    @Test
    void unknownIdIsReportedOnlyAfterACommit() {
        assertThat(machine.handle(new SchedulerCommand.Cancel(TOPIC, 1), now).records())
                .containsExactly(new SchedulerRecord.Counters(0, 0));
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
        assertThat(handle(new SchedulerCommand.GetLoad()))
                .isEqualTo(new SchedulerReply.Load(6, Map.of("User:bob", 1L, "User:eve", 5L)));
    }

    @Test
    void cancelWinsOnlyBeforeTheWriteStarts() {
        store(0, 100);
        store(0, 100);
        advance(99);
        assertThat(status(new SchedulerCommand.Cancel(TOPIC, 1))).containsExactly(MessageStatus.CANCELLED);
        advance(1);
        assertThat(status(new SchedulerCommand.Cancel(TOPIC, 2))).containsExactly(MessageStatus.DELIVERING);
        assertThat(lastWrite().entries()).extracting(IndexEntry::id).containsExactly(2L);
    }

    @Test
    void halfMessageIsCheckedFiveTimesAndThenDeadLettered() {
        handle(request(0, 100, HALF, 0));
        for (int check = 0; check < 5; check++) {
            UUID waitKey = new UUID(1, check);
            assertThat(machine.handle(new SchedulerCommand.AwaitChecks(TOPIC, "g", waitKey), now)
                            .deferral())
                    .isPresent();
            // A long outage uses up only one check.
            assertThat(advance(5_000).completions())
                    .extracting(StateChange.Completion::waitKey)
                    .containsExactly(waitKey);
            assertThat(status(new SchedulerCommand.TakeChecks(TOPIC, "other"))).isEmpty();
            assertThat(status(new SchedulerCommand.TakeChecks(TOPIC, "g"))).containsExactly(MessageStatus.PREPARED);
            assertThat(status(new SchedulerCommand.TakeChecks(TOPIC, "g"))).isEmpty();
        }
        advance(100);
        assertThat(status(new SchedulerCommand.Commit(TOPIC, 1))).containsExactly(MessageStatus.UNDECIDED);
    }

    @Test
    void rejectedMessageStaysUntilItsDeadLetterIsWritten() {
        store(0, 0);
        handle(new SchedulerCommand.Written(lastWrite().number(), Set.of(1L), Set.of()));
        handle(new SchedulerCommand.Written(lastWrite().number(), Set.of(1L), Set.of()));
        assertThat(machine.pending()).isOne();
        advance(60_000);
        handle(new SchedulerCommand.Written(lastWrite().number(), Set.of(), Set.of()));
        assertThat(status(new SchedulerCommand.Describe(TOPIC, 1))).containsExactly(MessageStatus.DEAD_LETTER);
    }

    @Test
    void failedAttemptFreesItsSlotForAnotherPartition() {
        IntStream.rangeClosed(0, 32).forEach(partition -> store(partition, 0));
        assertThat(lastWrite().entries().get(0).partition()).isEqualTo(31);
        handle(new SchedulerCommand.WriteFailed(lastWrite().number()));
        assertThat(lastWrite().entries().get(0).partition()).isEqualTo(32);
    }

    @Test
    void retriesTakeNoSlotsFromOtherPartitions() {
        for (int partition = 0; partition < 40; partition++) {
            store(partition, 0);
            handle(new SchedulerCommand.WriteFailed(lastWrite().number()));
        }
        advance(250);
        store(99, 0);
        assertThat(lastWrite().entries().get(0).partition()).isEqualTo(99);
    }

    @Test
    void failingWriteDoesNotStopTheTruncationOfPayloads() {
        store(0, 0);
        for (int id = 2; id <= 5; id++) {
            store(0, 100);
            handle(new SchedulerCommand.Cancel(TOPIC, id));
        }
        SchedulerEffect.Write write = lastWrite();
        assertThat(advance(1_000).effects()).contains(new SchedulerEffect.Copy(write.entries()));
        handle(new SchedulerCommand.Copied(write.entries(), Map.of(1L, 5L)));
        assertThat(advance(1_000).effects()).containsExactly(new SchedulerEffect.Truncate(5));

        handle(new SchedulerCommand.Written(write.number(), Set.of(), Set.of(0L)));
        assertThat(lastWrite().number()).isEqualTo(write.number());
        assertThat(lastWrite().entries()).extracting(IndexEntry::payloadOffset).containsExactly(5L);

        handle(new SchedulerCommand.Written(write.number(), Set.of(), Set.of(5L)));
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
        handle(new SchedulerCommand.Written(lastWrite().number(), Set.of(), Set.of()));
        assertThat(store(0, 0)).isInstanceOf(SchedulerReply.Rejected.class);
        assertThat(handle(new SchedulerCommand.GetLoad())).isEqualTo(new SchedulerReply.Load(0, Map.of()));
    }

    @Test
    void limitIncludesTheOtherCoordinators() {
        assertThat(handle(request(0, 100, HALF, 96))).isInstanceOf(SchedulerReply.Stored.class);
        assertThat(handle(request(0, 100, Optional.empty(), 96)))
                .isEqualTo(new SchedulerReply.Rejected(new ApiError.TooManyScheduledMessages(100)));
    }

    @Test
    void invalidOrUnknownTimeIsRejected() {
        assertThat(store(0, SchedulerStateMachine.DELAY_MILLIS_MAX)).isInstanceOf(SchedulerReply.Stored.class);
        assertThat(store(0, SchedulerStateMachine.DELAY_MILLIS_MAX + 1)).isInstanceOf(SchedulerReply.Rejected.class);
        assertThat(store(0, -1)).isInstanceOf(SchedulerReply.Rejected.class);
        now = 0;
        assertThat(store(0, 1)).isInstanceOf(SchedulerReply.Rejected.class);
    }

    @Test
    void oldMessageKeepsNeitherGarbageNorHistory() {
        store(0, 1_000_000);
        for (int id = 2; id <= 5; id++) {
            store(0, 100);
            handle(new SchedulerCommand.Cancel(TOPIC, id));
        }
        assertThat(status(new SchedulerCommand.Describe(TOPIC, 3))).isEmpty();
        assertThat(status(new SchedulerCommand.Describe(TOPIC, 4))).containsExactly(MessageStatus.CANCELLED);
        var copy = (SchedulerEffect.Copy) advance(1_000).effects().get(0);
        handle(new SchedulerCommand.Copied(copy.entries(), Map.of(1L, 5L)));
        assertThat(advance(1_000).effects()).containsExactly(new SchedulerEffect.Truncate(5));
        offset = -1;
        assertThat(store(0, 0)).isInstanceOf(SchedulerReply.Rejected.class);
    }

    private SchedulerCommand request(int partition, long delayMillis, Optional<IndexEntry.Half> half, long elsewhere) {
        var message = new SchedulerCommand.NewMessage(partition, true, delayMillis, offset++, 100);
        return new SchedulerCommand.Store(TOPIC, new UUID(0, offset), List.of(message), half, elsewhere, 0);
    }

    private SchedulerReply store(int partition, long delayMillis) {
        return handle(request(partition, delayMillis, Optional.empty(), 0));
    }

    /** Passes the command and the reply through their format between brokers. */
    private SchedulerReply handle(SchedulerCommand command) {
        var json = SchedulerClient.MESSAGES;
        var decision = machine.handle(json.decodeCommand(json.encodeCommand(command)), now);
        effects.addAll(decision.change().effects());
        return json.decodeReply(json.encodeReply(decision.reply()));
    }

    private List<MessageStatus> status(SchedulerCommand command) {
        return ((SchedulerReply.Found) handle(command))
                .entries().stream().map(IndexEntry::status).toList();
    }

    private StateChange<SchedulerRecord, SchedulerReply> advance(long millis) {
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
