package io.millrace.coordinator.group.state;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredKafkaConsumer;
import io.millrace.coordinator.group.classic.ClassicGroups;
import io.millrace.coordinator.group.classic.ClassicOutput;
import io.millrace.coordinator.group.classic.ConsumerProtocol;
import io.millrace.protocol.PartitionKey;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The adapter between {@link ClassicGroups} and the group table, whose offsets and life cycle all protocols share. */
final class ClassicMembership {
    private record WaitKey(long requestId) {}

    private final GroupTable table;
    final ClassicGroups groups;
    private long lastRequestId;

    ClassicMembership(GroupTable table, GroupStateMachine.Limits limits) {
        this.table = table;
        this.groups = new ClassicGroups(limits.membersMax(), limits.initialRebalanceDelayMillis(), table.memberBytes);
    }

    void takeOver(ConsumerGroup group, long sinceMillis) {
        group.classic().ifPresent(stored -> groups.load(group.name(), stored, sinceMillis));
    }

    OptionalLong nextDeadlineMillis() {
        return groups.nextDeadlineMillis();
    }

    void expire(DecisionBuilder decision) {
        groups.expire(decision.nowMillis, new Output(decision, 0));
    }

    void rebalance(String group, DecisionBuilder decision) {
        groups.rebalance(group, decision.nowMillis, new Output(decision, 0));
    }

    GroupReply handle(String name, ClassicCommand command, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(name);
        if (command.hasJoin()) {
            ClassicCommand.Builder owned = command.toBuilder();
            owned.getJoinBuilder()
                    .getMemberBuilder()
                    .setOwner(decision.caller.principal())
                    .setOwnerExempt(decision.caller.exempt());
            command = owned.build();
        }
        // Generations continue the group's epochs, so that no number is used twice if the group switches protocols.
        int lastGeneration = group.map(ConsumerGroup::epoch).orElse(0L).intValue();
        Output out = new Output(decision, ++lastRequestId);
        groups.handle(name, lastGeneration, lastRequestId, command, decision.nowMillis, out);
        if (out.reply != null) {
            return out.reply;
        }
        decision.deferUnrepeatable(new WaitKey(lastRequestId));
        return status(ClassicError.REBALANCE_IN_PROGRESS);
    }

    ClassicError checkCommit(GroupCommand.Commit commit, String instanceId, long nowMillis) {
        ClassicCommand.Identity sender = ClassicMessages.identity(commit.getMemberId(), instanceId);
        return groups.checkCommit(commit.getGroup(), sender, (int) commit.getEpoch(), nowMillis);
    }

    static GroupReply status(ClassicError error) {
        return GroupMessages.classicReply(ClassicMessages.status(error));
    }

    int memberCount(String group) {
        return groups.memberCount(group);
    }

    /** Returns the current state of a group, or empty if its last member was not a classic one. */
    Optional<ClassicGroupMetadata> describe(ConsumerGroup group) {
        return groups.describe(group.name()).or(group::classic);
    }

    /** Returns the topics that the members subscribe to, or empty if a subscription is not a consumer's. */
    static Optional<Set<String>> subscribedTopics(ClassicGroupMetadata group) {
        Set<String> topics = new HashSet<>();
        for (ClassicMember member : group.getMembersList()) {
            Optional<List<String>> subscription = subscription(group.getProtocolType(), member);
            if (subscription.isEmpty()) {
                return Optional.empty();
            }
            topics.addAll(subscription.get());
        }
        return Optional.of(topics);
    }

    /** Returns the topics by member id. */
    static Map<String, Set<String>> subscriptions(ClassicGroupMetadata group) {
        Map<String, Set<String>> topics = new TreeMap<>();
        group.getMembersList()
                .forEach(member -> topics.put(
                        member.getId(),
                        new HashSet<>(
                                subscription(group.getProtocolType(), member).orElse(List.of()))));
        return topics;
    }

    static Optional<List<String>> subscription(String protocolType, ClassicMember member) {
        return member.getProtocolsList().stream()
                .findFirst()
                .filter(first -> protocolType.equals(ConsumerProtocol.PROTOCOL_TYPE))
                .flatMap(first -> ConsumerProtocol.subscription(first.getMetadata()));
    }

    private static boolean isConsumer(ClassicGroupMetadata group) {
        return group.getProtocolType().equals(ConsumerProtocol.PROTOCOL_TYPE);
    }

    /** Presents classic members as Millrace members. Only topics and partitions that exist are included. */
    static SortedMap<String, Member> asMillraceMembers(ClassicGroupMetadata group, TopicsSnapshot topics) {
        SortedMap<String, Member> members = new TreeMap<>();
        Set<PartitionKey> assigned = new HashSet<>();
        for (ClassicMember member : group.getMembersList()) {
            TreeSet<String> subscribed =
                    new TreeSet<>(subscription(group.getProtocolType(), member).orElse(List.of()));
            subscribed.removeIf(topic -> topics.named(topic).isEmpty());
            SortedMap<PartitionKey, Long> owned = new TreeMap<>();
            ByteString assignment = isConsumer(group) ? member.getAssignment() : ByteString.EMPTY;
            partitions(ConsumerProtocol.assignment(assignment).orElse(List.of()), topics)
                    .filter(assigned::add)
                    .forEach(partition -> owned.put(partition, (long) group.getGeneration()));
            MemberSettings settings = new MemberSettings(
                    subscribed,
                    "",
                    member.getInstanceId(),
                    "",
                    member.getProtocolsList().get(0).getName(),
                    member.getSessionTimeoutMillis(),
                    member.getRebalanceTimeoutMillis(),
                    Optional.empty());
            var client = StoredKafkaConsumer.newBuilder()
                    .setClientId(member.getClientId())
                    .setClientHost(member.getClientHost().replace("/", ""))
                    .build();
            members.put(
                    member.getId(),
                    Member.joining(settings, group.getGeneration(), Optional.of(client), Optional.empty())
                            .withOwned(owned, new TreeMap<>(), group.getGeneration()));
        }
        return members;
    }

    static Stream<PartitionKey> partitions(List<ConsumerProtocol.AssignedTopic> assignment, TopicsSnapshot topics) {
        return assignment.stream()
                .flatMap(assigned -> topics.named(assigned.topic()).stream()
                        .flatMap(topic -> assigned.partitions().stream()
                                .filter(number ->
                                        number >= 0 && number < topic.racks().size())
                                .map(number -> new PartitionKey(topic.id(), number))));
    }

    private final class Output implements ClassicOutput {
        private final DecisionBuilder decision;
        private final long currentRequestId;

        @Nullable GroupReply reply;

        Output(DecisionBuilder decision, long currentRequestId) {
            this.decision = decision;
            this.currentRequestId = currentRequestId;
        }

        @Override
        public void store(String group, ClassicGroupMetadata metadata) {
            long epoch = table.group(group).map(ConsumerGroup::epoch).orElse(0L); // ahead in a mixed group
            decision.emit(GroupRecords.group(group, Math.max(epoch, metadata.getGeneration()), 0));
            decision.emit(GroupRecords.classic(group, metadata));
        }

        @Override
        public void respond(long requestId, ClassicReply response) {
            if (requestId == currentRequestId) {
                reply = GroupMessages.classicReply(response);
            } else {
                decision.complete(new WaitKey(requestId), GroupMessages.classicReply(response));
            }
        }
    }
}
