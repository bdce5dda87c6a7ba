package io.millrace.coordinator.group.state;

import static io.millrace.coordinator.classic.ClassicMessages.identity;
import static io.millrace.coordinator.group.state.GroupMessages.partitionOf;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.group.classic.ClassicGroups;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.GroupError;
import io.millrace.node.error.SecurityError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The checks of a command that depend on its principal, for all protocols. Only the principal that joined may use a
 * member id or an instance id, and new state must fit into a fair share. A command that adds nothing always fits.
 */
final class GroupAdmission {
    private final GroupTable table;
    private final GroupMembership members;
    private final ClassicGroups classic;

    GroupAdmission(GroupTable table, GroupMembership members, ClassicGroups classic) {
        this.table = table;
        this.members = members;
        this.classic = classic;
    }

    /** Returns why the caller may not send the command, or empty if it may. */
    Optional<ApiError> check(GroupCommand command, Owner caller) {
        String name = GroupMessages.groupOf(command);
        ConsumerGroup group = table.group(name).orElseGet(() -> new ConsumerGroup(name));
        return switch (command.getTypeCase()) {
            case HEARTBEAT -> {
                GroupCommand.Heartbeat it = command.getHeartbeat();
                Identity sender = identity(it.getMemberId(), it.getSettings().getInstanceId());
                var topics = MemberSettings.requestedBy(it).map(MemberSettings::topics);
                yield checkHeartbeat(group, sender, it.getEpoch() == 0, topics, caller)
                        .or(() -> checkPattern(group, sender, it.getSettings().getPattern(), caller));
            }
            case CONSUMER_HEARTBEAT -> {
                GroupCommand.ConsumerHeartbeat it = command.getConsumerHeartbeat();
                Identity sender = identity(it.getMemberId(), it.getInstanceId());
                yield checkHeartbeat(group, sender, it.getEpoch() == 0, KafkaConsumerMembership.newTopics(it), caller)
                        .or(() -> checkPattern(group, sender, it.getPattern(), caller));
            }
            case CONFIGURE -> checkCreation(group, !command.getConfigure().getValidateOnly(), caller);
            case LEAVE -> checkMember(group, command.getLeave().getMemberId(), caller);
            case CLASSIC -> checkClassic(group, command.getClassic().getCommand(), caller);
            case COMMIT -> checkCommit(group, command.getCommit(), caller);
            case KAFKA_COMMIT -> checkCommit(group, command.getKafkaCommit().getCommit(), caller);
            case TRANSACTIONAL_COMMIT -> {
                GroupCommand.TransactionalCommit it = command.getTransactionalCommit();
                yield checkProducer(group, it.getCommit().getMemberId(), it.getForAnyMember() ? Owner.NONE : caller)
                        .or(() -> checkOffsets(group, it.getCommit(), false, caller));
            }
            case END_TRANSACTION, DELETE_OFFSETS, DELETE, TYPE_NOT_SET -> Optional.empty();
            case FETCH_OFFSETS, DESCRIBE, DESCRIBE_CLASSIC, LIST_GROUPS, LIST_PENDING, LIST_POSITIONS ->
                Optional.empty();
        };
    }

    private Optional<ApiError> checkCommit(ConsumerGroup group, GroupCommand.Commit commit, Owner caller) {
        return checkMember(group, commit.getMemberId(), caller).or(() -> checkOffsets(group, commit, true, caller));
    }

    private Optional<ApiError> checkMember(ConsumerGroup group, String memberId, Owner caller) {
        boolean foreign = !group.principalOf(memberId).admits(caller)
                || classic.isForeign(group.name(), identity(memberId, ""), caller);
        return foreign && !memberId.isEmpty() ? unknown(group, memberId) : Optional.empty();
    }

    /** Before KIP-447, a producer names no member. One of the members must then have its principal. */
    private Optional<ApiError> checkProducer(ConsumerGroup group, String memberId, Owner caller) {
        if (!memberId.isEmpty() || group.isEmpty()) {
            return checkMember(group, memberId, caller);
        }
        Stream<Owner> owners =
                Stream.concat(group.members().keySet().stream().map(group::principalOf), classic.owners(group.name()));
        return owners.anyMatch(owner -> owner.admits(caller)) ? Optional.empty() : unknown(group, memberId);
    }

