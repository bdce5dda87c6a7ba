package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicError;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** The offset commits of all protocols, inside and outside transactions, with the checks of their senders. */
final class OffsetCommits {
    private final GroupTable table;
    private final ClassicMembership classic;
    private final TransactionalOffsets transactions;
    private final BiConsumer<String, DecisionBuilder> markInUse;
    private TopicsSnapshot topics = TopicsSnapshot.NONE;

    /** @param markInUse creates a group, or restarts the retention period of an empty one */
    OffsetCommits(
            GroupTable table,
            ClassicMembership classic,
            TransactionalOffsets transactions,
            BiConsumer<String, DecisionBuilder> markInUse) {
        this.table = table;
        this.classic = classic;
        this.transactions = transactions;
        this.markInUse = markInUse;
    }

    void topicsChanged(TopicsSnapshot now, DecisionBuilder decision) {
        topics = now;
        transactions.discard(pending -> topics.isDeleted(pending.partition()), decision);
    }

    /** Handles a native commit. A reset, which is a standalone commit that may rewind, waits for open transactions. */
    GroupReply commit(GroupCommand.Commit commit, DecisionBuilder decision) {
        GroupTransactions open = table.transactions(commit.group());
        if (commit.memberId().isEmpty()
                && commit.allowRewind()
                && commit.offsets().stream()
                        .anyMatch(offset -> !open.pendingFor(offset.partition()).isEmpty())) {
            return new GroupReply.Rejected(new ApiError.UnstableOffsets(commit.group()));
        }
        return checkSender(commit).orElseGet(() -> commitEach(commit, decision));
    }

    GroupReply commit(GroupCommand.KafkaCommit request, DecisionBuilder decision) {
        GroupCommand.Commit commit = asStandaloneIfEmpty(request.commit());
        return checkKafkaSender(commit, request.instanceId(), false, decision)
                .orElseGet(() -> commitEach(commit, decision));
    }

    GroupReply commit(GroupCommand.TransactionalCommit request, DecisionBuilder decision) {
        GroupCommand.Commit commit = request.commit();
        Function<GroupCommand.PartitionOffset, Optional<ApiError>> partitionCheck = partitionCheck(commit);
        Optional<GroupReply> rejection;
        if (request.kafkaInstanceId().isEmpty()) {
            rejection = checkSender(commit);
        } else if (commit.epoch() < 0 && commit.memberId().isEmpty()) {
            rejection = Optional.empty(); // before KIP-447, a producer did not know the member
        } else {
            rejection = checkKafkaSender(commit, request.kafkaInstanceId().get(), true, decision);
        }
        return rejection
                .or(() -> commit.offsets().stream()
                        .flatMap(offset -> partitionCheck.apply(offset).stream())
                        .findFirst()
                        .or(() -> transactions.check(request))
                        .map(GroupReply.Rejected::new))
                .orElseGet(() -> {
                    if (isEmpty(commit.group())) {
                        markInUse.accept(commit.group(), decision);
                    }
                    return transactions.add(request, decision);
                });
    }

    private boolean isEmpty(String group) {
        return table.group(group).map(ConsumerGroup::isEmpty).orElse(true);
    }

    /** As in Kafka, a commit without a generation to an empty group is standalone, whatever its member id. */
    private GroupCommand.Commit asStandaloneIfEmpty(GroupCommand.Commit commit) {
        return commit.epoch() < 0 && isEmpty(commit.group())
                ? new GroupCommand.Commit(commit.group(), "", commit.epoch(), commit.offsets(), true)
                : commit;
    }

    /** Returns the rejection of a Kafka client's commit. As in Kafka, a rebalance does not reject a transaction. */
    private Optional<GroupReply> checkKafkaSender(
            GroupCommand.Commit commit, String instanceId, boolean transactional, DecisionBuilder decision) {
        ConsumerGroup group = table.group(commit.group()).orElse(null);
        if (commit.epoch() < 0 && isEmpty(commit.group())) {
            return checkSender(commit);
        } else if (group == null) {
            return transactional
                    ? Optional.of(ClassicMembership.status(ClassicError.ILLEGAL_GENERATION))
                    : rejected(new ApiError.UnknownGroup(commit.group()));
        } else if (group.hasClassicMembers() ? group.member(commit.memberId()).isPresent() : !group.isEmpty()) {
            return checkSender(commit);
        }
        ClassicError error = classic.checkCommit(new GroupCommand.KafkaCommit(commit, instanceId), decision.nowMillis);
        return error == ClassicError.NONE || (transactional && error == ClassicError.REBALANCE_IN_PROGRESS)
                ? Optional.empty()
                : Optional.of(ClassicMembership.status(error));
    }

