package io.millrace.coordinator.group.state;

import static io.millrace.coordinator.group.state.GroupMessages.rejected;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.group.classic.ConsumerProtocol;
import io.millrace.errors.RequestError;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.stream.Stream;

/**
 * The rules for a group that has both classic and KIP-848 members, as during a rolling change of the protocol. Each
 * kind of member keeps its own state machine. The target assignment leaves a part of the partitions to the classic
 * members, and their leader distributes it.
 *
 * <p><b>Why two members never own the same partition.</b>
 *
 * <ul>
 *   <li>A partition is <i>reserved</i> while a KIP-848 member holds it or has it as a target. The coordinator removes
 *       the reserved partitions from the leader's assignment.
 *   <li>A partition is <i>claimed</i> if it is assigned to a classic member, or if a member still owned it when it
 *       joined the generation (KIP-429). A KIP-848 member is granted only unclaimed partitions, and only while the
 *       classic members are stable, because only then all claims are in the log.
 * </ul>
 *
 * <p>The classic members rebalance when a KIP-848 member waits for a claimed partition, and when a reservation ends.
 */
final class MixedGroups {
    /** The state of a group before a decision. */
    record Before(Set<PartitionKey> reserved, Optional<ClassicGroupMetadata> classic) {
        static Before of(ConsumerGroup group) {
            return new Before(reservedIn(group), group.classic());
        }
    }

    private final GroupTable table;
    private final GroupMembership consumers;
    private final ClassicMembership classic;

    MixedGroups(GroupTable table, GroupMembership consumers, ClassicMembership classic) {
        this.table = table;
        this.consumers = consumers;
        this.classic = classic;
    }

    static boolean isAffected(ConsumerGroup group, StoredGroupRecord record) {
        return !group.members().isEmpty()
                && (record.hasClassic() || (GroupRecords.memberIdOf(record).isPresent() && group.hasClassicMembers()));
    }

    /** As in Kafka, an assignment with user data, such as that of Kafka Streams, cannot be changed. */
    static boolean admitsConsumers(ClassicGroupMetadata group) {
        return ClassicMembership.subscribedTopics(group).isPresent()
                && group.getMembersList().stream()
                        .map(ClassicMember::getAssignment)
                        .noneMatch(ConsumerProtocol::hasUserData);
    }

    private static Set<PartitionKey> reservedIn(ConsumerGroup group) {
        Set<PartitionKey> reserved = new HashSet<>(group.owners().keySet());
        group.members().values().forEach(member -> reserved.addAll(member.target()));
        return reserved;
    }

    /** Passes the changes of a decision from each kind of member to the other. */
    void finish(DecisionBuilder decision) {
        new TreeMap<>(decision.mixedBefore)
                .forEach((name, before) -> table.group(name).ifPresent(group -> {
                    if (!before.classic().equals(group.classic())
                            && !before.classic()
                                    .map(ClassicMembership::subscriptions)
                                    .equals(group.classic().map(ClassicMembership::subscriptions))) {
                        consumers.updateTargets(group, decision);
                    }
                    if (!reservedIn(group).containsAll(before.reserved())) {
                        classic.rebalance(name, decision);
                    }
                }));
    }

    /** Returns the wanted partitions that a KIP-848 member may get now, and asks for the release of the others. */
    Set<PartitionKey> acquire(ConsumerGroup group, Set<PartitionKey> wanted, DecisionBuilder decision) {
        ClassicGroupMetadata metadata = group.classic().orElse(null);
        if (metadata == null || wanted.isEmpty()) {
            return wanted;
        } else if (metadata.getPhase() != ClassicGroupMetadata.Phase.STABLE) {
            return Set.of();
        }
        Set<PartitionKey> free = new TreeSet<>(wanted);
        for (ClassicMember member : metadata.getMembersList()) {
            Stream.of(
                            ConsumerProtocol.assignment(member.getAssignment()),
                            ClassicMessages.metadataOf(member, metadata.getProtocol())
                                    .flatMap(ConsumerProtocol::owned))
                    .flatMap(claimed -> ClassicMembership.partitions(claimed.orElse(List.of()), consumers.topics()))
                    .forEach(free::remove);
        }
        // An earlier rebalance could keep a cooperative member from ever learning what it has to release.
        if (free.size() < wanted.size() && classic.groups.hasSynced(group.name())) {
            classic.rebalance(group.name(), decision);
        }
        return free;
    }

