package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.GroupCommand.ConsumerHeartbeat;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredKafkaConsumer;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.protocol.PartitionKey;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Kafka's consumer protocol (KIP-848), on top of the members, sessions and target assignments of
 * {@link GroupMembership}. A member moves towards its target only in its own heartbeats.
 *
 * <p><b>Why two members never own the same partition.</b> A partition is granted only when no member holds it.
 *
 * <ul>
 *   <li>Every grant and every join gets a new member epoch. It needs a write, so a deposed coordinator cannot make one.
 *   <li>A revocation keeps the epoch, so that the member can still commit. Only a heartbeat that has the current epoch
 *       and lists the owned partitions confirms it. Such a member knows of all its grants.
 *   <li>An epoch has at most one revocation. Outside it, a member with the current epoch receives the assignment only
 *       after a barrier. A deposed coordinator therefore cannot return a partition that the member has released.
 * </ul>
 *
 * <p>Unlike a Millrace member, a Kafka consumer keeps fetching after it has been removed, until a heartbeat fails. Only
 * its commits are fenced. The two kinds of members therefore cannot share a group.
 */
final class KafkaConsumerMembership {
    private static final MemberSettings NO_SETTINGS =
            new MemberSettings(Collections.emptySortedSet(), "", "", "", "", 0, 0, Optional.empty());

    private final GroupTable table;
    private final GroupMembership members;
    private final SessionTracker sessions;
    private final MixedGroups mixed;

    KafkaConsumerMembership(GroupTable table, GroupMembership members, MixedGroups mixed) {
        this.mixed = mixed;
        this.table = table;
        this.members = members;
        this.sessions = members.sessions();
    }

    GroupReply heartbeat(ConsumerHeartbeat heartbeat, DecisionBuilder decision) {
        SessionTracker.Key key = new SessionTracker.Key(heartbeat.getGroup(), heartbeat.getMemberId());
        Optional<Member> found = member(key).filter(member -> !member.temporarilyLeft());
        Optional<ApiError> problem = checkIdentity(heartbeat, found)
                .or(() -> found.isPresent() ? renew(key, heartbeat, found.get(), decision) : join(heartbeat, decision));
        if (problem.isPresent()) {
            return GroupMessages.rejected(problem.get());
        }
        if (found.isEmpty()) {
            mixed.replaceClassicInstance(key.group(), heartbeat.getInstanceId(), decision);
        }
        Member member = member(key).orElseThrow();
        if (heartbeat.getEpoch() == 0 || heartbeat.getEpoch() == member.epoch()) {
            member = reconcile(key, heartbeat, member, decision);
        }
        boolean mustBeSent =
                member.epoch() != heartbeat.getEpoch() || !member.revoking().isEmpty();
        if (!mustBeSent && isFull(heartbeat)) {
            decision.emit(GroupRecords.barrier(key.group()));
            mustBeSent = true;
        }
        return GroupReply.newBuilder()
                .setConsumerAssigned(GroupReply.ConsumerAssigned.newBuilder()
                        .setCurrent(members.assignmentOf(member))
                        .setMustBeSent(mustBeSent)
                        .setWaiting(
                                member.heldSince().isEmpty() && !member.target().isEmpty())
                        .setOverrides(table.timeouts(key.group())))
                .build();
    }

    /** A member sends all fields when it may have missed a response, and then gets its assignment again. */
    private static boolean isFull(ConsumerHeartbeat heartbeat) {
        return heartbeat.hasRebalanceTimeoutMillis()
                && (heartbeat.hasTopics() || heartbeat.hasPattern())
                && heartbeat.hasOwned();
    }

    private Optional<Member> member(SessionTracker.Key key) {
        return table.group(key.group()).flatMap(group -> group.member(key.memberId()));
    }

