package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.group.classic.ClassicGroups;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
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
    private final int groupsMax;

    GroupAdmission(GroupTable table, GroupMembership members, ClassicGroups classic, int groupsMax) {
        this.table = table;
        this.members = members;
        this.classic = classic;
        this.groupsMax = groupsMax;
    }

    /** Returns why the caller may not send the command, or empty if it may. */
    Optional<ApiError> check(GroupCommand command, Owner caller) {
        ConsumerGroup group = table.group(command.group()).orElseGet(() -> new ConsumerGroup(command.group()));
        if (command instanceof GroupCommand.Heartbeat it) {
            Identity sender = new Identity(
                    it.memberId(), it.settings().map(MemberSettings::instanceId).orElse(""));
            return checkHeartbeat(group, sender, it.epoch() == 0, it.settings().map(MemberSettings::topics), caller)
                    .or(() ->
                            it.settings().flatMap(settings -> checkPattern(group, sender, settings.pattern(), caller)));
        } else if (command instanceof GroupCommand.ConsumerHeartbeat it) {
            Identity sender = new Identity(it.memberId(), it.changes().instanceId());
            return checkHeartbeat(group, sender, it.epoch() == 0, it.changes().topics(), caller)
                    .or(() -> it.changes().pattern().flatMap(pattern -> checkPattern(group, sender, pattern, caller)));
        } else if (command instanceof GroupCommand.Configure it) {
            return checkCreation(group, !it.validateOnly(), caller);
        } else if (command instanceof GroupCommand.Leave it) {
            return checkMember(group, it.memberId(), caller);
        } else if (command instanceof GroupCommand.Classic it) {
            return checkClassic(group, it.command(), caller);
        } else if (command instanceof GroupCommand.Commit it) {
            return checkMember(group, it.memberId(), caller).or(() -> checkOffsets(group, it, true, caller));
        } else if (command instanceof GroupCommand.KafkaCommit it) {
            return check(it.commit(), caller);
        } else if (command instanceof GroupCommand.TransactionalCommit it) {
            return checkProducer(group, it.commit().memberId(), it.forAnyMember() ? Owner.NONE : caller)
                    .or(() -> checkOffsets(group, it.commit(), false, caller));
        }
        return Optional.empty();
    }

    private Optional<ApiError> checkMember(ConsumerGroup group, String memberId, Owner caller) {
        boolean foreign = !group.principalOf(memberId).admits(caller)
                || classic.isForeign(group.name(), new Identity(memberId, ""), caller);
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
        if (joins && !sender.instanceId().isEmpty()) {
            Optional<String> holder =
                    members.instance(group.name(), sender.instanceId()).map(Map.Entry::getKey);
            if (holder.isPresent() && !group.principalOf(holder.get()).admits(caller)) {
                return Optional.of(new ApiError.InstanceIdInUse(group.name(), sender.instanceId(), holder.get()));
            }
        }
        long growth = !joins && topics.isEmpty()
                ? 0
                : Member.heapBytes(topics.orElseGet(TreeSet::new))
                        - group.member(sender.memberId())
                                .map(it -> Member.heapBytes(it.settings().topics()))
                                .orElse(0L);
        return checkMember(group, sender.memberId(), caller)
                .or(() -> checkCreation(group, joins, caller))
                .or(() -> table.bytes.check(caller, growth));
    }

    /** Admits an invalid pattern, which {@link GroupMembership} rejects. */
    private Optional<ApiError> checkPattern(ConsumerGroup group, Identity sender, String pattern, Owner caller) {
        Owner owner = group.member(sender.memberId()).isPresent() ? group.principalOf(sender.memberId()) : caller;
        boolean free = pattern.isEmpty()
                || group.patternUses.containsKey(GroupTable.patternKey(owner, pattern))
                || SubscriptionPatterns.validate(pattern).isPresent();
        return table.patternCost.check(caller, free ? 0 : SubscriptionPatterns.cost(pattern));
    }

    private Optional<ApiError> checkClassic(ConsumerGroup group, ClassicCommand command, Owner caller) {
        List<Identity> named;
        if (command instanceof ClassicCommand.Join it) {
            named = List.of(new Identity(it.member().id(), it.member().instanceId()));
        } else if (command instanceof ClassicCommand.Sync it) {
            named = List.of(it.sender());
        } else if (command instanceof ClassicCommand.Heartbeat it) {
            named = List.of(it.sender());
        } else {
            named = ((ClassicCommand.Leave) command).members();
        }
        // After UNKNOWN_MEMBER_ID, a client with another principal's instance id would join again in a busy loop.
        return named.stream().anyMatch(identity -> classic.isForeign(group.name(), identity, caller))
                ? Optional.of(
                        new ApiError.NotAuthorized(Operation.READ.name(), Resource.Type.GROUP.name(), group.name()))
                : checkCreation(group, command instanceof ClassicCommand.Join, caller);
    }

    /** @param replaces whether the offsets replace the committed ones at once, unlike those of a transaction */
    private Optional<ApiError> checkOffsets(
            ConsumerGroup group, GroupCommand.Commit commit, boolean replaces, Owner caller) {
        long growth = commit.offsets().stream()
                .mapToLong(it ->
                        Math.max(0, it.committed().heapBytes() - (replaces ? group.offsetBytes(it.partition()) : 0)))
                .sum();
        Owner creator = group.principalOf(ConsumerGroup.CREATOR);
        return checkCreation(group, commit.memberId().isEmpty() || commit.epoch() < 0, caller)
                .or(() -> table.bytes.check(creator.exempt() ? caller : creator, growth));
    }

    private Optional<ApiError> checkCreation(ConsumerGroup group, boolean mayCreate, Owner caller) {
        int added = mayCreate && table.group(group.name()).isEmpty() ? 1 : 0;
        return table.groupCount.check(caller, added, new ApiError.TooManyGroups(group.name(), groupsMax));
    }

    private static Optional<ApiError> unknown(ConsumerGroup group, String memberId) {
        return Optional.of(new ApiError.UnknownMember(group.name(), memberId));
    }
}
