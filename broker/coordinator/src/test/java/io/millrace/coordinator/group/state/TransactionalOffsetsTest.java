package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.TransactionError;
import io.millrace.node.security.Authorizer;
import io.millrace.protocol.PartitionKey;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the offsets of transactions. The coordinator is loaded from a checkpoint before every command. */
class TransactionalOffsetsTest {
    private static final String G = "g";
    private static final long WEEK = 7 * 24 * 3_600_000L;
    private static final PartitionKey FIRST = new PartitionKey(7, 0);
    private static final TopicsSnapshot TOPICS =
            new TopicsSnapshot(List.of(new TopicsSnapshot.Topic("t", 7, Collections.nCopies(2, Set.of()))), 9);

    private GroupTable log = new GroupTable();

    private GroupStateMachine load() {
        GroupTable table = new GroupTable();
        log.records().forEach(table::apply);
        var limits = new GroupStateMachine.Limits(5, WEEK, 0);
        var machine = new GroupStateMachine(table, AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, 0, 0);
        log = new GroupTable();
        for (var key = machine.keyAfter(""); key.isPresent(); key = machine.keyAfter(key.get())) {
            machine.snapshot(key.get()).forEach(log::apply);
        }
        machine.topicsChanged(TOPICS, 0).records().forEach(log::apply);
        return machine;
    }

    private GroupReply handle(GroupCommand command) {
        GroupStateMachine machine = load();
        var decision = machine.handle(command, 0);
        decision.records().forEach(log::apply);
        assertThat(log).isEqualTo(machine.table());
        return decision.reply();
    }

    private static GroupCommand commit(String member, long epoch, long offset, boolean allowRewind) {
        var position = GroupMessages.partitionOffset(FIRST, "t", new OffsetAndMetadata(offset, ""));
        return GroupFixtures.commit(G, member, epoch, List.of(position), allowRewind);
    }

    private GroupReply add(long producerId, long number, long offset) {
        return handle(GroupFixtures.transactionalCommit(
                commit("", -1, offset, true), Optional.of(""), producerId, number, false));
    }

    private GroupReply addMillrace(GroupCommand commit) {
        return handle(GroupFixtures.transactionalCommit(commit, Optional.empty(), 1, 1, false));
    }

    private void end(long producerId, long number, boolean commit) {
        assertThat(handle(GroupFixtures.endTransaction(G, producerId, number, commit)))
                .isEqualTo(GroupMessages.DONE);
    }

    private void assertOffsets(boolean stable, Long... committed) {
        var fetched = GroupFixtures.expect(handle(GroupFixtures.fetchOffsets(G, "", 0)), GroupReply.Offsets.class);
        assertThat(fetched.getOffsetsList())
                .map(entry -> OffsetAndMetadata.of(entry).offset())
                .containsExactly(committed);
        assertThat(List.copyOf(GroupMessages.keys(fetched.getUnstableList())))
                .isEqualTo(stable ? List.of() : List.of(FIRST));
    }

    private static void assertRejected(GroupReply reply, Class<? extends ApiError> error) {
        assertThat(GroupFixtures.errorOf(reply)).isInstanceOf(error);
    }

    @Test
    void offsetsBecomeVisibleOnlyWithTheirOwnCommitMarker() {
        add(1, 1, 5);
        assertOffsets(false);
        end(1, 1, true);
        assertOffsets(true, 5L);
        add(1, 2, 6);
        end(1, 1, true);
        end(2, 2, true);
        assertOffsets(false, 5L);
        end(1, 2, false);
        assertOffsets(true, 5L);
    }

    @Test
    void markerRejectsLateOffsetsWithoutAGroupUntilItExpires() {
        end(1, 1, false);
        assertThat(log.groups()).isEmpty();
        assertRejected(add(1, 1, 5), TransactionError.InvalidTransactionState.class);
        add(1, 2, 5);
        end(1, 2, true);
        handle(GroupFixtures.delete(G));
        assertRejected(add(1, 2, 5), TransactionError.InvalidTransactionState.class);

        GroupStateMachine machine = load();
        assertThat(machine.nextDeadlineMillis()).hasValue(TransactionalOffsets.MARKER_RETENTION_MILLIS);
        machine.expire(TransactionalOffsets.MARKER_RETENTION_MILLIS).records().forEach(log::apply);
        assertThat(log.records()).isEmpty();
    }