    /** Returns the rejection of a standalone commit, or of one by a member with server-side assignment. */
    private Optional<GroupReply> checkSender(GroupCommand.Commit commit) {
        String group = commit.group();
        if (commit.memberId().isEmpty()) {
            int members =
                    table.group(group).map(known -> known.members().size()).orElse(0) + classic.memberCount(group);
            return members > 0 ? rejected(new ApiError.GroupNotEmpty(group, members)) : Optional.empty();
        }
        Member member = member(commit).orElse(null);
        if (member == null) {
            return rejected(new ApiError.UnknownMember(group, commit.memberId()));
        } else if (member.isKafkaConsumer()) {
            Set<PartitionKey> partitions = new TreeSet<>();
            commit.offsets().forEach(offset -> partitions.add(offset.partition()));
            return KafkaConsumerMembership.checkCommit(group, commit.memberId(), member, commit.epoch(), partitions)
                    .map(GroupReply.Rejected::new);
        } else if (commit.epoch() > member.epoch()) {
            return rejected(GroupMembership.epochAheadError(commit.memberId(), commit.epoch(), member));
        } else if (commit.epoch() < 1) {
            return rejected(new ApiError.FencedMemberEpoch(group, commit.memberId(), commit.epoch(), member.epoch()));
        }
        return Optional.empty();
    }

    private static Optional<GroupReply> rejected(ApiError error) {
        return Optional.of(new GroupReply.Rejected(error));
    }

    private Optional<Member> member(GroupCommand.Commit commit) {
        return table.group(commit.group())
                .flatMap(known -> known.member(commit.memberId()))
                .filter(known -> !known.temporarilyLeft());
    }

    /** Returns the check that a partition exists and that a native member has held it since the commit's epoch. */
    private Function<GroupCommand.PartitionOffset, Optional<ApiError>> partitionCheck(GroupCommand.Commit commit) {
        Optional<SortedMap<PartitionKey, Long>> held =
                member(commit).filter(member -> !member.isKafkaConsumer()).map(Member::heldSince);
        return offset -> {
            PartitionKey partition = offset.partition();
            if (held.isPresent()
                    && (!held.get().containsKey(partition)
                            || held.get().getOrDefault(partition, 0L) > commit.epoch())) {
                return Optional.of(new ApiError.PartitionNotOwned(
                        commit.group(), commit.memberId(), offset.topic(), partition.partition()));
            }
            return topics.isDeleted(partition)
                    ? Optional.of(new ApiError.UnknownTopic(offset.topic()))
                    : Optional.empty();
        };
    }

    private GroupReply commitEach(GroupCommand.Commit commit, DecisionBuilder decision) {
        Function<GroupCommand.PartitionOffset, Optional<ApiError>> partitionCheck = partitionCheck(commit);
        List<GroupReply.CommitOutcome> outcomes = new ArrayList<>();
        for (GroupCommand.PartitionOffset offset : commit.offsets()) {
            Optional<ApiError> error = partitionCheck.apply(offset);
            outcomes.add(new GroupReply.CommitOutcome(
                    error.isPresent() ? Optional.empty() : Optional.of(commitOne(commit, offset, decision)), error));
        }
        return new GroupReply.OffsetsCommitted(outcomes);
    }

    /** Commits one offset, and returns the offset that is committed afterwards. */
    private long commitOne(GroupCommand.Commit commit, GroupCommand.PartitionOffset offset, DecisionBuilder decision) {
        String name = commit.group();
        long position = offset.committed().offset();
        Optional<OffsetAndMetadata> before =
                table.group(name).map(group -> group.offsets().get(offset.partition()));
        if (before.isPresent()
                && !commit.allowRewind()
                && position < before.get().offset()) {
            return before.get().offset();
        }
        if (commit.memberId().isEmpty()) {
            markInUse.accept(name, decision);
        }
        // A commit that may not rewind could be a delayed one, so it does not replace a higher pending offset.
        transactions.discard(
                name,
                offset.partition(),
                pending -> commit.allowRewind() || pending.offset().offset() <= position,
                decision);
        if (!before.equals(Optional.of(offset.committed()))) {
            decision.emit(new CoordinatorRecord.OffsetRecord(name, offset.partition(), offset.committed()));
        }
        return position;
    }
}
