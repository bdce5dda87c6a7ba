package io.millrace.coordinator.group.state;

import static io.millrace.coordinator.classic.ClassicMessages.identity;
import static io.millrace.coordinator.group.state.GroupMessages.partitionOf;

import io.millrace.common.memory.HeapBudget;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.group.classic.ClassicGroups;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The checks of a command that depend on its principal, for all protocols. Only the principal that joined may use a
 * member id or an instance id, and new state must fit into a fair share. A command that adds nothing always fits.
 */
final class GroupAdmission {
    /**
     * The limit on the offsets of one group, and on its members. A description, a response with the offsets and a
     * checkpoint each copy a whole group, so one group must not fill the pool.
     */
    static final long GROUP_BYTES_MAX = HeapBudget.heapBytes() / 32;

    private final GroupTable table;
    private final GroupMembership members;
    private final KafkaConsumerMembership kafkaConsumers;
    private final ClassicGroups classic;

    GroupAdmission(
            GroupTable table, GroupMembership members, KafkaConsumerMembership kafkaConsumers, ClassicGroups classic) {
        this.table = table;
        this.members = members;
        this.kafkaConsumers = kafkaConsumers;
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
                long growth = MemberSettings.requestedBy(it)
                        .map(settings -> growth(
                                group,
                                sender,
                                it.getEpoch() == 0,
                                settings,
                                it.getClient().getId(),
                                it.getClient().getHost()))
                        .orElse(0L);
                yield checkHeartbeat(group, sender, it.getEpoch() == 0, growth, caller)
                        .or(() -> checkPattern(group, sender, it.getSettings().getPattern(), caller));
            }
            case CONSUMER_HEARTBEAT -> {
                GroupCommand.ConsumerHeartbeat it = command.getConsumerHeartbeat();
                Identity sender = identity(it.getMemberId(), it.getInstanceId());
                MemberSettings settings = kafkaConsumers.requestedBy(it, group.member(it.getMemberId()));
                long growth = growth(
                        group,
                        sender,
                        it.getEpoch() == 0,
                        settings,
                        it.getClientId(),
                        it.getClient().getHost());
                yield checkHeartbeat(group, sender, it.getEpoch() == 0, growth, caller)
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
            case FETCH_OFFSETS, DESCRIBE, DESCRIBE_CLASSIC, LIST_GROUPS, LIST_PENDING, LIST_POSITIONS, FIND_READERS ->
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
            ConsumerGroup group, Identity sender, boolean joins, long growth, Owner caller) {
        if (joins && !sender.getInstanceId().isEmpty()) {
            Optional<String> holder =
                    members.instance(group.name(), sender.getInstanceId()).map(Map.Entry::getKey);
            if (holder.isPresent() && !group.principalOf(holder.get()).admits(caller)) {
                return Optional.of(new GroupError.InstanceIdInUse(group.name(), sender.getInstanceId(), holder.get()));
            }
        }
        return checkMember(group, sender.getMemberId(), caller)
                .or(() -> checkCreation(group, joins, caller))
                .or(() -> checkGroupSize("members", group.memberBytes, growth))
                .or(() -> table.memberBytes.check(caller, growth));
    }

    /**
     * Returns the bytes that a heartbeat adds. A join may replace the same member, or a static member's predecessor.
     */
    private long growth(
            ConsumerGroup group,
            Identity sender,
            boolean joins,
            MemberSettings settings,
            String clientId,
            String host) {
        String id = sender.getMemberId();
        if (!joins) {
            return group.member(id)
                    .map(member -> settings.heapBytes() - member.settings().heapBytes())
                    .orElse(0L);
        }
        long replaced = group.member(id)
                .map(member -> Map.entry(id, member))
                .or(() -> sender.getInstanceId().isEmpty()
                        ? Optional.empty()
                        : members.instance(group.name(), sender.getInstanceId()))
                .map(it -> Member.heapBytes(
                        group.name(),
                        it.getKey(),
                        it.getValue().settings(),
                        it.getValue().clientId(),
                        it.getValue().clientHost()))
                .orElse(0L);
        return Member.heapBytes(group.name(), id, settings, clientId, host) - replaced;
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
        List<Identity> named = switch (command.getTypeCase()) {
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
        List<Map.Entry<PartitionKey, OffsetAndMetadata>> offsets = new ArrayList<>();
        for (GroupCommand.PartitionOffset offset : commit.getOffsetsList()) {
            offsets.add(Map.entry(partitionOf(offset.getStored()), OffsetAndMetadata.of(offset.getStored())));
        }
        // The end of a transaction cannot be refused, so its offsets must fit as committed ones too.
        long growth = group.offsets.growthBy(offsets);
        long pendingGrowth = replaces ? 0 : pendingGrowth(commit);
        Owner creator = group.principalOf(ConsumerGroup.CREATOR);
        Owner payer = creator.exempt() ? caller : creator;
        boolean hasOffsets = !group.offsets().isEmpty();
        return checkCreation(group, commit.getMemberId().isEmpty() || commit.getEpoch() < 0, caller)
                .or(() -> checkGroupSize("offsets", group.offsets.heapBytes(), growth))
                .or(() -> table.groupBytes
                        .check(payer, growth)
                        // A running group must be able to commit when its topic gets more partitions.
                        .filter(full -> commit.getMemberId().isEmpty()
                                || !hasOffsets
                                || !table.groupBytes.fitsWholeShare(payer, growth)))
                .or(() -> table.pendingBytes.check(payer, pendingGrowth));
    }

    private long pendingGrowth(GroupCommand.Commit commit) {
        String group = commit.getGroup();
        return (table.transactions(group).hasPending() ? 0 : GroupTransactions.emptyBytes(group))
                + commit.getOffsetsList().stream()
                        .mapToLong(offset -> GroupTransactions.pendingBytes(offset.getStored()))
                        .sum();
    }

    private static Optional<ApiError> checkGroupSize(String part, long bytes, long growth) {
        return growth <= 0 || bytes + growth <= GROUP_BYTES_MAX
                ? Optional.empty()
                : Optional.of(new RequestError.PolicyViolation("the " + part + " of the group would take "
                        + (bytes + growth) + " bytes, and the limit for one group is " + GROUP_BYTES_MAX
                        + ", which is 1/32 of the heap. Use several groups, or give the brokers more heap"));
    }

    private Optional<ApiError> checkCreation(ConsumerGroup group, boolean mayCreate, Owner caller) {
        if (!mayCreate || table.group(group.name()).isPresent()) {
            return Optional.empty();
        }
        var full = new GroupError.TooManyGroups(group.name(), table.groups().size());
        return table.groupBytes.check(caller, group.heapBytes(), full);
    }

    private static Optional<ApiError> unknown(ConsumerGroup group, String memberId) {
        return Optional.of(new GroupError.UnknownMember(group.name(), memberId));
    }
}
