package io.millrace.coordinator.group.classic;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicGroupMetadata.Phase;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of one classic group.
 *
 * <pre>
 *  EMPTY ─ join ─▶ PREPARING_REBALANCE ─ all joined, or timeout ─▶ COMPLETING_REBALANCE ─ leader's sync ─▶ STABLE
 *                          ▲                                                │                                │
 *                          └───────────── a member joins, changes, leaves or expires ────────────────────────┘
 * </pre>
 *
 * <p>The metadata is stored at every transition, and when a static member is replaced in a stable group. A generation
 * number and its assignment are therefore in the log before any member learns them. Further changes while a rebalance
 * is being prepared are not stored: after a failover the members join again, or expire.
 */
final class ClassicGroup {
    private static final long NEVER = Long.MAX_VALUE;

    /** A member with the state that is not stored. */
    private static final class Session {
        ClassicMember member;
        long expiresMillis;
        /** The request that waits for the end of the current phase: a join while preparing, a sync while completing. */
        @Nullable Long heldRequest;
        /** Whether the member must still request its assignment for this generation. */
        boolean mustSync;

        Session(ClassicMember member, long nowMillis) {
            this.member = member;
            this.expiresMillis = nowMillis + member.sessionTimeoutMillis();
        }

        void renew(long nowMillis) {
            expiresMillis = Math.max(expiresMillis, nowMillis + member.sessionTimeoutMillis());
        }

        /** A member cannot send heartbeats while it waits for a response, so its session does not expire then. */
        long deadlineMillis() {
            return heldRequest == null ? expiresMillis : NEVER;
        }
    }

    private final String name;
    private final long initialDelayMillis;
    private final Map<String, Session> sessions = new LinkedHashMap<>();
    private final Map<String, Session> byInstanceId = new HashMap<>();
    private final Map<String, Bytes> assignments = new HashMap<>();
    private int generation;
    private Phase phase;
    private String protocolType;
    private String protocol;
    private String leader;
    private long memberBytes;
    /** The time at which the members that have not joined, or not synced, are removed. */
    private long phaseDeadlineMillis = NEVER;
    /** The end of the initial delay, during which the first rebalance waits for more members. */
    private long delayedUntilMillis = NEVER;

    private boolean changed;

    /** @param sinceMillis the time at which all timeouts start */
    ClassicGroup(String name, ClassicGroupMetadata stored, long initialDelayMillis, long sinceMillis) {
        this.name = name;
        this.initialDelayMillis = initialDelayMillis;
        this.generation = stored.generation();
        this.phase = stored.phase();
        this.protocolType = stored.protocolType();
        this.protocol = stored.protocol();
        this.leader = stored.leader();
        assignments.putAll(stored.assignments());
        stored.members().forEach(member -> add(member, sinceMillis).mustSync = phase == Phase.COMPLETING_REBALANCE);
        if (phase != Phase.STABLE) {
            startPhaseTimeout(sinceMillis);
        }
    }

    ClassicGroupMetadata metadata() {
        List<ClassicMember> members =
                sessions.values().stream().map(session -> session.member).toList();
        return new ClassicGroupMetadata(generation, phase, protocolType, protocol, leader, members, assignments);
    }

    /** Stores the metadata if the last operation made a change that must be durable. */
    void flush(ClassicOutput out) {
        if (changed) {
            changed = false;
            out.store(name, metadata());
        }
    }

    int size() {
        return sessions.size();
    }

    boolean has(String memberId) {
        return sessions.containsKey(memberId);
    }

    long memberBytes() {
        return memberBytes;
    }

    long assignmentBytes() {
        return assignments.values().stream().mapToLong(Bytes::size).sum();
    }

    /** Returns the member that a joining member updates or replaces, or null if it is new. */
    @Nullable ClassicMember predecessor(ClassicMember joining) {
        Session session = sessions.getOrDefault(joining.id(), byInstanceId.get(joining.instanceId()));
        return session == null ? null : session.member;
    }

    Stream<Owner> owners() {
        return sessions.values().stream().map(session -> session.member.owner());
    }

    /** Returns whether the member id or the instance id belongs to another principal than the caller. */
    boolean isForeign(Identity identity, Owner caller) {
        return Stream.concat(
                        Stream.ofNullable(sessions.get(identity.memberId())),
                        Stream.ofNullable(byInstanceId.get(identity.instanceId())))
                .anyMatch(session -> !session.member.owner().admits(caller));
    }

