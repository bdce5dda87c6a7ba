package io.millrace.coordinator.group;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.common.memory.MemoryPool;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicFixtures;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupFixtures;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.GroupRecords;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.coordinator.group.state.GroupTable;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.Authorizer;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Tests fair shares and the binding of members. The coordinator replays its encoded log for each command. */
class GroupAdmissionTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);
    private static final RecordCodec<KeyedRecord<StoredGroupRecord>> CODEC = GroupRecords.CODEC;

    private long poolBytes = 1_000_000;

    private final List<KeyedRecord<StoredGroupRecord>> log = new ArrayList<>();

    @Test
    void distinctPatternsOfEachGroupShareACapacity() throws IOException {
        String costly = ".?".repeat(120);
        for (int i = 0; i < 14; i++) {
            accept(EVE, subscribe("a", "m" + i, costly + i));
        }

        reject(RequestError.FairShareExceeded.class, subscribe("a", "n", costly), subscribe("b", "n", costly + 0));
        reject(RequestError.InvalidRequest.class, subscribe("a", "n", "({2}"));
        accept(EVE, subscribe("a", "same", costly + 0));
        accept(EVE, GroupFixtures.leave("a", "m1", false), subscribe("a", "n", costly));
        accept(BOB, subscribe("b", "m", costly));
    }

    @Test
    void groupsOfAllProtocolsShareOneFairShare() throws IOException {
        accept(
                EVE,
                heartbeat("a", "m", "", 0),
                consumerHeartbeat("b", "m", "", 0),
                join("c", "m", ""),
                commit("d", "", 0, ""));
        for (int i = 0; i < 10; i++) {
            accept(EVE, commit("more" + i, "", 0, ""));
        }
        leaveNoSpaceFor(EVE, "consumer_group_bytes");
        reject(
                RequestError.FairShareExceeded.class,
                heartbeat("e", "m", "", 0),
                consumerHeartbeat("e", "m", "", 0),
                join("e", "m", ""),
                commit("e", "", 0, ""),
                inTransaction(commit("e", "", -1, ""), true));
        accept(EVE, GroupFixtures.delete("d"), commit("e", "", 0, ""));
        accept(BOB, commit("f", "", 0, ""));
    }

    @Test
    void groupKeepsWorkingWhenOffsetsHaveFilledTheShare() throws IOException {
        String metadata = "x".repeat(4_000);
        accept(Owner.NONE, commit("adopted", "", 0, ""));
        accept(EVE, commit("adopted", "", 0, metadata));
        for (int i = 0; i < 20; i++) {
            accept(EVE, commit("g" + i, "", 0, metadata));
        }
        leaveNoSpaceFor(EVE, "consumer_group_bytes");
        String longer = metadata + metadata;

        reject(
                RequestError.FairShareExceeded.class,
                commit("new", "", 0, ""),
                commit("adopted", "", 0, longer),
                inTransaction(commit("g0", "", -1, longer), false));
        accept(EVE, commit("adopted", "", 0, metadata), inTransaction(commit("g0", "", -1, metadata), false));
        accept(EVE, GroupFixtures.endTransaction("g0", 1, 1, true));
        accept(EVE, heartbeat("g1", "m", "", 0), consumerHeartbeat("g2", "m", "", 0), join("g3", "m", ""));
    }

    @Test
    void existingMembersKeepWorkingWhenMembersHaveFilledTheShare() throws IOException {
        for (int i = 0; i < 20; i++) {
            accept(EVE, heartbeat("a", "m" + i, "", 0));
        }
        leaveNoSpaceFor(EVE, "group_member_bytes");

        reject(RequestError.FairShareExceeded.class, heartbeat("a", "n", "", 0));
        accept(EVE, heartbeat("a", "m0", "", 1), commit("b", "", 0, ""));
        accept(BOB, heartbeat("a", "n", "", 0));
    }

    /** Shrinks the pool until the owner's share of a kind is hardly more than it holds. */
    private void leaveNoSpaceFor(Owner owner, String kind) throws IOException {
        GroupStateMachine machine = load(log);
        for (poolBytes = 0; joinPool(machine).kind(kind).available(owner.account()) == 0; ) {
            poolBytes += 100;
        }
    }

    private MemoryPool joinPool(GroupStateMachine machine) {
        MemoryPool pool = new MemoryPool("pool", poolBytes);
        machine.capacities().forEach(capacity -> capacity.join(pool));
        return pool;
    }

    @Test
    void memberWithServerSideAssignmentBelongsToItsPrincipal() throws IOException {
        accept(BOB, heartbeat("a", "m", "i", 0), consumerHeartbeat("b", "m", "i", 0));
        reject(
                GroupError.UnknownMember.class,
                heartbeat("a", "m", "i", 1),
                consumerHeartbeat("b", "m", "", 0),
                consumerHeartbeat("b", "m", "", 1));
        for (String group : List.of("a", "b")) {
            rejectCommits(group);
            reject(GroupError.UnknownMember.class, GroupFixtures.leave(group, "m", false));
            accept(BOB, GroupFixtures.leave(group, "m", true));
        }
        reject(GroupError.InstanceIdInUse.class, heartbeat("a", "n", "i", 0), consumerHeartbeat("b", "n", "i", 0));
        accept(BOB, heartbeat("a", "n", "i", 0), consumerHeartbeat("b", "m", "i", 0));
        rejectCommits("b");
    }

    @Test
    void classicMemberBelongsToItsPrincipalButAnOperatorCanRemoveIt() throws IOException {
        var member = ClassicMessages.identity("m", "");
        var sync = GroupFixtures.classic("g", ClassicFixtures.sync(member, 1, "", "", Map.of()));
        var heartbeat = GroupFixtures.classic("g", ClassicFixtures.heartbeat(member, 1));
        var leave = GroupFixtures.classic("g", ClassicMessages.leave(List.of(ClassicMessages.identity("", "i"))));
        accept(BOB, join("g", "m", "i"));
        reject(SecurityError.NotAuthorized.class, join("g", "m", ""), join("g", "n", "i"), sync, heartbeat, leave);
        rejectCommits("g");
        accept(BOB, sync, heartbeat, inTransaction(commit("g", "", -1, ""), false));
        accept(EVE, inTransaction(commit("g", "m", 1, ""), true));
        accept(Owner.NONE, leave);
        accept(EVE, join("g", "n", "i"));
    }

    @Test
    void emptyGroupIdAndTimeoutsSurviveACheckpoint() throws IOException {
        accept(
                BOB,
                commit("", "", -1, ""),
                GroupCommand.newBuilder()
                        .setConfigure(GroupCommand.Configure.newBuilder()
                                .setGroup("a")
                                .setSessionMillis(9)
                                .setHeartbeatMillis(3)
                                .setDefaults(StoredConsumerTimeouts.newBuilder()
                                        .setSessionMillis(2)
                                        .setHeartbeatMillis(1)
                                        .build()))
                        .build());
        GroupStateMachine machine = load(log);
        List<KeyedRecord<StoredGroupRecord>> checkpoint = new ArrayList<>();
        for (var key = machine.keyAfter(""); key.isPresent(); key = machine.keyAfter(key.get())) {
            checkpoint.addAll(machine.snapshot(key.get()));
        }

        assertThat(checkpoint)
                .containsExactlyInAnyOrderElementsOf(log)
                .noneMatch(it -> CODEC.key(it).isEmpty());
        assertThat(send(BOB, consumerHeartbeat("a", "m", "", 0)))
                .extracting("consumerAssigned.current.sessionTimeoutMillis")
                .isEqualTo(9);
    }

    @Test
    void anotherPrincipalCannotRemoveAConsumerWithLeaveGroup() throws IOException {
        accept(BOB, consumerHeartbeat("a", "m", "i", 0));
        accept(EVE, GroupFixtures.classic("a", ClassicMessages.leave(List.of(ClassicMessages.identity("", "i")))));
        accept(BOB, consumerHeartbeat("a", "m", "i", 1));
    }

    private void rejectCommits(String group) throws IOException {
        GroupCommand commit = commit(group, "m", 1, "");
        reject(
                GroupError.UnknownMember.class,
                commit,
                GroupFixtures.kafkaCommit(commit, ""),
                inTransaction(commit, false),
                inTransaction(commit(group, "", -1, ""), false));
    }

    private void accept(Owner caller, GroupCommand... commands) throws IOException {
        for (GroupCommand command : commands) {
            assertThat(send(caller, command)).as("%s", command).returns(false, GroupReply::hasRejected);
        }
    }

    private void reject(Class<? extends ApiError> error, GroupCommand... commands) throws IOException {
        for (GroupCommand command : commands) {
            assertThat(send(EVE, command))
                    .as("%s", command)
                    .extracting(reply -> GroupFixtures.errorOf(reply))
                    .isInstanceOf(error);
        }
    }

    private GroupReply send(Owner caller, GroupCommand command) throws IOException {
        GroupStateMachine machine = load(log);
        var decision = machine.handle(command, caller, 0);
        log.addAll(decision.records());
        assertThat(usage(machine))
                .isEqualTo(usage(load(log)))
                .isEqualTo(usage(load(machine.table().records())));
        return decision.reply();
    }

    private static List<CapacityUsage> usage(GroupStateMachine machine) {
        return machine.capacities().stream().map(Capacity::usage).toList();
    }

    private GroupStateMachine load(List<KeyedRecord<StoredGroupRecord>> records) throws IOException {
        GroupTable table = new GroupTable();
        for (KeyedRecord<StoredGroupRecord> record : records) {
            table.apply(CODEC.decode(CODEC.key(record), CODEC.encode(record)).orElseThrow());
        }
        var limits = new GroupStateMachine.Limits(100, 1_000_000, 0);
        var machine = new GroupStateMachine(table, AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, 0, 0);
        joinPool(machine);
        return machine;
    }

    private static GroupCommand heartbeat(String group, String member, String instance, long epoch) {
        var settings = new MemberSettings(new TreeSet<>(), "", instance, "", "", 1_000, 1_000, Optional.empty());
        return GroupFixtures.heartbeat(group, member, epoch, Optional.of(settings), Set.of());
    }

    private static GroupCommand consumerHeartbeat(String group, String member, String instance, long epoch) {
        var changes = GroupFixtures.settingsChanges(instance, Optional.of(1_000L), Optional.empty(), Optional.empty());
        return GroupFixtures.consumerHeartbeat(
                group, member, epoch, "", new MemberSettings.Subscriber("", ""), 1_000, changes, Optional.empty());
    }

    private static GroupCommand join(String group, String id, String instance) {
        var member = ClassicFixtures.member(
                id, instance, "", "", 1_000, 1_000, List.of(ClassicFixtures.protocol("range", ByteString.EMPTY)));
        return GroupFixtures.classic(
                group, ClassicFixtures.join(member, ClassicCommand.IdSource.GENERATED, "consumer", true));
    }

    private static GroupCommand commit(String group, String member, long epoch, String metadata) {
        var offset = GroupMessages.partitionOffset(new PartitionKey(7, 0), "t", new OffsetAndMetadata(1, metadata));
        return GroupFixtures.commit(group, member, epoch, List.of(offset), false);
    }

    private static GroupCommand inTransaction(GroupCommand commit, boolean forAnyMember) {
        return GroupFixtures.transactionalCommit(commit, Optional.of(""), 1, 1, forAnyMember);
    }

    private static GroupCommand subscribe(String group, String member, String pattern) {
        var settings = new MemberSettings(new TreeSet<>(), pattern, "", "", "", 1_000, 1_000, Optional.empty());
        return GroupFixtures.heartbeat(group, member, 0, Optional.of(settings), Set.of());
    }
}