    private Optional<ApiError> checkIdentity(ConsumerHeartbeat heartbeat, Optional<Member> found) {
        String instanceId = heartbeat.getInstanceId();
        if (heartbeat.getEpoch() == 0) {
            return members.checkProtocol(heartbeat.getGroup(), true);
        } else if (found.filter(Member::isKafkaConsumer).isEmpty()) {
            return Optional.of(members.instance(heartbeat.getGroup(), instanceId)
                    .filter(other -> !instanceId.isEmpty() && !other.getKey().equals(heartbeat.getMemberId()))
                    .<ApiError>map(
                            other -> new GroupError.InstanceIdInUse(heartbeat.getGroup(), instanceId, other.getKey()))
                    .orElseGet(() -> new GroupError.UnknownMember(heartbeat.getGroup(), heartbeat.getMemberId())));
        }
        Member member = found.get();
        return heartbeat.getEpoch() == member.epoch() || hasMissedResponse(heartbeat, member)
                ? Optional.empty()
                : Optional.of(new GroupError.FencedMemberEpoch(
                        heartbeat.getGroup(), heartbeat.getMemberId(), heartbeat.getEpoch(), member.epoch()));
    }

    /** Returns whether the member is one epoch behind, and claims no partition that it does not hold. */
    private boolean hasMissedResponse(ConsumerHeartbeat heartbeat, Member member) {
        return heartbeat.getEpoch() == member.kafkaConsumer().orElseThrow().getPreviousEpoch()
                && heartbeat.getEpoch()
                        >= sessions.seenEpoch(new SessionTracker.Key(heartbeat.getGroup(), heartbeat.getMemberId()))
                && member.heldSince().keySet().containsAll(claimedIn(heartbeat));
    }

    private Optional<ApiError> join(ConsumerHeartbeat heartbeat, DecisionBuilder decision) {
        return members.add(
                heartbeat.getGroup(),
                heartbeat.getMemberId(),
                settings(heartbeat, NO_SETTINGS),
                Optional.of(StoredKafkaConsumer.newBuilder()
                        .setClientId(heartbeat.getClientId())
                        .setClientHost(heartbeat.getClient().getHost())
                        .build()),
                Optional.empty(),
                decision);
    }

    /**
     * Renews the session and applies the changed settings. A member that joins again keeps its partitions, because the
     * request may be a delayed duplicate.
     */
    private Optional<ApiError> renew(
            SessionTracker.Key key, ConsumerHeartbeat heartbeat, Member member, DecisionBuilder decision) {
        MemberSettings settings = requestedBy(heartbeat, Optional.of(member));
        if (!settings.equals(member.settings())) {
            boolean mayChangeInstance = heartbeat.getEpoch() == 0
                    && (!settings.isStatic()
                            || members.instance(key.group(), settings.instanceId())
                                    .isEmpty());
            Optional<ApiError> problem = members.validate(settings, mayChangeInstance ? settings : member.settings());
            if (problem.isPresent()) {
                return problem;
            }
            decision.emit(GroupRecords.member(key.group(), key.memberId(), member.with(settings)));
            members.updateTargets(table.group(key.group()).orElseThrow(), decision);
        }
        sessions.renew(key, decision.nowMillis + settings.sessionTimeoutMillis());
        sessions.observeEpoch(key, heartbeat.getEpoch());
        return Optional.empty();
    }

    /** Returns the settings that a heartbeat gives to a member, which is absent if the heartbeat is a new join. */
    MemberSettings requestedBy(ConsumerHeartbeat heartbeat, Optional<Member> member) {
        return settings(
                heartbeat,
                member.filter(known -> heartbeat.getEpoch() != 0)
                        .map(Member::settings)
                        .orElse(NO_SETTINGS));
    }

    /** Returns the settings after a heartbeat, in which an absent value means that it is unchanged. */
    private MemberSettings settings(ConsumerHeartbeat heartbeat, MemberSettings before) {
        String pattern = heartbeat.hasPattern() ? heartbeat.getPattern() : before.pattern();
        long override = table.timeouts(heartbeat.getGroup()).getSessionMillis();
        return new MemberSettings(
                newTopics(heartbeat).orElse(before.topics()),
                pattern,
                heartbeat.getInstanceId().isEmpty() ? before.instanceId() : heartbeat.getInstanceId(),
                heartbeat.hasRack() ? heartbeat.getRack() : before.rack(),
                heartbeat.hasAssignor() ? heartbeat.getAssignor() : before.assignor(),
                override > 0 ? override : heartbeat.getSessionTimeoutMillis(),
                heartbeat.hasRebalanceTimeoutMillis()
                        ? heartbeat.getRebalanceTimeoutMillis()
                        : before.rebalanceTimeoutMillis(),
                pattern.isEmpty()
                        ? Optional.empty()
                        : Optional.of(MemberSettings.Subscriber.of(heartbeat.getClient())));
    }

