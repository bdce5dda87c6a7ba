package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.Authorizer;
import io.millrace.protocol.PartitionKey;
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
        var limits = new GroupStateMachine.Limits(3, 5, 1_000_000_000, 2_000);
        var loaded = new GroupStateMachine(table, AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, now);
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
        var changes = new GroupCommand.SettingsChanges(
                instance,
                Optional.empty(),
                epoch == 0 ? Optional.of(REBALANCE) : Optional.empty(),
                epoch == 0 ? Optional.of(new TreeSet<>(Set.of("t"))) : Optional.empty(),
                Optional.empty(),
                Optional.empty());
        return handle(new GroupCommand.ConsumerHeartbeat(
                G, member, epoch, "client", new MemberSettings.Subscriber("u", "h"), SESSION, changes, owned));
    }

    private GroupReply.Assigned join(String member) {
        return assigned(send(member, 0, "", Optional.of(Set.of())));
    }

    private GroupReply heartbeat(String member, long epoch) {
        return send(member, epoch, "", Optional.empty());
    }

    private GroupReply report(String member, long epoch, Collection<PartitionKey> owned) {
        return send(member, epoch, "", Optional.of(new TreeSet<>(owned)));
    }

    private GroupReply commit(String member, long epoch, PartitionKey partition) {
        var offset = new GroupCommand.PartitionOffset(partition, "t", new OffsetAndMetadata(5, ""));
        return handle(new GroupCommand.Commit(G, member, epoch, List.of(offset), true));
    }

    private GroupReply joinNatively(String member) {
        var settings = new MemberSettings(new TreeSet<>(Set.of("t")), "", "", "", "", SESSION, 1, Optional.empty());
        return handle(new GroupCommand.Heartbeat(G, member, 0, Optional.of(settings), Set.of()));
    }

    /** Returns the assignment of a response that must include it. */
    private static GroupReply.Assigned assigned(GroupReply reply) {
        assertThat(((GroupReply.ConsumerAssigned) reply).mustBeSent()).isTrue();
        return ((GroupReply.ConsumerAssigned) reply).current();
    }

    private static void assertUnchanged(GroupReply reply) {
        assertThat(((GroupReply.ConsumerAssigned) reply).mustBeSent()).isFalse();
    }

    private static ApiError errorOf(GroupReply reply) {
        return ((GroupReply.Rejected) reply).error();
    }

    @Test
    void epochAdvancesAndPartitionMovesOnlyAfterTheOwnerReportsItsRevocation() {
        GroupReply.Assigned a = join("a");
        GroupReply.Assigned b = join("b");
        assertThat(b.assignment()).isEmpty();

        GroupReply.Assigned half = assigned(heartbeat("a", a.memberEpoch()));
        assertThat(half.assignment()).hasSize(1);
        assertThat(half.memberEpoch()).isEqualTo(a.memberEpoch());
        // Absent partitions mean unchanged, not none.
        assertThat(assigned(heartbeat("a", a.memberEpoch()))).isEqualTo(half);
        assertThat(assigned(report("a", a.memberEpoch(), a.assignment()))).isEqualTo(half);
        assertUnchanged(heartbeat("b", b.memberEpoch()));

        assertThat(assigned(report("a", a.memberEpoch(), half.assignment())).memberEpoch())
                .isGreaterThan(a.memberEpoch());
        assertThat(assigned(heartbeat("b", b.memberEpoch())).assignment())
                .hasSize(1)
                .doesNotContainAnyElementsOf(half.assignment());
    }

    @Test
    void lostResponseIsRepeatedAfterFailoverUnlessTheMemberClaimsAReleasedPartition() {
        GroupReply.Assigned a = join("a");
        join("b");
        GroupReply.Assigned half = assigned(heartbeat("a", a.memberEpoch()));
        GroupReply.Assigned lost = assigned(report("a", a.memberEpoch(), half.assignment()));
        machine = load();

        assertThat(errorOf(report("a", a.memberEpoch(), a.assignment())))
                .isInstanceOf(ApiError.FencedMemberEpoch.class);
        assertThat(assigned(report("a", a.memberEpoch(), half.assignment()))).isEqualTo(lost);
        assertUnchanged(heartbeat("a", lost.memberEpoch()));
        assertThat(errorOf(heartbeat("a", a.memberEpoch()))).isInstanceOf(ApiError.FencedMemberEpoch.class);
        assertThat(errorOf(heartbeat("a", lost.memberEpoch() + 1))).isInstanceOf(ApiError.FencedMemberEpoch.class);
    }

    @Test
    void memberThatDoesNotRevokeInTimeIsFencedAndCanRejoinWithItsId() {
        GroupReply.Assigned a = join("a");
        GroupReply.Assigned b = join("b");
        heartbeat("a", a.memberEpoch());
        advance(REBALANCE - 1);
        assertThat(assigned(heartbeat("a", a.memberEpoch())).assignment()).hasSize(1);
        advance(1);

        assertThat(errorOf(heartbeat("a", a.memberEpoch()))).isEqualTo(new ApiError.UnknownMember(G, "a"));
        assertThat(assigned(heartbeat("b", b.memberEpoch())).assignment()).hasSize(2);
        assertThat(join("a").assignment()).isEmpty();
        assertThat(errorOf(commit("a", a.memberEpoch(), a.assignment().get(0))))
                .isInstanceOf(ApiError.FencedMemberEpoch.class);
    }

    /** The join may be a delayed duplicate, while the member still processes its partitions. */
    @Test
    void repeatedJoinReleasesNothing() {
        GroupReply.Assigned a = join("a");
        GroupReply.Assigned b = join("b");
        heartbeat("a", a.memberEpoch());

        assertThat(join("a").memberEpoch()).isGreaterThan(a.memberEpoch());
        assertUnchanged(heartbeat("b", b.memberEpoch()));
    }

    @Test
    void staticMemberKeepsItsPartitionsAcrossARestart() {
        GroupReply.Assigned first = assigned(send("a", 0, "i", Optional.empty()));
        GroupReply.Assigned b = join("b");
        GroupReply.Assigned half = assigned(heartbeat("a", first.memberEpoch()));
        report("a", first.memberEpoch(), half.assignment());
        b = assigned(heartbeat("b", b.memberEpoch()));
        assertThat(errorOf(send("a2", 0, "i", Optional.empty()))).isEqualTo(new ApiError.InstanceIdInUse(G, "i", "a"));

        handle(new GroupCommand.Leave(G, "a", true));
        assertUnchanged(heartbeat("b", b.memberEpoch()));
        assertThat(assigned(send("a2", 0, "i", Optional.empty())).assignment()).isEqualTo(half.assignment());
        assertUnchanged(heartbeat("b", b.memberEpoch()));
        assertThat(errorOf(send("a", first.memberEpoch(), "i", Optional.empty())))
                .isEqualTo(new ApiError.InstanceIdInUse(G, "i", "a2"));
    }

    @Test
    void earlierEpochCommitsOnlyPartitionsThatAreStillHeldAndFetchesNothing() {
        GroupReply.Assigned a = join("a");
        join("b");
        List<PartitionKey> kept = assigned(heartbeat("a", a.memberEpoch())).assignment();
        PartitionKey moved = new PartitionKey(7, 1 - kept.get(0).partition());
        assertThat(commit("a", a.memberEpoch(), moved)).isInstanceOf(GroupReply.OffsetsCommitted.class);
        long epoch = assigned(report("a", a.memberEpoch(), kept)).memberEpoch();

        assertThat(commit("a", a.memberEpoch(), kept.get(0))).isInstanceOf(GroupReply.OffsetsCommitted.class);
        assertThat(errorOf(commit("a", a.memberEpoch(), moved))).isInstanceOf(ApiError.FencedMemberEpoch.class);
        assertThat(errorOf(handle(new GroupCommand.FetchOffsets(G, "a", a.memberEpoch()))))
                .isInstanceOf(ApiError.FencedMemberEpoch.class);
        assertThat(handle(new GroupCommand.FetchOffsets(G, "a", epoch))).isInstanceOf(GroupReply.Offsets.class);
    }

    @Test
    void groupSwitchesProtocolOnlyWhenEmptyAndKeepsItsOffsets() {
        GroupReply.Assigned a = join("a");
        commit("a", a.memberEpoch(), a.assignment().get(0));
        assertThat(errorOf(joinNatively("n")).toString()).contains(GroupCommand.PROTOCOL_FIELD);

        advance(SESSION);
        assertThat(joinNatively("n")).isInstanceOf(GroupReply.Assigned.class);
        assertThat(errorOf(send("a", 0, "", Optional.empty())).toString()).contains(GroupCommand.PROTOCOL_FIELD);
        assertThat(log.group(G).orElseThrow().offsets()).hasSize(1);
    }

    @Test
    void damagedGroupRejectsClientsUntilItIsDeleted() {
        GroupReply.Assigned a = join("a");
        log.apply(new CoordinatorRecord.GroupDamaged(G));
        machine = load(); // from the records of a checkpoint

        assertThat(errorOf(heartbeat("a", a.memberEpoch()))).isInstanceOf(ApiError.CoordinatorUnavailable.class);
        assertThat(errorOf(handle(new GroupCommand.FetchOffsets(G, "", 0))))
                .isInstanceOf(ApiError.CoordinatorUnavailable.class);
        assertThat(handle(new GroupCommand.FetchOffsets("other", "", 0))).isInstanceOf(GroupReply.Offsets.class);
        assertThat(handle(new GroupCommand.Describe(G))).isInstanceOf(GroupReply.Described.class);

        advance(2 * SESSION);
        assertThat(handle(new GroupCommand.Delete(G))).isInstanceOf(GroupReply.Done.class);
        assertThat(join("a").assignment()).hasSize(2);
    }
}
