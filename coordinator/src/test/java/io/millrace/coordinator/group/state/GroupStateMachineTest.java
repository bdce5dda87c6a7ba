package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.Authorizer;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class GroupStateMachineTest {
    private static final String G = "g";
    private static final long SESSION = 30_000;
    private static final long REBALANCE = 300_000;
    private static final long WEEK = 7 * 24 * 3_600_000L;
    private static final GroupStateMachine.Limits LIMITS = new GroupStateMachine.Limits(3, 5, WEEK, 2_000);

    private long now = 1_000;
    private TopicsSnapshot topics = topics(4, 9);
    private GroupTable committed = new GroupTable();
    private GroupStateMachine machine = newMachine();

    private GroupStateMachine newMachine() {
        GroupTable table = new GroupTable();
        committed.records().forEach(table::apply);
        GroupStateMachine fresh =
                new GroupStateMachine(table, AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, LIMITS, now);
        fresh.topicsChanged(topics, now).records().forEach(committed::apply);
        return fresh;
    }

    private static TopicsSnapshot topics(int partitions, long asOf) {
        return new TopicsSnapshot(
                List.of(new TopicsSnapshot.Topic("t", 7, java.util.Collections.nCopies(partitions, Set.of()))), asOf);
    }

    private static PartitionKey p(int partition) {
        return new PartitionKey(7, partition);
    }

    private GroupReply handle(GroupCommand command) {
        Decision<CoordinatorRecord, GroupReply> decision = machine.handle(command, now);
        decision.records().forEach(committed::apply);
        assertThat(machine.table()).isEqualTo(committed);
        return decision.reply();
    }

    private void advance(long millis) {
        now += millis;
        machine.expire(now).records().forEach(committed::apply);
    }

    private static MemberSettings of(String... topics) {
        return new MemberSettings(new TreeSet<>(List.of(topics)), "", "", "", "", SESSION, REBALANCE, Optional.empty());
    }

    private static MemberSettings instance(String id) {
        return new MemberSettings(new TreeSet<>(Set.of("t")), "", id, "", "", SESSION, REBALANCE, Optional.empty());
    }

    private static MemberSettings matching(String pattern) {
        return new MemberSettings(new TreeSet<>(), pattern, "", "", "", SESSION, REBALANCE, Optional.empty());
    }

    private GroupReply join(String member, MemberSettings membership) {
        return handle(new GroupCommand.Heartbeat(G, member, 0, Optional.of(membership), Set.of()));
    }

    private GroupReply heartbeat(String member, long epoch, Collection<PartitionKey> owned) {
        return handle(new GroupCommand.Heartbeat(G, member, epoch, Optional.empty(), new TreeSet<>(owned)));
    }

    private GroupReply commit(String member, long epoch, int partition, long offset, boolean allowRewind) {
        return handle(new GroupCommand.Commit(
                G,
                member,
                epoch,
                List.of(new GroupCommand.PartitionOffset(p(partition), "t", new OffsetAndMetadata(offset, "x"))),
                allowRewind));
    }

    private static GroupReply.Assigned assigned(GroupReply reply) {
        return (GroupReply.Assigned) reply;
    }

    private static ApiError errorOf(GroupReply reply) {
        return ((GroupReply.Rejected) reply).error();
    }

    private static GroupReply.CommitOutcome outcome(GroupReply reply) {
        return ((GroupReply.OffsetsCommitted) reply).outcomes().get(0);
    }

    @Test
    void onlyMovedPartitionsAreRevokedAndAreGrantedAfterRelease() {
        GroupReply.Assigned alone = assigned(join("a", of("t")));
        assertThat(alone.assignment()).containsExactly(p(0), p(1), p(2), p(3));

        assertThat(assigned(join("b", of("t"))).assignment()).isEmpty();
        GroupReply.Assigned half = assigned(heartbeat("a", alone.memberEpoch(), alone.assignment()));
        assertThat(half.memberEpoch()).isGreaterThan(alone.memberEpoch());
        assertThat(half.assignment()).hasSize(2).isSubsetOf(alone.assignment());

        GroupReply.Assigned b = assigned(heartbeat("b", 2, List.of()));
        assertThat(b.assignment()).isEmpty();
        heartbeat("a", half.memberEpoch(), half.assignment());
        b = assigned(heartbeat("b", b.memberEpoch(), List.of()));
        List<PartitionKey> all = new ArrayList<>(b.assignment());
        all.addAll(half.assignment());
        assertThat(all).containsExactlyInAnyOrderElementsOf(alone.assignment());
    }

    @Test
    void staleHeartbeatDoesNotReleaseLaterGrant() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        join("b", of("t"));
        GroupReply.Assigned half = assigned(heartbeat("a", a.memberEpoch(), a.assignment()));
        heartbeat("a", half.memberEpoch(), half.assignment());
        handle(new GroupCommand.Leave(G, "b", false));
        GroupReply.Assigned whole = assigned(heartbeat("a", half.memberEpoch(), half.assignment()));
        assertThat(whole.assignment()).hasSize(4);
        join("c", of("t")); // two partitions are revoked again

        // Member a sent this heartbeat before it learned that it owns all partitions again.
        heartbeat("a", half.memberEpoch(), half.assignment());

        assertThat(machine.table()
                        .group(G)
                        .flatMap(group -> group.member("a"))
                        .orElseThrow()
                        .revoking())
                .hasSize(2);
    }

    @Test
    void unknownOrInvalidRequestsAreRejected() {
        assertThat(errorOf(heartbeat("a", 3, List.of()))).isEqualTo(new ApiError.UnknownMember(G, "a"));
        assertThat(errorOf(handle(new GroupCommand.Describe(G)))).isEqualTo(new ApiError.UnknownGroup(G));
        assertThat(errorOf(handle(new GroupCommand.Delete(G)))).isEqualTo(new ApiError.UnknownGroup(G));
        assertThat(errorOf(commit("a", 1, 0, 5, false))).isEqualTo(new ApiError.UnknownMember(G, "a"));
        assertThat(errorOf(handle(new GroupCommand.Heartbeat(G, "a", 0, Optional.empty(), Set.of()))))
                .isInstanceOf(ApiError.InvalidRequest.class);
        assertThat(errorOf(join("a", matching("(")))).isInstanceOf(ApiError.InvalidRequest.class);
        assertThat(errorOf(join("a", matching("((a{1000}){1000}){1000}")))).isInstanceOf(ApiError.InvalidRequest.class);
        assertThat(errorOf(join(
                        "a",
                        new MemberSettings(new TreeSet<>(), "", "", "", "best", SESSION, REBALANCE, Optional.empty()))))
                .isInstanceOf(ApiError.InvalidRequest.class);

        join("a", of("t"));
        assertThat(errorOf(commit("a", 0, 0, 5, false))).isInstanceOf(ApiError.FencedMemberEpoch.class);
        assertThat(errorOf(commit("", 0, 0, 5, false))).isEqualTo(new ApiError.GroupNotEmpty(G, 1));
        assertThat(errorOf(handle(new GroupCommand.Delete(G)))).isEqualTo(new ApiError.GroupNotEmpty(G, 1));
        for (String other : List.of("b", "c", "d", "e")) {
            join(other, of("t"));
        }
        assertThat(errorOf(join("f", of("t")))).isEqualTo(new ApiError.GroupFull(G, 5));
    }

    @Test
    void groupLimitAppliesUntilGroupIsDeleted() {
        for (String group : List.of("a", "b", "c")) {
            handle(joinOf(group));
        }
        assertThat(errorOf(handle(joinOf("d")))).isEqualTo(new ApiError.TooManyGroups("d", 3));
        assertThat(errorOf(handle(new GroupCommand.Commit("d", "", 0, List.of(), false))))
                .isEqualTo(new ApiError.TooManyGroups("d", 3));
        assertThat(handle(new GroupCommand.Heartbeat("a", "n", 0, Optional.of(of("t")), Set.of())))
                .isInstanceOf(GroupReply.Assigned.class);
        handle(new GroupCommand.Leave("b", "m", false));
        handle(new GroupCommand.Delete("b"));
        assertThat(handle(joinOf("d"))).isInstanceOf(GroupReply.Assigned.class);
    }

    private static GroupCommand joinOf(String group) {
        return new GroupCommand.Heartbeat(group, "m", 0, Optional.of(of("t")), Set.of());
    }

    @Test
    void staleMemberEpochIsFenced() {
        GroupReply.Assigned first = assigned(join("a", of("t")));
        join("b", of("t"));
        GroupReply.Assigned second = assigned(heartbeat("a", first.memberEpoch(), first.assignment()));
        heartbeat("a", second.memberEpoch(), second.assignment());

        assertThat(errorOf(heartbeat("a", first.memberEpoch(), first.assignment())))
                .isInstanceOf(ApiError.FencedMemberEpoch.class);
    }

    @Test
    void commitRequiresOwnershipInGivenEpoch() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        GroupReply.Assigned b = assigned(join("b", of("t")));
        assertThat(outcome(commit("a", a.memberEpoch(), 3, 5, false)).offset()).contains(5L);

        GroupReply.Assigned half = assigned(heartbeat("a", a.memberEpoch(), a.assignment()));
        int moving = a.assignment().stream()
                .filter(one -> !half.assignment().contains(one))
                .findFirst()
                .orElseThrow()
                .partition();
        assertThat(outcome(commit("b", b.memberEpoch(), moving, 1, false)).error())
                .contains(new ApiError.PartitionNotOwned(G, "b", "t", moving));
        // Allowed before the release, and with the old epoch for a partition that it still owns.
        assertThat(outcome(commit("a", half.memberEpoch(), moving, 6, false)).offset())
                .contains(6L);
        assertThat(outcome(commit("a", a.memberEpoch(), half.assignment().get(0).partition(), 7, false))
                        .offset())
                .contains(7L);
        heartbeat("a", half.memberEpoch(), half.assignment());
        assertThat(outcome(commit("a", half.memberEpoch(), moving, 8, false)).error())
                .isPresent();
        // Member b owns the partition now, but did not in that epoch.
        assertThat(outcome(commit("b", b.memberEpoch(), moving, 8, false)).error())
                .isPresent();
        long now = assigned(heartbeat("b", b.memberEpoch(), List.of())).memberEpoch();
        assertThat(outcome(commit("b", now, moving, 8, false)).offset()).contains(8L);
    }

    @Test
    void offsetIsRewoundOnlyIfAllowed() {
        assertThat(outcome(commit("", 0, 0, 5, false)).offset()).contains(5L);
        assertThat(outcome(commit("", 0, 0, 3, false)).offset()).contains(5L);
        assertThat(outcome(commit("", 0, 0, 3, true)).offset()).contains(3L);
        GroupReply.Offsets offsets = (GroupReply.Offsets) handle(new GroupCommand.FetchOffsets(G, "", 0));
        assertThat(offsets.offsets()).containsExactly(new GroupReply.OffsetEntry(p(0), new OffsetAndMetadata(3, "x")));
        assertThat(offsets.topicNames()).containsEntry(7L, "t");
    }

    @Test
    void duplicateInstanceIdIsRejected() {
        join("a", instance("i"));

        assertThat(errorOf(join("b", instance("i")))).isEqualTo(new ApiError.InstanceIdInUse(G, "i", "a"));
        advance(SESSION);
        assertThat(assigned(join("b", instance("i"))).assignment()).hasSize(4);
    }

    @Test
    void returningStaticMemberKeepsPartitionsWithoutRebalance() {
        GroupReply.Assigned other = assigned(join("o", of("t")));
        join("a", instance("i"));
        GroupReply.Assigned half = assigned(heartbeat("o", other.memberEpoch(), other.assignment()));
        heartbeat("o", half.memberEpoch(), half.assignment());
        GroupReply.Assigned a = assigned(heartbeat("a", 2, List.of()));

        handle(new GroupCommand.Leave(G, "a", true));
        advance(SESSION - 1);
        assertThat(assigned(heartbeat("o", half.memberEpoch(), half.assignment()))
                        .memberEpoch())
                .isEqualTo(half.memberEpoch());
        assertThat(errorOf(heartbeat("a", a.memberEpoch(), List.of()))).isInstanceOf(ApiError.UnknownMember.class);
        GroupReply.Assigned rejoined = assigned(join("a2", instance("i")));

        assertThat(rejoined.assignment()).isEqualTo(a.assignment());
        assertThat(assigned(heartbeat("o", half.memberEpoch(), half.assignment()))
                        .memberEpoch())
                .isEqualTo(half.memberEpoch());
    }

    @Test
    void staticMemberIsReplacedIfItDoesNotReturn() {
        join("a", instance("i"));
        handle(new GroupCommand.Leave(G, "a", true));
        GroupReply.Assigned b = assigned(join("b", of("t")));
        assertThat(b.assignment()).hasSize(2);

        advance(SESSION - 1);
        b = assigned(heartbeat("b", b.memberEpoch(), b.assignment()));
        assertThat(b.assignment()).hasSize(2);
        advance(1);

        assertThat(assigned(heartbeat("b", b.memberEpoch(), b.assignment())).assignment())
                .hasSize(4);
    }

    @Test
    void pausedMemberLosesPartitionsAfterSessionTimeout() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        GroupReply.Assigned b = assigned(join("b", of("t")));
        advance(SESSION - 1);
        b = assigned(heartbeat("b", b.memberEpoch(), b.assignment()));
        advance(1);

        assertThat(errorOf(heartbeat("a", a.memberEpoch(), a.assignment())))
                .isEqualTo(new ApiError.UnknownMember(G, "a"));
        assertThat(errorOf(commit("a", a.memberEpoch(), 0, 1, false))).isEqualTo(new ApiError.UnknownMember(G, "a"));
        assertThat(assigned(heartbeat("b", b.memberEpoch(), b.assignment())).assignment())
                .hasSize(4);
    }

    @Test
    void revocationTimeoutTakesOnlyRevokedPartitions() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        GroupReply.Assigned b = assigned(join("b", of("t")));
        GroupReply.Assigned half = assigned(heartbeat("a", a.memberEpoch(), a.assignment()));
        heartbeat("a", half.memberEpoch(), a.assignment()); // acknowledges the revocation but keeps the partitions
        for (int i = 0; i < 11; i++) {
            advance(REBALANCE / 12);
            heartbeat("a", half.memberEpoch(), a.assignment());
            b = assigned(heartbeat("b", b.memberEpoch(), b.assignment()));
            assertThat(b.assignment()).isEmpty();
        }
        advance(REBALANCE / 12);

        assertThat(assigned(heartbeat("b", b.memberEpoch(), List.of())).assignment())
                .hasSize(2);
        assertThat(assigned(heartbeat("a", half.memberEpoch(), a.assignment())).assignment())
                .isEqualTo(half.assignment());
    }

    @Test
    void failoverRestartsSessionsAndKeepsAssignments() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        join("b", of("t"));
        GroupReply.Assigned half = assigned(heartbeat("a", a.memberEpoch(), a.assignment()));
        now += 10 * SESSION; // no coordinator runs during this time
        machine = newMachine();
        advance(SESSION);

        assertThat(assigned(heartbeat("a", half.memberEpoch(), half.assignment())))
                .isEqualTo(half);
        assertThat(assigned(heartbeat("b", 2, List.of())).assignment()).hasSize(2);
    }

    /** The member's next heartbeat may reach the deposed coordinator, and be the last one that gets a response. */
    @Test
    void heartbeatDoesNotShortenFailoverGracePeriod() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        machine = newMachine();
        heartbeat("a", a.memberEpoch(), a.assignment());
        advance(SESSION + LIMITS.deposedMillisMax() - 1);
        assertThat(committed.group(G).orElseThrow().members()).containsKey("a");
        advance(1);
        assertThat(committed.group(G).orElseThrow().members()).isEmpty();
    }

    /** Regression test for seed 589 of the simulation with Raft. */
    @Test
    void duplicateJoinAfterExpiryDoesNotReviveOldEpoch() {
        GroupReply.Assigned a = assigned(join("a", of("t")));
        advance(SESSION);
        join("b", of("t"));
        join("a", of("t"));

        assertThat(errorOf(heartbeat("a", a.memberEpoch(), a.assignment())))
                .isInstanceOf(ApiError.FencedMemberEpoch.class);
    }

    @Test
    void clockJumpBetweenCoordinatorsExpiresNothing() {
        commit("", 0, 0, 5, false);
        long epoch = assigned(join("a", of("t"))).memberEpoch();
        now += 100 * WEEK;
        machine = newMachine();
        advance(0);
        assertThat(assigned(heartbeat("a", epoch, List.of())).memberEpoch()).isEqualTo(epoch);
        now = 3;
        machine = newMachine();
        advance(0);

        assertThat(assigned(heartbeat("a", epoch, List.of())).memberEpoch()).isEqualTo(epoch);
        assertThat(machine.table().group(G).orElseThrow().offsets()).hasSize(1);
    }

    @Test
    void emptyGroupExpiresAfterRetentionAcrossFailovers() {
        commit("", 0, 0, 5, false);
        for (int hour = 1; hour <= 7 * 24 - 2; hour++) {
            advance(3_600_000);
            if (hour % 50 == 0) {
                machine = newMachine();
            }
        }
        assertThat(machine.table().group(G)).isPresent();
        advance(3_600_000);
        advance(3_600_000);
        assertThat(machine.table().group(G)).isEmpty();
        assertThat(machine.nextDeadlineMillis()).isEmpty();
    }

    @Test
    void emptyGroupDoesNotExpireWhileOffsetsAreCommitted() {
        for (int day = 0; day < 30; day++) {
            commit("", 0, 0, day, false);
            for (int hour = 0; hour < 24; hour++) {
                advance(3_600_000);
            }
        }
        assertThat(machine.table().group(G)).isPresent();
    }

    @Test
    void assignmentFollowsTopicCreationAndDeletion() {
        GroupReply.Assigned a = assigned(join("a", matching("t|new.*")));
        commit("a", a.memberEpoch(), 1, 5, false);
        topics = new TopicsSnapshot(
                List.of(
                        new TopicsSnapshot.Topic("t", 7, List.of(Set.of(), Set.of(), Set.of(), Set.of())),
                        new TopicsSnapshot.Topic("newer", 12, List.of(Set.of())),
                        new TopicsSnapshot.Topic("other", 13, List.of(Set.of()))),
                14);
        machine.topicsChanged(topics, now).records().forEach(committed::apply);
        GroupReply.Assigned more = assigned(heartbeat("a", a.memberEpoch(), a.assignment()));
        assertThat(more.assignment()).hasSize(5).contains(new PartitionKey(12, 0));
        assertThat(more.topicNames()).containsEntry(12L, "newer");

        topics = new TopicsSnapshot(List.of(new TopicsSnapshot.Topic("newer", 12, List.of(Set.of()))), 15);
        machine.topicsChanged(topics, now).records().forEach(committed::apply);
        assertThat(machine.table().group(G).orElseThrow().offsets()).isEmpty();
        assertThat(assigned(heartbeat("a", more.memberEpoch(), more.assignment()))
                        .assignment())
                .containsExactly(new PartitionKey(12, 0));
    }

    @Test
    void offsetsOfTopicNewerThanMetadataAreKept() {
        commit("", 0, 0, 5, false);
        topics = new TopicsSnapshot(List.of(), 6); // the metadata is older than the topic
        machine.topicsChanged(topics, now).records().forEach(committed::apply);

        assertThat(machine.table().group(G).orElseThrow().offsets()).hasSize(1);
    }

    @Test
    void memberAheadOfCoordinatorGetsRetriableError() {
        long epoch = assigned(join("a", of("t"))).memberEpoch();

        assertThat(errorOf(handle(new GroupCommand.FetchOffsets(G, "a", epoch + 1))))
                .isInstanceOf(ApiError.CoordinatorUnavailable.class);
        assertThat(errorOf(heartbeat("a", epoch + 1, List.of()))).isInstanceOf(ApiError.CoordinatorUnavailable.class);
        assertThat(errorOf(commit("a", epoch + 1, 0, 5, false))).isInstanceOf(ApiError.CoordinatorUnavailable.class);
    }

    /** The member may never receive the response, and would keep processing according to the old timeouts. */
    @Test
    void memberCannotShortenItsTimeouts() {
        long epoch = assigned(join("a", of("t"))).memberEpoch();
        MemberSettings shorter = new MemberSettings(
                new TreeSet<>(Set.of("t")), "", "", "", "", SESSION - 1, REBALANCE - 1, Optional.empty());
        assigned(handle(new GroupCommand.Heartbeat(G, "a", epoch, Optional.of(shorter), new TreeSet<>())));
        assertThat(machine.table()
                        .group(G)
                        .flatMap(group -> group.member("a"))
                        .orElseThrow()
                        .settings())
                .isEqualTo(of("t"));
    }
}
