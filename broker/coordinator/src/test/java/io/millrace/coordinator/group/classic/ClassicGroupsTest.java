package io.millrace.coordinator.group.classic;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.IdSource;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicFixtures;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicGroupMetadata.Phase;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ClassicGroupsTest implements ClassicOutput {
    private static final int DELAY_MILLIS = 100;
    private static final int SESSION_MILLIS = 10_000;
    private static final int REBALANCE_MILLIS = 3_000;

    /** Enough for two full groups, each with its stored copy. */
    private final Capacity capacity = new Capacity("group_bytes", 5L * ClassicGroups.GROUP_METADATA_BYTES_MAX);

    private final ClassicGroups groups = new ClassicGroups(3, DELAY_MILLIS, capacity);
    private final Map<Long, ClassicReply> replies = new HashMap<>();
    private ClassicGroupMetadata stored = ClassicGroupMetadata.getDefaultInstance();
    private String group = "g";
    private long nowMillis;
    private long lastRequest;

    @Override
    public void store(String name, ClassicGroupMetadata metadata) {
        stored = metadata;
    }

    @Override
    public void respond(long requestId, ClassicReply reply) {
        assertThat(replies.put(requestId, reply)).isNull();
    }

    @Test
    void eachNewMemberRestartsTheInitialDelayAndTheMajorityChoosesTheProtocol() {
        long first = join("a", "", "range", "sticky", "only-a");
        advance(DELAY_MILLIS - 1);
        join("b", "", "sticky", "range");
        join("c", "", "only-c", "sticky", "range");
        advance(DELAY_MILLIS - 1);
        assertThat(replies).isEmpty();
        advance(1);

        assertThat(replies).hasSize(3);
        assertThat(stored.getProtocol()).isEqualTo("sticky");
        assertThat(Objects.requireNonNull(replies.get(first)).getJoined().getMembersList())
                .hasSize(3);
        assertError(join("d", "", "other"), ClassicError.INCONSISTENT_GROUP_PROTOCOL);
        assertError(join("d", "", "range"), ClassicError.GROUP_MAX_SIZE_REACHED);
    }

    @Test
    void theRebalanceTimeoutRemovesOnlyDynamicMembers() {
        join("dynamic", "", "p");
        join("static", "instance", "p");
        advance(DELAY_MILLIS);
        join("new", "", "p");
        advance(REBALANCE_MILLIS);

        assertThat(stored.getMembersList()).extracting(ClassicMember::getId).containsExactly("static", "new");
        assertThat(stored.getLeader()).isEqualTo("new");
    }

    @Test
    void aLeaderThatSendsNoAssignmentIsRemoved() {
        join("leader", "", "p");
        join("follower", "", "p");
        advance(DELAY_MILLIS);
        long sync = send(ClassicFixtures.sync(ClassicMessages.identity("follower", ""), 1, "", "", Map.of()));
        advance(REBALANCE_MILLIS);

        assertError(sync, ClassicError.REBALANCE_IN_PROGRESS);
        assertThat(stored.getMembersList()).extracting(ClassicMember::getId).containsExactly("follower");
    }

    @Test
    void aBatchLeaveHasAResultForEachMember() {
        long held = join("a", "", "p");
        join("b", "instance", "p");
        long leave = send(ClassicMessages.leave(List.of(
                ClassicMessages.identity("a", ""),
                ClassicMessages.identity("old", "instance"),
                ClassicMessages.identity("", "instance"),
                ClassicMessages.identity("x", ""))));

        assertThat(replies.get(leave))
                .isEqualTo(ClassicMessages.left(List.of(
                        ClassicError.NONE,
                        ClassicError.FENCED_INSTANCE_ID,
                        ClassicError.NONE,
                        ClassicError.UNKNOWN_MEMBER_ID)));
        assertError(held, ClassicError.UNKNOWN_MEMBER_ID);
        assertThat(stored.getPhase()).isEqualTo(Phase.EMPTY);
        assertThat(groups.nextDeadlineMillis()).isEmpty();
    }

    @Test
    void offeredIdsAreChargedUntilTheyAreUsedOrExpire() {
        assertError(join("a", IdSource.OFFERED, 0), ClassicError.MEMBER_ID_REQUIRED);
        assertThat(capacity.used()).isPositive();
        assertThat(groups.nextDeadlineMillis()).hasValue(SESSION_MILLIS);

        advance(SESSION_MILLIS);
        assertThat(capacity.used()).isZero();
        assertError(join("a", IdSource.CLIENT, 0), ClassicError.UNKNOWN_MEMBER_ID);

        join("b", IdSource.OFFERED, 0);
        join("b", IdSource.CLIENT, 0);
        assertThat(groups.memberCount(group)).isEqualTo(1);
        send(ClassicMessages.leave(List.of(ClassicMessages.identity("b", ""))));
        assertThat(capacity.used()).isZero();
    }

    @Test
    void storedMetadataOfARemovedMemberStaysChargedUntilItIsReplaced() {
        join("large", IdSource.GENERATED, 100_000);
        join("small", IdSource.GENERATED, 0);
        join("slow", IdSource.GENERATED, 0);
        advance(DELAY_MILLIS);
        join("small", IdSource.GENERATED, 1); // starts a rebalance

        send(ClassicMessages.leave(List.of(ClassicMessages.identity("large", ""))));
        assertThat(capacity.used()).isGreaterThan(stored.getSerializedSize()).isGreaterThan(100_000);

        join("slow", IdSource.GENERATED, 0);
        assertThat(capacity.used()).isLessThan(10_000);
    }

    @Test
    void metadataIsBoundedForEachGroupAndForTheCoordinator() {
        int bytes = ClassicGroups.GROUP_METADATA_BYTES_MAX - 1_000;
        join("a", IdSource.GENERATED, bytes);
        assertThat(sizeProblem("a", bytes)).as("the same member again").isEmpty();
        assertThat(sizeProblem("b", 1_000)).contains("the metadata of the group's members is too large");
        group = "second";
        join("a", IdSource.GENERATED, bytes);
        group = "last";
        assertThat(sizeProblem("a", bytes)).contains("group_bytes");

        advance(DELAY_MILLIS);
        advance(SESSION_MILLIS);
        assertThat(sizeProblem("a", bytes)).isEmpty();
    }

    private String sizeProblem(String id, int bytes) {
        var protocols = List.of(ClassicFixtures.protocol("p", ByteString.copyFrom(new byte[bytes])));
        var member = ClassicFixtures.member(id, "", "", "", SESSION_MILLIS, REBALANCE_MILLIS, protocols);
        return groups.checkSize(group, ClassicFixtures.join(member, IdSource.GENERATED, "consumer", true), Owner.NONE)
                .map(error -> error.describe().message())
                .orElse("");
    }

    @Test
    void truncatedAssignmentsAreMalformed() {
        var topics = List.of(new ConsumerProtocol.AssignedTopic("t", List.of(1, 2)));
        ByteString encoded = ConsumerProtocol.writeAssignment(topics);

        assertThat(ConsumerProtocol.assignment(encoded)).contains(topics);
        for (int size = 0; size < encoded.size() - Integer.BYTES; size++) {
            assertThat(ConsumerProtocol.assignment(encoded.substring(0, size))).isEmpty();
        }
        assertThat(ConsumerProtocol.subscription(ByteString.copyFrom(new byte[] {0, 0, 127, -1, -1, -1})))
                .isEmpty();
    }

    private long join(String id, String instanceId, String... protocols) {
        return join(
                id,
                instanceId,
                IdSource.GENERATED,
                Stream.of(protocols)
                        .map(name -> ClassicFixtures.protocol(name, ByteString.EMPTY))
                        .toList());
    }

    private long join(String id, IdSource source, int metadataBytes) {
        return join(
                id, "", source, List.of(ClassicFixtures.protocol("p", ByteString.copyFrom(new byte[metadataBytes]))));
    }

    private long join(String id, String instanceId, IdSource source, List<ClassicMember.Protocol> protocols) {
        return send(ClassicFixtures.join(
                ClassicFixtures.member(id, instanceId, "", "", SESSION_MILLIS, REBALANCE_MILLIS, protocols),
                source,
                "consumer",
                true));
    }

    private long send(ClassicCommand command) {
        groups.handle(group, 0, ++lastRequest, command, nowMillis, this);
        return lastRequest;
    }

    private void advance(long millis) {
        nowMillis += millis;
        groups.expire(nowMillis, this);
    }

    private void assertError(long request, ClassicError error) {
        assertThat(replies.get(request)).isEqualTo(ClassicMessages.status(error));
    }
}