    ClassicError checkMember(Identity sender) {
        if (sender.instanceId().isEmpty()) {
            return has(sender.memberId()) ? ClassicError.NONE : ClassicError.UNKNOWN_MEMBER_ID;
        }
        Session session = byInstanceId.get(sender.instanceId());
        if (session == null) {
            return ClassicError.UNKNOWN_MEMBER_ID;
        }
        return session.member.id().equals(sender.memberId()) ? ClassicError.NONE : ClassicError.FENCED_INSTANCE_ID;
    }

    /** Checks that the sender is a member of the current generation, and renews its session if so. */
    private ClassicError renew(Identity sender, int senderGeneration, long nowMillis) {
        ClassicError error = checkMember(sender);
        if (error != ClassicError.NONE) {
            return error;
        } else if (senderGeneration != generation) {
            return ClassicError.ILLEGAL_GENERATION;
        }
        session(sender.memberId()).renew(nowMillis);
        return ClassicError.NONE;
    }

    ClassicError heartbeat(Identity sender, int senderGeneration, long nowMillis) {
        return unlessIn(Phase.PREPARING_REBALANCE, renew(sender, senderGeneration, nowMillis));
    }

    /** Members commit while a rebalance is being prepared, because they do so before they give up their partitions. */
    ClassicError checkCommit(Identity sender, int senderGeneration, long nowMillis) {
        return unlessIn(Phase.COMPLETING_REBALANCE, renew(sender, senderGeneration, nowMillis));
    }

    private ClassicError unlessIn(Phase rebalancing, ClassicError error) {
        return error == ClassicError.NONE && phase == rebalancing ? ClassicError.REBALANCE_IN_PROGRESS : error;
    }

    // JoinGroup.

    /** Returns whether the joining member has a protocol in common with all other members. */
    boolean supports(ClassicCommand.Join join) {
        return !join.protocolType().isEmpty()
                && (sessions.isEmpty() || join.protocolType().equals(protocolType))
                && !commonProtocols(join.member(), predecessor(join.member())).isEmpty();
    }

    private Set<String> commonProtocols(ClassicMember first, @Nullable ClassicMember ignored) {
        Set<String> common = new LinkedHashSet<>();
        first.protocols().forEach(supported -> common.add(supported.name()));
        for (Session session : sessions.values()) {
            if (ignored == null || !session.member.id().equals(ignored.id())) {
                common.removeIf(candidate -> session.member.metadata(candidate).isEmpty());
            }
        }
        return common;
    }

    /** Each member votes for the first common protocol in its list. The current protocol wins a tie. */
    private String selectProtocol() {
        Map<String, Integer> votes = new LinkedHashMap<>();
        commonProtocols(sessions.values().iterator().next().member, null).forEach(common -> votes.put(common, 0));
        for (Session session : sessions.values()) {
            session.member.protocols().stream()
                    .filter(supported -> votes.containsKey(supported.name()))
                    .findFirst()
                    .ifPresent(preferred -> votes.merge(preferred.name(), 1, Integer::sum));
        }
        Map.Entry<String, Integer> best = Collections.max(votes.entrySet(), Map.Entry.comparingByValue());
        return best.getValue().equals(votes.get(protocol)) ? protocol : best.getKey();
    }

    /** Handles a join that has passed all checks. */
    void join(long requestId, ClassicCommand.Join join, long nowMillis, ClassicOutput out) {
        ClassicMember member = join.member();
        ClassicMember before = predecessor(member);
        protocolType = join.protocolType();
        if (before == null) {
            add(member, nowMillis);
            if (phase == Phase.EMPTY || delayedUntilMillis != NEVER) {
                delayedUntilMillis = nowMillis + initialDelayMillis;
            }
        } else if (!before.id().equals(member.id())) {
            String previousLeader = leader;
            replace(before, member, nowMillis, out);
            // While the rebalance is completing, the leader assigns to the old id, so another rebalance is needed.
            if (phase == Phase.STABLE && selectProtocol().equals(protocol)) {
                changed = true;
                // A client without KIP-814 must not learn that it leads, because it would compute an assignment.
                out.respond(requestId, joined(member.id(), join.canSkipAssignment() ? leader : previousLeader));
                return;
            }
        } else if (before.protocols().equals(member.protocols())
                && (phase == Phase.COMPLETING_REBALANCE || (phase == Phase.STABLE && !leader.equals(member.id())))) {
            // The member missed the response. The leader of a stable group, however, joins to request a rebalance.
            session(member.id()).renew(nowMillis);
            out.respond(requestId, joined(member.id(), leader));
            return;
        } else {
            update(member);
        }
        prepareRebalance(nowMillis, out);
        hold(session(member.id()), requestId, nowMillis, out);
        tryCompleteJoin(nowMillis, out);
    }