    /** A deposed coordinator cannot commit the record, and so never responds. */
    @Test
    void stableFetchWaitsForAWrite() {
        GroupStateMachine machine = load();
        assertThat(machine.handle(GroupFixtures.fetchOffsets(G, "", 0, true), 0).records())
                .containsExactly(GroupRecords.barrier(G));
        assertThat(machine.table().records()).isEmpty();
    }

    @Test
    void offsetThatWasWrittenLastWins() {
        add(2, 1, 9);
        add(1, 1, 5);
        end(1, 1, true);
        end(2, 1, true);
        assertOffsets(true, 5L);

        add(1, 2, 6);
        add(2, 2, 7);
        end(1, 2, true);
        end(2, 2, true);
        assertOffsets(true, 7L);

        add(1, 3, 9);
        handle(GroupFixtures.kafkaCommit(commit("", -1, 2, true), ""));
        end(1, 3, true);
        assertOffsets(true, 2L);
    }

    @Test
    void delayedMillraceCommitsDoNotLowerAPendingOffset() {
        addMillrace(commit("", 0, 9, false));
        addMillrace(commit("", 0, 8, false));
        handle(commit("", 0, 7, false));
        end(1, 1, true);
        assertOffsets(true, 9L);
    }

    @Test
    void deletingTheGroupDiscardsPendingOffsets() {
        add(1, 1, 5);
        handle(GroupFixtures.delete(G));
        end(1, 1, true);
        assertThat(log.groups()).isEmpty();
    }

    @Test
    void pendingOffsetsBlockResetAndExpiry() {
        add(1, 1, 5);
        assertRejected(handle(commit("", 0, 0, true)), GroupError.UnstableOffsets.class);
        load().expire(2 * WEEK).records().forEach(log::apply);
        assertThat(log.groups()).containsKey(G);
    }

    @Test
    void damagedGroupAcceptsMarkersAndLosesItsPendingOffsetsWhenDeleted() {
        add(1, 1, 5);
        log.apply(GroupRecords.damaged(G));
        end(2, 1, true);
        handle(GroupFixtures.delete(G));
        assertOffsets(true);
    }

    @Test
    void deletingTheTopicDiscardsPendingOffsets() {
        add(1, 1, 5);
        load().topicsChanged(new TopicsSnapshot(List.of(), 10), 0).records().forEach(log::apply);
        end(1, 1, true);
        assertOffsets(true);
    }

    @Test
    void sendersAreCheckedAndARejectedPartitionRejectsAll() {
        var stranger = GroupFixtures.transactionalCommit(commit("b", 1, 5, true), Optional.of(""), 1, 1, false);
        assertThat(handle(stranger)).isEqualTo(ClassicMembership.status(ClassicError.ILLEGAL_GENERATION));
        var settings = new MemberSettings(new TreeSet<>(Set.of("t")), "", "", "", "", 9_000, 9_000, Optional.empty());
        handle(GroupFixtures.heartbeat(G, "a", 0, Optional.of(settings), Set.of()));

        assertRejected(handle(stranger), GroupError.UnknownMember.class);
        assertRejected(addMillrace(commit("", 0, 5, false)), GroupError.GroupNotEmpty.class);
        assertRejected(
                addMillrace(GroupFixtures.commit(G, "a", 1, positions(3, ""), false)),
                GroupError.PartitionNotOwned.class);
        assertOffsets(true);
        assertThat(addMillrace(commit("a", 1, 5, false))).matches(GroupReply::hasOffsetsCommitted);
        assertThat(add(2, 1, 5)).matches(GroupReply::hasOffsetsCommitted);
    }

    @Test
    void pendingOffsetsFitIntoOneWrite() {
        var large = GroupFixtures.commit(G, "", 0, positions(500, "x".repeat(4_000)), false);
        assertThat(addMillrace(large)).matches(GroupReply::hasOffsetsCommitted);
        assertRejected(
                handle(GroupFixtures.transactionalCommit(large, Optional.empty(), 2, 1, false)),
                TransactionError.TransactionLimitReached.class);
    }

    private static List<GroupCommand.PartitionOffset> positions(int count, String metadata) {
        return IntStream.range(0, count)
                .mapToObj(i ->
                        GroupMessages.partitionOffset(new PartitionKey(7, i), "t", new OffsetAndMetadata(1, metadata)))
                .toList();
    }
}
