package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.node.security.Authorizer;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.HeartbeatResponse;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class KafkaConsumerMembershipTest {
    private static final String G = "g";
    private static final long SESSION = 45_000;
    private static final long REBALANCE = 10_000;
    private static final TopicsSnapshot TOPICS =
            new TopicsSnapshot(List.of(new TopicsSnapshot.Topic("t", 7, Collections.nCopies(2, Set.of()))), 9);

    private final GroupTable log = new GroupTable();
    private long now = 1_000;
    private GroupStateMachine machine = load();

    private GroupStateMachine load() {
        GroupTable table = new GroupTable();
        log.records().forEach(table::apply);
        var limits = new GroupStateMachine.Limits(5, 1_000_000_000, 2_000);
        var loaded = new GroupStateMachine(table, AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, now, now);
        loaded.topicsChanged(TOPICS, now).records().forEach(log::apply);
        return loaded;
    }

    private GroupReply handle(GroupCommand command) {
        var decision = machine.handle(command, now);
        decision.records().forEach(log::apply);
        assertThat(machine.table()).isEqualTo(log);
        return decision.reply();
    }

    private void advance(long millis) {
        now += millis;
        machine.expire(now).records().forEach(log::apply);
    }

    private GroupReply send(String member, long epoch, String instance, Optional<Set<PartitionKey>> owned) {
        var changes = GroupFixtures.settingsChanges(
                instance,
                epoch == 0 ? Optional.of(REBALANCE) : Optional.empty(),
                epoch == 0 ? Optional.of(new TreeSet<>(Set.of("t"))) : Optional.empty(),
                Optional.empty());
        return handle(GroupFixtures.consumerHeartbeat(
                G, member, epoch, "client", new MemberSettings.Subscriber("u", "h"), SESSION, changes, owned));
    }

    private HeartbeatResponse join(String member) {
        return assigned(send(member, 0, "", Optional.of(Set.of())));
    }

    private GroupReply heartbeat(String member, long epoch) {
        return send(member, epoch, "", Optional.empty());
    }

    private GroupReply report(String member, long epoch, Collection<PartitionKey> owned) {
        return send(member, epoch, "", Optional.of(new TreeSet<>(owned)));
    }

    private GroupReply commit(String member, long epoch, PartitionKey partition) {
        var offset = GroupMessages.partitionOffset(partition, "t", new OffsetAndMetadata(5, ""));
        return handle(GroupFixtures.commit(G, member, epoch, List.of(offset), true));
    }

    private GroupReply joinAsMillraceMember(String member) {
        var settings = new MemberSettings(new TreeSet<>(Set.of("t")), "", "", "", "", SESSION, 1, Optional.empty());
        return handle(GroupFixtures.heartbeat(G, member, 0, Optional.of(settings), Set.of()));
    }

    /** Returns the assignment of a response that must include it. */
    private static HeartbeatResponse assigned(GroupReply reply) {
        assertThat(GroupFixtures.expect(reply, GroupReply.ConsumerAssigned.class)
                        .getMustBeSent())
                .isTrue();
        return GroupFixtures.expect(reply, GroupReply.ConsumerAssigned.class).getCurrent();
    }

    private static void assertUnchanged(GroupReply reply) {
        assertThat(GroupFixtures.expect(reply, GroupReply.ConsumerAssigned.class)
                        .getMustBeSent())
                .isFalse();
    }

    private static ApiError errorOf(GroupReply reply) {
        return GroupFixtures.errorOf(reply);
    }

    @Test
    void epochAdvancesAndPartitionMovesOnlyAfterTheOwnerReportsItsRevocation() {
        HeartbeatResponse a = join("a");
        HeartbeatResponse b = join("b");
        assertThat(GroupFixtures.assignment(b)).isEmpty();

        HeartbeatResponse half = assigned(heartbeat("a", a.getMemberEpoch()));
        assertThat(GroupFixtures.assignment(half)).hasSize(1);
        assertThat(half.getMemberEpoch()).isEqualTo(a.getMemberEpoch());
        // Absent partitions mean unchanged, not none.
        assertThat(assigned(heartbeat("a", a.getMemberEpoch()))).isEqualTo(half);
        assertThat(assigned(report("a", a.getMemberEpoch(), GroupFixtures.assignment(a))))
                .isEqualTo(half);
        assertUnchanged(heartbeat("b", b.getMemberEpoch()));

        assertThat(assigned(report("a", a.getMemberEpoch(), GroupFixtures.assignment(half)))
                        .getMemberEpoch())
                .isGreaterThan(a.getMemberEpoch());
        assertThat(GroupFixtures.assignment(assigned(heartbeat("b", b.getMemberEpoch()))))
                .hasSize(1)
                .doesNotContainAnyElementsOf(GroupFixtures.assignment(half));
    }

    @Test
    void lostResponseIsRepeatedAfterFailoverUnlessTheMemberClaimsAReleasedPartition() {
        HeartbeatResponse a = join("a");
        join("b");
        HeartbeatResponse half = assigned(heartbeat("a", a.getMemberEpoch()));
        HeartbeatResponse lost = assigned(report("a", a.getMemberEpoch(), GroupFixtures.assignment(half)));
        machine = load();

        assertThat(errorOf(report("a", a.getMemberEpoch(), GroupFixtures.assignment(a))))
                .isInstanceOf(GroupError.FencedMemberEpoch.class);
        assertThat(assigned(report("a", a.getMemberEpoch(), GroupFixtures.assignment(half))))
                .isEqualTo(lost);
        assertUnchanged(heartbeat("a", lost.getMemberEpoch()));
        assertThat(errorOf(heartbeat("a", a.getMemberEpoch()))).isInstanceOf(GroupError.FencedMemberEpoch.class);
        assertThat(errorOf(heartbeat("a", lost.getMemberEpoch() + 1))).isInstanceOf(GroupError.FencedMemberEpoch.class);
    }

    /** A deposed coordinator cannot commit the barrier, and so cannot return a partition that was released since. */
    @Test
    void fullHeartbeatGetsTheAssignmentAfterABarrier() {
        HeartbeatResponse a = join("a");
        var changes =
                GroupFixtures.settingsChanges("", Optional.of(REBALANCE), Optional.of(Set.of("t")), Optional.empty());
        var client = new MemberSettings.Subscriber("u", "h");
        var decision = machine.handle(
                GroupFixtures.consumerHeartbeat(
                        G, "a", a.getMemberEpoch(), "client", client, SESSION, changes, Optional.of(Set.of())),
                now);
        assertThat(assigned(decision.reply())).isEqualTo(a);
        assertThat(decision.records()).containsExactly(GroupRecords.barrier(G));
    }

    @Test
    void memberThatDoesNotRevokeInTimeIsFencedAndCanRejoinWithItsId() {
        HeartbeatResponse a = join("a");
        HeartbeatResponse b = join("b");
        heartbeat("a", a.getMemberEpoch());
        advance(REBALANCE - 1);
        assertThat(GroupFixtures.assignment(assigned(heartbeat("a", a.getMemberEpoch()))))
                .hasSize(1);
        advance(1);

        assertThat(errorOf(heartbeat("a", a.getMemberEpoch()))).isEqualTo(new GroupError.UnknownMember(G, "a"));
        assertThat(GroupFixtures.assignment(assigned(heartbeat("b", b.getMemberEpoch()))))
                .hasSize(2);
        assertThat(GroupFixtures.assignment(join("a"))).isEmpty();
        assertThat(errorOf(commit(
                        "a", a.getMemberEpoch(), GroupFixtures.assignment(a).get(0))))
                .isInstanceOf(GroupError.FencedMemberEpoch.class);
    }

    /** The join may be a delayed duplicate, while the member still processes its partitions. */
    @Test
    void repeatedJoinReleasesNothing() {
        HeartbeatResponse a = join("a");
        HeartbeatResponse b = join("b");
        heartbeat("a", a.getMemberEpoch());

        assertThat(join("a").getMemberEpoch()).isGreaterThan(a.getMemberEpoch());
        assertUnchanged(heartbeat("b", b.getMemberEpoch()));
    }

    @Test
    void staticMemberKeepsItsPartitionsAcrossARestart() {
        HeartbeatResponse first = assigned(send("a", 0, "i", Optional.empty()));
        HeartbeatResponse b = join("b");
        HeartbeatResponse half = assigned(heartbeat("a", first.getMemberEpoch()));
        report("a", first.getMemberEpoch(), GroupFixtures.assignment(half));
        b = assigned(heartbeat("b", b.getMemberEpoch()));
        assertThat(errorOf(send("a2", 0, "i", Optional.empty())))
                .isEqualTo(new GroupError.InstanceIdInUse(G, "i", "a"));

        handle(GroupFixtures.leave(G, "a", true));
        assertUnchanged(heartbeat("b", b.getMemberEpoch()));
        assertThat(GroupFixtures.assignment(assigned(send("a2", 0, "i", Optional.empty()))))
                .isEqualTo(GroupFixtures.assignment(half));
        assertUnchanged(heartbeat("b", b.getMemberEpoch()));
        assertThat(errorOf(send("a", first.getMemberEpoch(), "i", Optional.empty())))
                .isEqualTo(new GroupError.InstanceIdInUse(G, "i", "a2"));
    }

    @Test
    void earlierEpochCommitsOnlyPartitionsThatAreStillHeldAndFetchesNothing() {
        HeartbeatResponse a = join("a");
        join("b");
        List<PartitionKey> kept = GroupFixtures.assignment(assigned(heartbeat("a", a.getMemberEpoch())));
        PartitionKey moved = new PartitionKey(7, 1 - kept.get(0).partition());
        assertThat(commit("a", a.getMemberEpoch(), moved)).matches(GroupReply::hasOffsetsCommitted);
        long epoch = assigned(report("a", a.getMemberEpoch(), kept)).getMemberEpoch();

        assertThat(commit("a", a.getMemberEpoch(), kept.get(0))).matches(GroupReply::hasOffsetsCommitted);
        assertThat(errorOf(commit("a", a.getMemberEpoch(), moved))).isInstanceOf(GroupError.FencedMemberEpoch.class);
        assertThat(errorOf(handle(GroupFixtures.fetchOffsets(G, "a", a.getMemberEpoch()))))
                .isInstanceOf(GroupError.FencedMemberEpoch.class);
        assertThat(handle(GroupFixtures.fetchOffsets(G, "a", epoch))).matches(GroupReply::hasOffsets);
    }

    @Test
    void groupSwitchesProtocolOnlyWhenEmptyAndKeepsItsOffsets() {
        HeartbeatResponse a = join("a");
        commit("a", a.getMemberEpoch(), GroupFixtures.assignment(a).get(0));
        assertThat(errorOf(joinAsMillraceMember("n")).toString()).contains(GroupMessages.PROTOCOL_FIELD);

        advance(SESSION);
        assertThat(joinAsMillraceMember("n")).matches(GroupReply::hasAssigned);
        assertThat(errorOf(send("a", 0, "", Optional.empty())).toString()).contains(GroupMessages.PROTOCOL_FIELD);
        assertThat(log.group(G).orElseThrow().offsets()).hasSize(1);
    }

    @Test
    void damagedGroupRejectsClientsUntilItIsDeleted() {
        HeartbeatResponse a = join("a");
        log.apply(GroupRecords.damaged(G));
        machine = load(); // from the records of a checkpoint

        assertThat(errorOf(heartbeat("a", a.getMemberEpoch()))).isInstanceOf(RequestError.CoordinatorUnavailable.class);
        assertThat(errorOf(handle(GroupFixtures.fetchOffsets(G, "", 0))))
                .isInstanceOf(RequestError.CoordinatorUnavailable.class);
        assertThat(handle(GroupFixtures.fetchOffsets("other", "", 0))).matches(GroupReply::hasOffsets);
        assertThat(handle(GroupFixtures.describe(G))).matches(GroupReply::hasDescribed);

        advance(2 * SESSION);
        assertThat(handle(GroupFixtures.delete(G))).matches(GroupReply::hasDone);
        assertThat(GroupFixtures.assignment(join("a"))).hasSize(2);
    }
}