    /** Replaces a static member with its new incarnation, which inherits the assignment and the leadership. */
    private void replace(ClassicMember before, ClassicMember member, long nowMillis, ClassicOutput out) {
        Bytes assignment = assignments.get(before.id());
        remove(session(before.id()), ClassicError.FENCED_INSTANCE_ID, out);
        add(member, nowMillis);
        if (assignment != null) {
            assignments.put(member.id(), assignment);
        }
        if (leader.equals(before.id())) {
            leader = member.id();
        }
    }

    /** Makes the members of a stable group join again. In the other phases, a new assignment is still to come. */
    void rebalance(long nowMillis, ClassicOutput out) {
        if (phase == Phase.STABLE) {
            prepareRebalance(nowMillis, out);
        }
    }

    boolean hasSynced() {
        return sessions.values().stream().noneMatch(session -> session.mustSync);
    }

    private void prepareRebalance(long nowMillis, ClassicOutput out) {
        if (phase != Phase.PREPARING_REBALANCE) {
            for (Session session : sessions.values()) {
                release(session, new ClassicReply.Status(ClassicError.REBALANCE_IN_PROGRESS), nowMillis, out);
            }
            enter(Phase.PREPARING_REBALANCE);
            startPhaseTimeout(nowMillis);
        }
    }

    private void tryCompleteJoin(long nowMillis, ClassicOutput out) {
        if (sessions.isEmpty()) {
            startGeneration(Phase.EMPTY, "", "");
            phaseDeadlineMillis = NEVER;
        } else if ((delayedUntilMillis == NEVER || nowMillis >= delayedUntilMillis)
                && sessions.values().stream().allMatch(session -> session.heldRequest != null)) {
            completeJoin(nowMillis, out);
        }
    }

    /** Starts the next generation. At least one member has joined. Static members that have not joined remain. */
    private void completeJoin(long nowMillis, ClassicOutput out) {
        List<String> joined = sessions.values().stream()
                .filter(session -> session.heldRequest != null)
                .map(session -> session.member.id())
                .toList();
        startGeneration(Phase.COMPLETING_REBALANCE, selectProtocol(), joined.contains(leader) ? leader : joined.get(0));
        startPhaseTimeout(nowMillis);
        for (Session session : sessions.values()) {
            session.mustSync = true;
            release(session, joined(session.member.id(), leader), nowMillis, out);
        }
    }

    private void startGeneration(Phase next, String nextProtocol, String nextLeader) {
        generation++;
        protocol = nextProtocol;
        leader = nextLeader;
        assignments.clear();
        delayedUntilMillis = NEVER;
        enter(next);
    }

    private ClassicReply joined(String memberId, String reportedLeader) {
        boolean leads = memberId.equals(reportedLeader);
        List<ClassicReply.Subscription> members = new ArrayList<>();
        if (leads) {
            sessions.forEach((id, session) -> members.add(new ClassicReply.Subscription(
                    id,
                    session.member.instanceId(),
                    session.member.metadata(protocol).orElseThrow())));
        }
        return new ClassicReply.Joined(
                generation, protocolType, protocol, reportedLeader, memberId, members, leads && phase == Phase.STABLE);
    }

    // SyncGroup.

    /** @param assignmentBytesMax the maximum total size of the leader's assignments */
    void sync(long requestId, ClassicCommand.Sync sync, long assignmentBytesMax, long nowMillis, ClassicOutput out) {
        ClassicError error = heartbeat(sync.sender(), sync.generation(), nowMillis);
        boolean assigns = phase == Phase.COMPLETING_REBALANCE
                && leader.equals(sync.sender().memberId());
        if (error == ClassicError.NONE
                && !(matches(sync.protocolType(), protocolType) && matches(sync.protocol(), protocol))) {
            error = ClassicError.INCONSISTENT_GROUP_PROTOCOL;
        } else if (error == ClassicError.NONE
                && assigns
                && sync.assignments().values().stream().mapToLong(Bytes::size).sum() > assignmentBytesMax) {
            error = ClassicError.GROUP_MAX_SIZE_REACHED;
        }
        if (error != ClassicError.NONE) {
            out.respond(requestId, new ClassicReply.Status(error));
            return;
        }
        Session sender = session(sync.sender().memberId());
        sender.mustSync = false;
        hold(sender, requestId, nowMillis, out);
        if (assigns) {
            assignments.putAll(sync.assignments());
            assignments.keySet().retainAll(sessions.keySet());
            enter(Phase.STABLE);
            sessions.values().forEach(session -> release(session, synced(session), nowMillis, out));
        } else if (phase == Phase.STABLE) {
            release(sender, synced(sender), nowMillis, out);
        }
    }

