package io.millrace.partition.raft.runtime;

import akka.actor.typed.ActorRef;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The shared failure detector for quiesced Raft groups, which send no heartbeats (see {@code Quiescence}). It notifies
 * a quiesced member when a broker it relies on becomes unreachable, or when a broker it considers down comes back. Each
 * broker has one instance, fed from Akka's cluster state. Active members are not registered, so a flapping broker costs
 * one message per quiesced group.
 *
 * <p>Thread-safe.
 */
public final class BrokerReachabilityWatcher {
    private record Watched(Set<Integer> present, Set<Integer> absent) {
        private Stream<Integer> brokers() {
            return Stream.concat(present.stream(), absent.stream());
        }
    }

    private final Map<Integer, Set<ActorRef<RaftCommand>>> watchers = new HashMap<>();
    private final Map<ActorRef<RaftCommand>, Watched> watched = new HashMap<>();
    private final Set<Integer> unreachable = new HashSet<>();
    private final Set<Integer> reachable = new HashSet<>();

    /** Reports that a broker is unreachable, has left, or was replaced by a new incarnation. */
    public void unreachable(int brokerId) {
        List<ActorRef<RaftCommand>> quiescedMembers;
        synchronized (this) {
            unreachable.add(brokerId);
            reachable.remove(brokerId);
            quiescedMembers = removeWatchersOf(brokerId, true);
        }
        quiescedMembers.forEach(member -> member.tell(new RaftCommand.BrokerUnreachable(brokerId)));
    }

    /** Reports that a broker is reachable. */
    public void reachable(int brokerId) {
        List<ActorRef<RaftCommand>> quiescedMembers;
        synchronized (this) {
            unreachable.remove(brokerId);
            reachable.add(brokerId);
            quiescedMembers = removeWatchersOf(brokerId, false);
        }
        quiescedMembers.forEach(member -> member.tell(new RaftCommand.BrokerReachable(brokerId)));
    }

    /**
     * Notifies a member once when the reachability of one of these brokers differs from what the member assumes, now or
     * later. Replaces the member's previous registration. Two empty sets unregister it.
     */
    void watch(ActorRef<RaftCommand> member, Set<Integer> present, Set<Integer> absent) {
        RaftCommand notification;
        synchronized (this) {
            unregister(member);
            notification = Stream.<RaftCommand>concat(
                            present.stream().filter(unreachable::contains).map(RaftCommand.BrokerUnreachable::new),
                            absent.stream().filter(reachable::contains).map(RaftCommand.BrokerReachable::new))
                    .findFirst()
                    .orElse(null);
            if (notification == null && !(present.isEmpty() && absent.isEmpty())) {
                Watched registration = new Watched(Set.copyOf(present), Set.copyOf(absent));
                watched.put(member, registration);
                registration.brokers().forEach(broker -> watchers.computeIfAbsent(broker, b -> new LinkedHashSet<>())
                        .add(member));
            }
        }
        if (notification != null) {
            member.tell(notification);
        }
    }

    private List<ActorRef<RaftCommand>> removeWatchersOf(int brokerId, boolean present) {
        List<ActorRef<RaftCommand>> waiting = new ArrayList<>();
        for (ActorRef<RaftCommand> each : watchers.getOrDefault(brokerId, Set.of())) {
            Watched registration = watched.get(each);
            if (registration != null && (present ? registration.present() : registration.absent()).contains(brokerId)) {
                waiting.add(each);
            }
        }
        waiting.forEach(this::unregister);
        return waiting;
    }

    private void unregister(ActorRef<RaftCommand> member) {
        Watched registration = watched.remove(member);
        if (registration == null) {
            return;
        }
        registration.brokers().forEach(broker -> {
            Set<ActorRef<RaftCommand>> others = watchers.get(broker);
            if (others != null && others.remove(member) && others.isEmpty()) {
                watchers.remove(broker);
            }
        });
    }
}
