package io.millrace.node.cluster.membership;

import akka.actor.AddressFromURIString;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent;
import akka.cluster.InternalClusterAction;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.Reachability;
import akka.cluster.UniqueAddress;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.node.cluster.membership.MemberState.Phase;
import io.millrace.node.cluster.membership.MembershipRules.Incarnation;
import io.millrace.partition.hosting.BrokerRole;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The adapter between {@link MembershipRules} and Akka Cluster. A member's roles name its broker id and its boot id.
 * Confined to the {@link MembershipManager} actor.
 */
public final class AkkaMembers {
    private static final String BOOT_ROLE = "boot-";
    private static final String ROLES = "akka.cluster.roles";

    private final Cluster cluster;
    private final Map<Incarnation, Member> others = new LinkedHashMap<>();

    /**
     * The members that this broker has already downed. Akka's command names only an address. If it were repeated after
     * the downed broker has restarted and joined at the same address, it would down the new member.
     */
    private final Set<Incarnation> downed = new HashSet<>();

    /** The members that have downed this one. */
    private final Set<UniqueAddress> downedBy;

    private boolean hasJoined;
    private long ticks;

    AkkaMembers(ActorSystem<?> system) {
        this.cluster = Cluster.get(system);
        this.downedBy = GossipFilter.droppedSenders(system);
    }

    /** Returns the actor system's configuration with the role that names this run of the broker. */
    public static Config withBootId(Config akka, long bootId) {
        List<String> roles = new ArrayList<>(akka.getStringList(ROLES));
        roles.add(BOOT_ROLE + HexFormat.of().toHexDigits(bootId));
        return ConfigFactory.parseMap(Map.of(ROLES, roles)).withFallback(akka);
    }

    Phase phase() {
        MemberStatus status = cluster.selfMember().status();
        hasJoined |= !status.equals(MemberStatus.removed());
        if (status.equals(MemberStatus.up())) {
            return Phase.UP;
        } else if (status.equals(MemberStatus.joining())) {
            return Phase.JOINING;
        }
        return hasJoined ? Phase.LEAVING : Phase.NOT_JOINED;
    }

    /** Reads the other members. The methods below refer to this result. */
    List<Incarnation> refresh() {
        Map<UniqueAddress, Incarnation> known = new HashMap<>();
        others.forEach((id, member) -> known.put(member.uniqueAddress(), id));
        others.clear();
        for (Member member : cluster.state().getMembers()) {
            if (!member.uniqueAddress().equals(cluster.selfUniqueAddress())) {
                others.put(known.computeIfAbsent(member.uniqueAddress(), _ -> incarnationOf(member)), member);
            }
        }
        downed.retainAll(others.keySet());
        downedBy.retainAll(known.keySet());
        return List.copyOf(others.keySet());
    }

    /**
     * Reads a member's ids from its roles. A member without these roles is not a broker. It gets the broker id -1,
     * which matches no live peer, so the rules down it as unreachable.
     */
    private static Incarnation incarnationOf(Member member) {
        long bootId = member.getRoles().stream()
                .filter(role -> role.matches(BOOT_ROLE + "[0-9a-f]{16}"))
                .map(role -> HexFormat.fromHexDigitsToLong(role.substring(BOOT_ROLE.length())))
                .findFirst()
                .orElse(member.uniqueAddress().longUid());
        return new Incarnation(BrokerRole.brokerIn(member.getRoles()).orElse(-1), bootId);
    }

    Set<Incarnation> quarantined() {
        return others.entrySet().stream()
                .filter(other -> downedBy.contains(other.getValue().uniqueAddress())
                        || ownObservationOf(other.getValue()).equals(Reachability.Terminated$.MODULE$))
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    void subscribe(ActorRef<ClusterEvent.ClusterDomainEvent> subscriber) {
        cluster.subscribe(
                Adapter.toClassic(subscriber),
                ClusterEvent.initialStateAsEvents(),
                ClusterEvent.MemberEvent.class,
                ClusterEvent.ReachabilityEvent.class);
    }

    /** Returns whether all other members are Up and reachable. */
    boolean isIdle() {
        return cluster.state().unreachable().isEmpty()
                && others.values().stream().allMatch(member -> member.status().equals(MemberStatus.up()));
    }

    /**
     * Runs Akka's periodic tasks. A join or a failover takes several rounds of them, but Akka's own intervals are
     * fixed, and are set for an idle cluster. Every second call gossips only if most members have not seen the latest
     * change.
     */
    void tick() {
        if (cluster.isTerminated()) {
            return;
        }
        Object gossip = ticks++ % 2 == 0
                ? InternalClusterAction.GossipTick$.MODULE$
                : InternalClusterAction.GossipSpeedupTick$.MODULE$;
        for (Object task : List.of(
                InternalClusterAction.ReapUnreachableTick$.MODULE$,
                InternalClusterAction.LeaderActionsTick$.MODULE$,
                gossip)) {
            cluster.clusterCore().tell(task, akka.actor.ActorRef.noSender());
        }
    }

    void join(String address) {
        cluster.join(AddressFromURIString.parse(address));
    }

    /**
     * Reports the plan's unreachable members to Akka's failure detector, and downs members once that has taken effect.
     *
     * <p>The order matters. Akka gossips to every member that it considers reachable, so a member that is downed too
     * early would learn of it. No member is therefore downed until Akka on this broker has marked all of the members to
     * down as unreachable.
     */
    void apply(MembershipRules.Plan plan) {
        Set<Incarnation> unreachable = new HashSet<>(plan.unreachable());
        others.forEach((id, member) -> PeerFailureDetector.report(
                cluster.failureDetector(),
                member.address(),
                !unreachable.contains(id) && !member.status().equals(MemberStatus.down())));
        Map<Incarnation, Member> down = new HashMap<>(others);
        down.keySet().retainAll(new HashSet<>(plan.down()));
        if (down.values().stream().map(this::ownObservationOf).noneMatch(Reachability.Reachable$.MODULE$::equals)) {
            down.forEach((id, member) -> {
                if (downed.add(id) && !member.status().equals(MemberStatus.down())) {
                    cluster.down(member.address());
                }
            });
        }
    }

    /**
     * Returns whether Akka on this broker considers a member reachable. This needs Akka's internals, because the public
     * API reports a member as unreachable as soon as any other member finds it so.
     */
    private Reachability.ReachabilityStatus ownObservationOf(Member member) {
        return cluster.readView().reachability().status(cluster.selfUniqueAddress(), member.uniqueAddress());
    }
}