    private Optional<ApiError> checkHeartbeat(
            ConsumerGroup group, Identity sender, boolean joins, Optional<SortedSet<String>> topics, Owner caller) {
        if (joins && !sender.getInstanceId().isEmpty()) {
            Optional<String> holder =
                    members.instance(group.name(), sender.getInstanceId()).map(Map.Entry::getKey);
            if (holder.isPresent() && !group.principalOf(holder.get()).admits(caller)) {
                return Optional.of(new GroupError.InstanceIdInUse(group.name(), sender.getInstanceId(), holder.get()));
            }
        }
        long growth = !joins && topics.isEmpty()
                ? 0
                : Member.heapBytes(topics.orElseGet(TreeSet::new))
                        - group.member(sender.getMemberId())
                                .map(it -> Member.heapBytes(it.settings().topics()))
                                .orElse(0L);
        return checkMember(group, sender.getMemberId(), caller)
                .or(() -> checkCreation(group, joins, caller))
                .or(() -> table.bytes.check(caller, growth));
    }

    /** Admits an invalid pattern, which {@link GroupMembership} rejects. */
    private Optional<ApiError> checkPattern(ConsumerGroup group, Identity sender, String pattern, Owner caller) {
        Owner owner = group.member(sender.getMemberId()).isPresent() ? group.principalOf(sender.getMemberId()) : caller;
        boolean free = pattern.isEmpty()
                || group.patternUses.containsKey(GroupTable.patternKey(owner, pattern))
                || SubscriptionPatterns.validate(pattern).isPresent();
        return table.patternCost.check(caller, free ? 0 : SubscriptionPatterns.cost(pattern));
    }

    private Optional<ApiError> checkClassic(ConsumerGroup group, ClassicCommand command, Owner caller) {
        ClassicMember joining = command.getJoin().getMember();
        List<Identity> named =
                switch (command.getTypeCase()) {
                    case JOIN -> List.of(identity(joining.getId(), joining.getInstanceId()));
                    case SYNC -> List.of(command.getSync().getSender());
                    case HEARTBEAT -> List.of(command.getHeartbeat().getSender());
                    case LEAVE -> command.getLeave().getMembersList();
                    case TYPE_NOT_SET -> List.of();
                };
        // After UNKNOWN_MEMBER_ID, a client with another principal's instance id would join again in a busy loop.
        return named.stream().anyMatch(identity -> classic.isForeign(group.name(), identity, caller))
                ? Optional.of(new SecurityError.NotAuthorized(
                        Operation.READ.name(), Resource.Type.GROUP.name(), group.name()))
                : checkCreation(group, command.hasJoin(), caller)
                        .or(() -> classic.checkSize(group.name(), command, caller));
    }

    /** @param replaces whether the offsets replace the committed ones at once, unlike those of a transaction */
    private Optional<ApiError> checkOffsets(
            ConsumerGroup group, GroupCommand.Commit commit, boolean replaces, Owner caller) {
        long growth = commit.getOffsetsList().stream()
                .mapToLong(it -> Math.max(
                        0,
                        OffsetAndMetadata.of(it.getStored()).heapBytes()
                                - (replaces ? group.offsetBytes(partitionOf(it.getStored())) : 0)))
                .sum();
        Owner creator = group.principalOf(ConsumerGroup.CREATOR);
        return checkCreation(group, commit.getMemberId().isEmpty() || commit.getEpoch() < 0, caller)
                .or(() -> table.bytes.check(creator.exempt() ? caller : creator, growth));
    }

    private Optional<ApiError> checkCreation(ConsumerGroup group, boolean mayCreate, Owner caller) {
        int added = mayCreate && table.group(group.name()).isEmpty() ? 1 : 0;
        return table.groupCount.check(
                caller, added, new GroupError.TooManyGroups(group.name(), (int) table.groupCount.limit()));
    }

    private static Optional<ApiError> unknown(ConsumerGroup group, String memberId) {
        return Optional.of(new GroupError.UnknownMember(group.name(), memberId));
    }
}