    /** Returns the topics that a heartbeat subscribes to, or empty if they are unchanged. */
    private static Optional<SortedSet<String>> newTopics(ConsumerHeartbeat heartbeat) {
        return heartbeat.hasTopics()
                ? Optional.of(new TreeSet<>(heartbeat.getTopics().getNamesList()))
                : Optional.empty();
    }

    private static Set<PartitionKey> claimedIn(ConsumerHeartbeat heartbeat) {
        return GroupMessages.keys(heartbeat.getOwned().getPartitionsList());
    }

    /** Takes the next step towards the member's target: completes a revocation, starts one, or grants partitions. */
    private Member reconcile(
            SessionTracker.Key key, ConsumerHeartbeat heartbeat, Member member, DecisionBuilder decision) {
        boolean joins = heartbeat.getEpoch() == 0;
        SortedMap<PartitionKey, Long> owned = member.ownedSince();
        SortedMap<PartitionKey, Long> revoking = member.revokingSince();
        boolean released = !joins
                && !revoking.isEmpty()
                && heartbeat.hasOwned()
                && Collections.disjoint(claimedIn(heartbeat), revoking.keySet());
        boolean advances = joins || released;
        boolean revokes = false;
        if (released) {
            revoking.clear();
            sessions.finishRevocation(key);
        }
        if (revoking.isEmpty() && !owned.keySet().equals(member.target())) {
            revoking.putAll(owned);
            revoking.keySet().removeAll(member.target());
            owned.keySet().retainAll(member.target());
            revokes = !revoking.isEmpty();
            if (revokes) {
                sessions.startRevocation(key, member.settings(), decision.nowMillis);
                sessions.acknowledgeRevocation(
                        key, decision.nowMillis + member.settings().rebalanceTimeoutMillis());
            } else {
                advances |= grantFreePartitions(key, member.target(), owned, decision);
            }
        }
        if (!advances && !revokes) {
            return member;
        }
        Member changed = member.withOwned(owned, revoking, advances ? decision.newEpoch(key.group()) : member.epoch());
        decision.emit(GroupRecords.member(key.group(), key.memberId(), changed));
        return changed;
    }

    /** Adds the target's partitions that no other member holds to {@code owned}, and returns whether there were any. */
    private boolean grantFreePartitions(
            SessionTracker.Key key,
            SortedSet<PartitionKey> target,
            SortedMap<PartitionKey, Long> owned,
            DecisionBuilder decision) {
        ConsumerGroup group = table.group(key.group()).orElseThrow();
        Map<PartitionKey, String> owners = group.owners();
        Set<PartitionKey> wanted = new TreeSet<>(target);
        wanted.removeIf(partition -> owned.containsKey(partition)
                || !owners.getOrDefault(partition, key.memberId()).equals(key.memberId()));
        Set<PartitionKey> granted = mixed.acquire(group, wanted, decision);
        granted.forEach(partition -> owned.put(partition, decision.newEpoch(key.group())));
        return !granted.isEmpty();
    }

    /**
     * Checks the epoch of an offset commit. An earlier epoch is valid if the member has held all the committed
     * partitions since then, so that a commit does not fail because it races with a grant.
     */
    static Optional<ApiError> checkCommit(
            String group, String memberId, Member member, long epoch, Set<PartitionKey> committed) {
        SortedMap<PartitionKey, Long> held = member.heldSince();
        boolean stillHeld = epoch < member.epoch()
                && committed.stream().allMatch(partition -> held.getOrDefault(partition, Long.MAX_VALUE) <= epoch);
        return epoch == member.epoch() || stillHeld
                ? Optional.empty()
                : Optional.of(new GroupError.FencedMemberEpoch(group, memberId, epoch, member.epoch()));
    }
}
