package io.millrace.node.cluster.membership;

import io.millrace.controller.metadata.MemberDecisions;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.node.cluster.membership.MemberState.Phase;
import io.millrace.node.cluster.membership.MemberState.Restart;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The rules by which one broker joins the Akka cluster, proposes to down members, and carries out what the metadata group
 * has committed (docs/dev/membership.md#akka-membership). Pure, and not thread-safe.
 *
 * <pre>
 *  observation                                               action
 *  a silent member blocks a join, a leave or the controller  propose to down it
 *  no member is alive, or no single controller emerges       propose a new generation
 *  this broker was downed, or cannot join in time            detach, and keep serving
 *  this broker is detached, and live brokers are settled     give notice, and restart in order to rejoin
 * </pre>
 */
final class MembershipRules {
    /**
     * How long this broker must have reached a majority of the metadata voters before it proposes a change. After a
     * network fault, links return one by one. Without the wait, the first brokers to reconnect would down those that
     * are about to follow.
     */
    private static final long MAJORITY_MILLIS = 500;

    /** How long the controller may be silent while no request waits for it. */
    private static final long IDLE_CONTROLLER_MILLIS = 10_000;

    /** How long Akka may take for a join, or to start the controller, before the rules work around it. */
    private static final long STUCK_MILLIS = 20_000;

    /**
     * How long a join may take while a broker or link is down. A joining broker hosts no replicas, and partitions may
     * now need it for their majority, so it soon gives up and serves detached.
     */
    private static final long URGENT_JOIN_MILLIS = 5_000;

    /**
     * The extra time for a rejoin, for each registered broker. Akka admits members only when all have seen the same
     * state, and each join changes that state, so brokers that rejoin together delay each other.
     */
    private static final long REJOIN_MILLIS_PER_BROKER = 500;

    /**
     * How long a silent member may block a broker that starts for the first time. Such a broker has no partitions and
     * no clients yet, so the wait costs no availability.
     */
    private static final long FIRST_START_MILLIS = 15_000;

    /**
     * How long a join or a leave waits for an unreachable broker that may only be paused. It cannot be much longer,
     * because a joining broker hosts no replicas, so the partitions that it shares with that broker have no majority.
     */
    private static final long PAUSE_MILLIS = 6_000;

    /** The time that a join needs after the member that blocked it has been downed. */
    private static final long UNBLOCKED_JOIN_MILLIS = 3_000;

    /** A member that is silent for this long is downed even if it blocks nothing. */
    private static final long GONE_MILLIS = 600_000;

    /** One run of a broker. */
    record Incarnation(int brokerId, long bootId) {}

    /** @param direct whether this broker has a working link to it; Akka's own messages are not relayed */
    record LiveBroker(Incarnation id, MemberState state, boolean direct) {}

    /**
     * What the local metadata replica knows.
     *
     * @param restartable {@link RestartPlanner#restartable} for candidates and absent brokers; slow
     */
    record Metadata(
            MemberDecisions decisions,
            Set<Integer> voters,
            Set<Integer> registered,
            BinaryOperator<Set<Integer>> restartable) {}

    /**
     * The input of one step.
     *
     * @param live the live brokers in id order, including this one
     * @param members the other members in this broker's view of its Akka cluster
     * @param quarantined the members that Akka on this broker has quarantined, or that have downed this broker
     * @param refusing the brokers that refuse connections, and are therefore not just paused
     */
    record Observation(
            Metadata metadata,
            List<LiveBroker> live,
            List<Incarnation> members,
            Set<Incarnation> quarantined,
            Set<Integer> refusing) {}

    /**
     * The output of one step. Each action except the restart is repeated in later plans until it has had its effect.
     *
     * @param unreachable the members that Akka must consider unreachable
     * @param down the members to down, once Akka considers them unreachable and therefore does not notify them
     * @param join the broker whose Akka cluster to join; this broker to start one
     */
    record Plan(
            List<Incarnation> unreachable,
            List<Incarnation> down,
            Optional<LiveBroker> join,
            Optional<MetadataCommand.MemberChange> proposal,
            boolean restart) {}

    private enum Condition {
        MAJORITY,
        JOINING,
        QUARANTINE,
        NO_MEMBER,
        NO_CONTROLLER,
        SETTLED,
        NOTICE
    }

    private final Incarnation self;
    private final long graceMillis;
    private final long rejoinDelayMillis;
    private final RejoinPolicy rejoinPolicy;
    private final Map<Condition, Long> sinceMillis = new EnumMap<>(Condition.class);
    private final Map<Incarnation, Long> unreachableSinceMillis = new HashMap<>();

    /** The live brokers of the current step, by broker id. */
    private final Map<Integer, LiveBroker> liveById = new HashMap<>();

    /** The other brokers that no Raft group can count on in the current step. */
    private Set<Integer> absent = Set.of();

    /** Whether a Raft group needs this broker while those are absent, or null if that has not been computed. */
    private @Nullable Boolean needed;

    private Restart restart = Restart.NONE;
    private boolean stopping;
    private long urgentJoinMillis = URGENT_JOIN_MILLIS;
    private Set<Long> downedBootIds = Set.of();
    private long nowMillis;
    private MemberDecisions decisions = MemberDecisions.NONE;
    private long generation = MemberState.NONE;

    /** The last generation in which this broker was Up, or 0. */
    private long upGeneration;

    /** The member that this broker last asked to admit it. */
    private @Nullable Incarnation sponsor;

    /** @param graceMillis how long a member must have been unreachable before it is downed */
    MembershipRules(Incarnation self, long graceMillis, long rejoinDelayMillis, RejoinPolicy rejoinPolicy) {
        this.self = self;
        this.graceMillis = graceMillis;
        this.rejoinDelayMillis = rejoinDelayMillis;
        this.rejoinPolicy = rejoinPolicy;
    }

    /** Returns the value for this broker's {@link MemberState#generation}. */
    long generation() {
        return generation;
    }

    /** Returns the value for this broker's {@link MemberState#restart}. */
    Restart restart() {
        return restart;
    }

    /** Returns whether this broker is detached, and is not about to start a generation. */
    boolean isDetached() {
        return generation == MemberState.DETACHED && !mustSeed();
    }

    /** Returns the live brokers that host a controller for the current generation. Normally there is one. */
    List<LiveBroker> controllers(Observation seen) {
        return upMembers(seen).filter(broker -> broker.state.hostsController()).toList();
    }

    /** Returns whether the last step found nothing to wait for, so that only a new observation can cause an action. */
    boolean isIdle(Observation seen) {
        return unreachableSinceMillis.isEmpty()
                && seen.quarantined.isEmpty()
                && seen.members.size() == seen.live.size() - 1
                && upMembers(seen).count() == seen.live.size()
                && controllers(seen).size() == 1;
    }

    /** Decides what to do. Call it several times per second unless it is idle, once the metadata has caught up. */
    Plan step(long stepMillis, Observation seen) {
        nowMillis = stepMillis;
        if (!decisions.equals(seen.metadata.decisions)) {
            decisions = seen.metadata.decisions;
            downedBootIds = new HashSet<>(decisions.downedBootIds());
            sinceMillis.remove(Condition.NO_CONTROLLER);
        }
        index(seen);
        LiveBroker own = find(self).orElseThrow();
        updateGeneration(seen, own.state.phase());
        Optional<LiveBroker> join = own.state.phase() == Phase.NOT_JOINED ? chooseSponsor(seen, own) : Optional.empty();

        boolean detached = generation == MemberState.DETACHED;
        List<Incarnation> unreachable = seen.members.stream()
                .filter(member -> detached || find(member).filter(this::belongs).isEmpty())
                .toList();
        unreachableSinceMillis.keySet().retainAll(new HashSet<>(unreachable));
        unreachable.forEach(member -> unreachableSinceMillis.putIfAbsent(member, nowMillis));
        List<Incarnation> down = unreachable.stream()
                .filter(member -> detached || downedBootIds.contains(member.bootId))
                .toList();

        long liveVoters = seen.live.stream()
                .filter(broker -> seen.metadata.voters.contains(broker.id.brokerId))
                .count();
        boolean hasMajority = hasHeld(
                Condition.MAJORITY,
                liveVoters > seen.metadata.voters.size() / 2,
                areAllAlive(seen) ? 0 : MAJORITY_MILLIS);
        Optional<MetadataCommand.MemberChange> proposal = proposeGeneration(seen, hasMajority)
                .or(() -> hasMajority && !detached ? proposeDowning(seen, unreachable) : Optional.empty());
        return new Plan(unreachable, down, join, proposal, mayRestart(seen, hasMajority));
    }

    private void index(Observation seen) {
        Set<Integer> missing = new HashSet<>(seen.metadata.registered);
        liveById.clear();
        for (LiveBroker broker : seen.live) {
            liveById.put(broker.id.brokerId, broker);
            if (broker.id.equals(self) || (broker.direct && broker.state.phase() == Phase.UP)) {
                missing.remove(broker.id.brokerId);
            }
        }
        if (!missing.equals(absent)) {
            absent = missing;
            needed = null;
            sinceMillis.remove(Condition.SETTLED);
        }
    }

    // This broker's own membership

    private void updateGeneration(Observation seen, Phase phase) {
        if (generation == MemberState.DETACHED) {
            if (mustSeed() && phase == Phase.UP && seen.members.isEmpty()) {
                generation = decisions.generation();
            }
        } else if (mustSeed() || !belongs(self, generation) || hasJoinFailed(seen, phase) || isQuarantining(seen)) {
            generation = MemberState.DETACHED;
        }
        if (generation > 0 && phase == Phase.UP) {
            upGeneration = generation;
        }
    }

    private boolean mustSeed() {
        return decisions.seedBootId() == self.bootId && upGeneration < decisions.generation();
    }

    /**
     * Returns whether this broker should give up its join and detach, because it takes too long or the sponsor is lost.
     *
     * <p>Suppose that the sponsor accepts the join, and crashes before it has gossiped it. This broker then considers
     * itself joining, but the other members have never heard of it and ignore its gossip. Waiting would not help.
     */
    private boolean hasJoinFailed(Observation seen, Phase phase) {
        boolean sponsorMayReturn =
                sponsor != null && mayBePaused(seen, sponsor.brokerId) && !downedBootIds.contains(sponsor.bootId);
        boolean sponsorLost = phase == Phase.JOINING
                && !sponsorMayReturn
                && upMembers(seen).noneMatch(member -> member.id.equals(sponsor));
        boolean joining = phase == Phase.NOT_JOINED || phase == Phase.JOINING;
        if (!seen.metadata.registered.contains(self.brokerId)) {
            return hasHeld(Condition.JOINING, joining, STUCK_MILLIS + FIRST_START_MILLIS);
        }
        if (joining && mayAnyBePaused(seen)) {
            urgentJoinMillis = PAUSE_MILLIS + UNBLOCKED_JOIN_MILLIS; // The members wait for that broker first.
        }
        boolean urgent = !(areAllAlive(seen) && seen.live.stream().allMatch(LiveBroker::direct));
        if (rejoinPolicy == RejoinPolicy.AFTER_JOINING) {
            // This broker has restarted in order to rejoin, perhaps with its whole rack. Those brokers are missing now,
            // which looks like a fault and would select the short limit. But if this broker detaches again, it will not
            // restart a second time. The short limit therefore applies only if a Raft group needs it.
            return hasHeld(
                            Condition.JOINING,
                            joining,
                            STUCK_MILLIS + REJOIN_MILLIS_PER_BROKER * seen.metadata.registered.size())
                    || (urgent && hasHeld(Condition.JOINING, joining, urgentJoinMillis) && isNeeded(seen))
                    || sponsorLost;
        }
        return hasHeld(Condition.JOINING, joining, urgent ? urgentJoinMillis : STUCK_MILLIS) || sponsorLost;
    }

    private boolean isNeeded(Observation seen) {
        if (needed == null) {
            needed = !isRestartable(seen, Set.of(self.brokerId), absent);
        }
        return needed;
    }

    /**
     * Returns whether a quarantine between this broker and a live member has lasted for the grace period. Akka drops
     * all messages between such members, and can complete no membership change until one is gone. This broker therefore
     * detaches.
     */
    private boolean isQuarantining(Observation seen) {
        return hasHeld(
                Condition.QUARANTINE,
                upMembers(seen).anyMatch(member -> seen.quarantined.contains(member.id)),
                graceMillis);
    }

    private Optional<LiveBroker> chooseSponsor(Observation seen, LiveBroker own) {
        if (generation == MemberState.DETACHED) {
            return Optional.of(own);
        }
        Optional<LiveBroker> chosen = upMembers(seen)
                .filter(LiveBroker::direct)
                .min(Comparator.comparing(member -> !member.id.equals(sponsor)));
        chosen.ifPresent(member -> {
            sponsor = member.id;
            generation = decisions.generation();
        });
        return chosen;
    }

    /**
     * Returns whether this detached broker should restart now, in order to rejoin.
     *
     * <p>Suppose that two detached brokers share a partition with three replicas. Either can restart alone, but
     * together they would take its majority. All detached brokers therefore compute the set that may restart together,
     * and its members announce {@code IMMINENT} in their heartbeats.
     *
     * <p>Their views can differ, so both might still select themselves. Each therefore waits one peer timeout after its
     * announcement, and checks again without the brokers that have announced or are absent. By then, at least one of
     * the two has seen the other's announcement or has lost its link to it, and cancels its restart.
     */
    private boolean mayRestart(Observation seen, boolean hasMajority) {
        boolean wanted = isDetached()
                && (rejoinPolicy == RejoinPolicy.ALWAYS
                        || (rejoinPolicy == RejoinPolicy.AFTER_JOINING && upGeneration > 0));
        boolean possible = wanted && hasMajority && controllers(seen).size() == 1;
        boolean noticeEnded = hasHeld(Condition.NOTICE, restart == Restart.IMMINENT, 2 * graceMillis);
        if (restart != Restart.IMMINENT) {
            restart = wanted ? Restart.WANTED : Restart.NONE;
            boolean settled = possible
                    && seen.live.stream()
                            .allMatch(broker -> broker.state.phase() == Phase.UP && broker.state.settled());
            if (hasHeld(Condition.SETTLED, settled, rejoinDelayMillis)) {
                sinceMillis.remove(Condition.SETTLED);
                if (isRestartable(seen, announcing(seen, Set.of(Restart.WANTED, Restart.IMMINENT)), absent)) {
                    restart = Restart.IMMINENT;
                }
            }
        } else if (noticeEnded && !stopping) {
            Set<Integer> gone = new HashSet<>(absent);
            gone.addAll(announcing(seen, Set.of(Restart.IMMINENT)));
            gone.remove(self.brokerId);
            stopping = possible && isRestartable(seen, Set.of(self.brokerId), gone);
            restart = stopping ? Restart.IMMINENT : Restart.WANTED;
            return stopping;
        }
        return false;
    }

    private boolean isRestartable(Observation seen, Set<Integer> candidates, Set<Integer> gone) {
        return seen.metadata.restartable.apply(candidates, gone).contains(self.brokerId);
    }

    private static Set<Integer> announcing(Observation seen, Set<Restart> intentions) {
        return seen.live.stream()
                .filter(broker -> intentions.contains(broker.state.restart()))
                .map(broker -> broker.id.brokerId)
                .collect(Collectors.toSet());
    }

    // Proposals

    private Optional<MetadataCommand.MemberChange> proposeDowning(Observation seen, List<Incarnation> unreachable) {
        long pausedMillis = downAfterMillis(seen, true);
        long goneMillis = downAfterMillis(seen, false);
        List<Long> bootIds = unreachable.stream()
                .filter(member -> !downedBootIds.contains(member.bootId))
                .filter(member -> nowMillis - unreachableSinceMillis.getOrDefault(member, nowMillis)
                        >= replacedAfterMillis(seen, member)
                                .orElse(mayBePaused(seen, member.brokerId) ? pausedMillis : goneMillis))
                .map(Incarnation::bootId)
                .toList();
        return bootIds.isEmpty()
                ? Optional.empty()
                : Optional.of(new MetadataCommand.DownMembers(generation, self.bootId, bootIds));
    }

    /**
     * Returns how long to wait before downing a member although a broker with its id is alive, or empty if none is.
     *
     * <p>Usually that broker has detached, or has restarted and left its old member behind, so there is no need to
     * wait. But after a quick restart, Akka can learn of the new run while the peer connections still report the old
     * one. The member that looks obsolete is then the new one. If the live run has joined a cluster, this method
     * therefore waits one peer timeout, after which an old run is no longer reported.
     */
    private Optional<Long> replacedAfterMillis(Observation seen, Incarnation member) {
        if (member.bootId == decisions.seedBootId() && find(member).isPresent()) {
            // The seed announces itself as detached until it has started its generation. The heartbeat that corrects
            // this may be late, and downing the seed at once would remove a healthy member.
            return Optional.of(patienceMillis(seen, self, false));
        }
        return Optional.ofNullable(liveById.get(member.brokerId))
                .map(broker -> broker.id.equals(member)
                                || broker.state.generation() == MemberState.NONE
                                || broker.state.phase() == Phase.NOT_JOINED
                        ? 0
                        : 2 * graceMillis);
    }

    /**
     * Returns how long a member may be unreachable before it is downed. Akka completes a join, a leave or a move of the
     * controller only when all members have seen it, so any unreachable member blocks it. The time is short if a broker
     * waits for such a change, and long otherwise.
     */
    private long downAfterMillis(Observation seen, boolean mayBePaused) {
        boolean hasController = !controllers(seen).isEmpty();
        long idleMillis = hasController ? GONE_MILLIS : Math.max(graceMillis, IDLE_CONTROLLER_MILLIS);
        return seen.live.stream()
                .filter(broker -> (belongs(broker) && broker.state.phase() != Phase.UP)
                        || (!hasController && broker.state.needsController()))
                // A broker that is Up gets here only if it needs the controller. Unlike a join or a leave, that gives
                // no extra time to a member that may only be paused.
                .mapToLong(broker -> patienceMillis(seen, broker.id, mayBePaused && broker.state.phase() != Phase.UP))
                .min()
                .orElse(idleMillis);
    }

    /**
     * Returns how long a broker waits for a silent one. An unregistered broker waits longest: when a new cluster starts
     * on one small machine, healthy brokers can be silent for seconds because they lack CPU time.
     */
    private long patienceMillis(Observation seen, Incarnation waiting, boolean toleratesPause) {
        return seen.metadata.registered.contains(waiting.brokerId)
                ? Math.max(graceMillis, toleratesPause ? PAUSE_MILLIS : 0)
                : Math.max(graceMillis, FIRST_START_MILLIS);
    }

    /**
     * Proposes a new Akka cluster if the current one has no live member, or has not had exactly one controller for too
     * long. As its seed, it avoids the seed of the failed generation, and prefers a broker that has not joined yet.
     */
    private Optional<MetadataCommand.MemberChange> proposeGeneration(Observation seen, boolean hasMajority) {
        boolean seedIsStarting = !downedBootIds.contains(decisions.seedBootId())
                && seen.live.stream()
                        .anyMatch(broker -> broker.id.bootId == decisions.seedBootId()
                                && broker.state.generation() != decisions.generation());
        boolean isJoining = generation != MemberState.DETACHED;
        boolean noMember = hasHeld(
                Condition.NO_MEMBER,
                hasMajority && !seedIsStarting && upMembers(seen).findAny().isEmpty(),
                decisions.generation() == 0 || (areAllAlive(seen) && seen.metadata.registered.contains(self.brokerId))
                        ? 0
                        : patienceMillis(seen, self, isJoining && mayAnyBePaused(seen)));
        boolean stuck = hasHeld(
                Condition.NO_CONTROLLER, hasMajority && controllers(seen).size() != 1, STUCK_MILLIS + graceMillis);
        if (!noMember && !stuck) {
            return Optional.empty();
        }
        return seen.live.stream()
                .filter(broker -> broker.state.phase() != Phase.BOOTING && broker.state.phase() != Phase.LEAVING)
                .min(Comparator.comparing((LiveBroker broker) -> broker.id.bootId == decisions.seedBootId())
                        .thenComparing(broker -> broker.state.phase()))
                .map(seed -> new MetadataCommand.StartGeneration(decisions.generation(), seed.id.bootId));
    }

    // Queries

    /** Returns whether a broker is a member of the current generation, or can still become one. */
    private boolean belongs(LiveBroker broker) {
        return belongs(broker.id, generationOf(broker));
    }

    private boolean belongs(Incarnation id, long joined) {
        return (joined == MemberState.NONE || joined == decisions.generation()) && !downedBootIds.contains(id.bootId);
    }

    private long generationOf(LiveBroker broker) {
        return broker.id.equals(self) ? generation : broker.state.generation();
    }

    private Stream<LiveBroker> upMembers(Observation seen) {
        return seen.live.stream().filter(broker -> belongs(broker) && broker.state.phase() == Phase.UP);
    }

    private Optional<LiveBroker> find(Incarnation id) {
        return Optional.ofNullable(liveById.get(id.brokerId)).filter(broker -> broker.id.equals(id));
    }

    private boolean mayBePaused(Observation seen, int brokerId) {
        return !liveById.containsKey(brokerId) && !seen.refusing.contains(brokerId);
    }

    private boolean mayAnyBePaused(Observation seen) {
        return absent.stream().anyMatch(brokerId -> mayBePaused(seen, brokerId));
    }

    private boolean areAllAlive(Observation seen) {
        return liveById.keySet().containsAll(seen.metadata.registered);
    }

    /** Records whether a condition holds, and returns whether it has held without interruption for this long. */
    private boolean hasHeld(Condition condition, boolean holds, long millis) {
        if (!holds) {
            sinceMillis.remove(condition);
        }
        return holds && nowMillis - sinceMillis.computeIfAbsent(condition, first -> nowMillis) >= millis;
    }
}