    /** Removes the classic predecessor of a static KIP-848 member. A static classic member never leaves by itself. */
    void replaceClassicInstance(String group, String instanceId, DecisionBuilder decision) {
        var instance = ClassicMessages.identity("", instanceId);
        if (!instanceId.isEmpty() && !classic.groups.isForeign(group, instance, decision.caller)) {
            classic.handle(group, ClassicMessages.leave(List.of(instance)), decision);
        }
    }

    /** Handles a classic request for any group. */
    GroupReply handle(GroupCommand.Classic request, DecisionBuilder decision) {
        ClassicCommand command = request.getCommand();
        ConsumerGroup group = table.group(request.getGroup()).orElse(null);
        if (command.getTypeCase() == ClassicCommand.TypeCase.TYPE_NOT_SET) {
            return rejected(GroupMessages.UNKNOWN_COMMAND);
        } else if (group == null || group.members().isEmpty()) {
            return classic.handle(request.getGroup(), command, decision);
        } else if (command.getSync().getAssignmentsCount() > 0) {
            return sync(group, command.getSync(), decision);
        } else if (command.hasLeave()) {
            return leave(group, command.getLeave().getMembersList(), decision);
        } else if (command.hasJoin()) {
            ClassicCommand.Join join = command.getJoin();
            if (!group.members().values().stream().allMatch(Member::isKafkaConsumer)
                    || ClassicMembership.subscription(join.getProtocolType(), join.getMember())
                            .isEmpty()) {
                return ClassicMembership.status(ClassicError.INCONSISTENT_GROUP_PROTOCOL);
            }
            consumers
                    .instance(group.name(), join.getMember().getInstanceId())
                    .filter(it -> it.getValue().temporarilyLeft()
                            && group.principalOf(it.getKey()).admits(decision.caller))
                    .ifPresent(it -> consumers.removeConsumers(group, Set.of(it.getKey()), decision));
        }
        return classic.handle(request.getGroup(), command, decision);
    }

    private GroupReply sync(ConsumerGroup group, ClassicCommand.Sync sync, DecisionBuilder decision) {
        TopicsSnapshot topics = consumers.topics();
        Set<PartitionKey> reserved = reservedIn(group);
        if (reserved.stream().anyMatch(key -> topics.withId(key.topicId()).isEmpty() && !topics.isDeleted(key))) {
            return rejected(new RequestError.CoordinatorUnavailable(
                    "the coordinator does not know all topics of the group yet"));
        }
        BiPredicate<String, Integer> isReserved = (name, number) -> topics.named(name)
                .filter(topic -> reserved.contains(new PartitionKey(topic.id(), number)))
                .isPresent();
        ClassicCommand.Sync.Builder reduced = sync.toBuilder();
        sync.getAssignmentsMap()
                .forEach((id, assignment) ->
                        reduced.putAssignments(id, ConsumerProtocol.without(assignment, isReserved)));
        return classic.handle(
                group.name(), ClassicCommand.newBuilder().setSync(reduced).build(), decision);
    }

    /** Admin clients also use LeaveGroup to remove KIP-848 members. */
    private GroupReply leave(ConsumerGroup group, List<ClassicCommand.Identity> members, DecisionBuilder decision) {
        GroupReply reply = classic.handle(group.name(), ClassicMessages.leave(members), decision);
        List<ClassicError> errors = new ArrayList<>(reply.getClassic().getLeft().getErrorsList());
        Map<String, String> byInstance = new HashMap<>();
        group.members().forEach((id, member) -> byInstance.put(member.settings().instanceId(), id));
        Set<String> leaving = new TreeSet<>();
        for (int i = 0; i < errors.size(); i++) {
            ClassicCommand.Identity named = members.get(i);
            String id = named.getInstanceId().isEmpty()
                    ? named.getMemberId()
                    : byInstance.getOrDefault(named.getInstanceId(), "");
            if (group.member(id).filter(Member::isKafkaConsumer).isPresent()
                    && group.principalOf(id).admits(decision.caller)) {
                boolean matches =
                        named.getMemberId().isEmpty() || named.getMemberId().equals(id);
                errors.set(i, matches ? ClassicError.NONE : ClassicError.FENCED_INSTANCE_ID);
                if (matches) {
                    leaving.add(id);
                }
            }
        }
        if (!leaving.isEmpty()) {
            consumers.removeConsumers(group, leaving, decision);
        }
        return GroupMessages.classicReply(ClassicMessages.left(errors));
    }
}
