package io.millrace.controller.liveness;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.UniqueAddress;
import akka.cluster.typed.Cluster;
import io.millrace.partition.hosting.BrokerRole;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The brokers that this broker can reach according to Akka Cluster: the members that are Up and reachable, identified
 * by their role {@code broker-<id>}. One actor updates it from cluster events; any thread may read it.
 *
 * <p>It uses reachability rather than membership alone, because a killed broker becomes unreachable within seconds but
 * is removed only after the split brain resolver has decided. This affects only how quickly the cluster reacts. Safety
 * comes from Raft.
 */
public final class BrokerLiveness {
    private volatile LiveBrokers live = LiveBrokers.NONE;

    /** Returns this node's address as it appears in {@link LiveBrokers}. */
    public static String addressOf(ActorSystem<?> system) {
        return addressOf(Cluster.get(system).selfMember().uniqueAddress());
    }

    private static String addressOf(UniqueAddress node) {
        return node.address() + "#" + node.longUid();
    }

    public LiveBrokers current() {
        return live;
    }

    public boolean isAlive(int brokerId) {
        return live.contains(brokerId);
    }

    public void publish(LiveBrokers next) {
        live = next;
    }

    /** Returns the behavior that keeps this object up to date. Spawn it once. */
    public Behavior<ClusterEvent.ClusterDomainEvent> tracker() {
        return Behaviors.setup(context -> {
            LocalReachability.subscribe(context);
            return new Tracker(context, this);
        });
    }

    /** Applies cluster events. Akka first replays the current state as events. */
    private static final class Tracker extends AbstractBehavior<ClusterEvent.ClusterDomainEvent> {
        private final BrokerLiveness published;
        private final Map<UniqueAddress, Member> members = new HashMap<>();
        private final Set<UniqueAddress> unreachable = new HashSet<>();

        Tracker(ActorContext<ClusterEvent.ClusterDomainEvent> context, BrokerLiveness published) {
            super(context);
            this.published = published;
        }

        @Override
        public Receive<ClusterEvent.ClusterDomainEvent> createReceive() {
            return newReceiveBuilder()
                    .onMessage(ClusterEvent.MemberRemoved.class, removed -> onRemoved(removed.member()))
                    .onMessage(ClusterEvent.MemberEvent.class, changed -> onChanged(changed.member()))
                    .onMessage(ClusterEvent.UnreachableMember.class, event -> onUnreachable(event.member()))
                    .onMessage(ClusterEvent.ReachableMember.class, event -> onReachable(event.member()))
                    .onAnyMessage(other -> this)
                    .build();
        }

        private Behavior<ClusterEvent.ClusterDomainEvent> onChanged(Member member) {
            members.put(member.uniqueAddress(), member);
            return publish();
        }

        private Behavior<ClusterEvent.ClusterDomainEvent> onRemoved(Member member) {
            members.remove(member.uniqueAddress());
            unreachable.remove(member.uniqueAddress());
            return publish();
        }

        private Behavior<ClusterEvent.ClusterDomainEvent> onUnreachable(Member member) {
            unreachable.add(member.uniqueAddress());
            return publish();
        }

        private Behavior<ClusterEvent.ClusterDomainEvent> onReachable(Member member) {
            unreachable.remove(member.uniqueAddress());
            return publish();
        }

        private Behavior<ClusterEvent.ClusterDomainEvent> publish() {
            NavigableMap<Integer, NavigableSet<String>> byBroker = new TreeMap<>();
            for (Member member : members.values()) {
                if (member.status().equals(MemberStatus.up()) && !unreachable.contains(member.uniqueAddress())) {
                    BrokerRole.brokerIn(member.getRoles())
                            .ifPresent(brokerId -> byBroker.computeIfAbsent(brokerId, id -> new TreeSet<>())
                                    .add(addressOf(member.uniqueAddress())));
                }
            }
            LiveBrokers next = new LiveBrokers(byBroker);
            if (!next.equals(published.live)) {
                getContext().getLog().debug("Reachable brokers: {}", next.members());
                published.publish(next);
            }
            return this;
        }
    }
}