    private static boolean matches(String expected, String actual) {
        return expected.isEmpty() || expected.equals(actual);
    }

    private ClassicReply synced(Session session) {
        return new ClassicReply.Synced(
                protocolType, protocol, assignments.getOrDefault(session.member.id(), Bytes.EMPTY));
    }

    // LeaveGroup and timeouts.

    List<ClassicError> leave(List<Identity> leaving, long nowMillis, ClassicOutput out) {
        List<ClassicError> errors = new ArrayList<>();
        for (Identity identity : leaving) {
            Session instance = byInstanceId.get(identity.instanceId());
            String id = identity.memberId().isEmpty() && instance != null ? instance.member.id() : identity.memberId();
            ClassicError error = checkMember(new Identity(id, identity.instanceId()));
            if (error == ClassicError.NONE) {
                remove(session(id), ClassicError.UNKNOWN_MEMBER_ID, out);
            }
            errors.add(error);
        }
        if (errors.contains(ClassicError.NONE)) {
            prepareRebalance(nowMillis, out);
            tryCompleteJoin(nowMillis, out);
        }
        return errors;
    }

    /** Returns the earliest time at which {@link #expire} may have work to do. */
    long nextDeadlineMillis() {
        long next = Math.min(phaseDeadlineMillis, delayedUntilMillis);
        for (Session session : sessions.values()) {
            next = Math.min(next, session.deadlineMillis());
        }
        return next;
    }

    void expire(long nowMillis, ClassicOutput out) {
        boolean timedOut = nowMillis >= phaseDeadlineMillis;
        boolean removed = removeIf(session -> nowMillis >= session.deadlineMillis(), out);
        if (nowMillis >= delayedUntilMillis) {
            delayedUntilMillis = NEVER;
        }
        if (phase != Phase.PREPARING_REBALANCE) {
            if (timedOut) {
                phaseDeadlineMillis = NEVER;
                removed |= removeIf(session -> session.mustSync, out);
            }
            if (removed) {
                prepareRebalance(nowMillis, out);
                tryCompleteJoin(nowMillis, out);
            }
            return;
        }
        if (timedOut) {
            removeIf(session -> session.heldRequest == null && !session.member.isStatic(), out);
            startPhaseTimeout(nowMillis); // applies if only static members remain, and none of them has joined
        }
        if (timedOut && sessions.values().stream().anyMatch(session -> session.heldRequest != null)) {
            completeJoin(nowMillis, out);
        } else {
            tryCompleteJoin(nowMillis, out);
        }
    }

    // State changes.

    private void enter(Phase next) {
        phase = next;
        changed = true;
    }

    private void startPhaseTimeout(long nowMillis) {
        phaseDeadlineMillis = sessions.values().stream()
                .mapToLong(session -> nowMillis + session.member.rebalanceTimeoutMillis())
                .max()
                .orElse(NEVER);
    }

    private Session session(String memberId) {
        return Objects.requireNonNull(sessions.get(memberId));
    }

    private Session add(ClassicMember member, long nowMillis) {
        Session session = new Session(member, nowMillis);
        sessions.put(member.id(), session);
        if (member.isStatic()) {
            byInstanceId.put(member.instanceId(), session);
        }
        memberBytes += member.sizeBytes();
        return session;
    }

    private void update(ClassicMember member) {
        Session session = session(member.id());
        memberBytes += member.sizeBytes() - session.member.sizeBytes();
        session.member = member;
    }

    private boolean removeIf(Predicate<Session> condition, ClassicOutput out) {
        List<Session> matching = sessions.values().stream().filter(condition).toList();
        matching.forEach(session -> remove(session, ClassicError.UNKNOWN_MEMBER_ID, out));
        return !matching.isEmpty();
    }

    private void remove(Session session, ClassicError heldRequestError, ClassicOutput out) {
        if (session.heldRequest != null) {
            out.respond(session.heldRequest, new ClassicReply.Status(heldRequestError));
        }
        sessions.remove(session.member.id());
        byInstanceId.remove(session.member.instanceId());
        assignments.remove(session.member.id());
        memberBytes -= session.member.sizeBytes();
    }

    /** Holds a request. A member has at most one, so an earlier request ends. */
    private static void hold(Session session, long requestId, long nowMillis, ClassicOutput out) {
        release(session, new ClassicReply.Status(ClassicError.REBALANCE_IN_PROGRESS), nowMillis, out);
        session.heldRequest = requestId;
    }

    private static void release(Session session, ClassicReply reply, long nowMillis, ClassicOutput out) {
        if (session.heldRequest != null) {
            out.respond(session.heldRequest, reply);
            session.heldRequest = null;
            session.renew(nowMillis);
        }
    }
}
