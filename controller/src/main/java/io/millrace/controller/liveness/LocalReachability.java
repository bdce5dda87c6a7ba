package io.millrace.controller.liveness;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.UniqueAddress;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Subscribe;
import akka.remote.FailureDetectorRegistry;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * A filter for Akka Cluster events that reports reachability as this broker observes it.
 *
 * <p>Akka marks a member unreachable on every node as soon as one node misses its heartbeats. One slow or
 * half-connected broker would therefore stop the traffic between two healthy ones. This filter withholds
 * {@code UnreachableMember} for as long as the local failure detector still receives that member's heartbeats.
 */
public final class LocalReachability extends AbstractBehavior<Object> {
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);

    private enum Check {
        INSTANCE
    }

    private final TimerScheduler<Object> timers;
    private final Predicate<Address> isResponding;
    private final ActorRef<ClusterEvent.ClusterDomainEvent> subscriber;

    /** The members that any node has marked unreachable. */
    private final Map<UniqueAddress, Member> suspected = new HashMap<>();

    /** The suspected members that the subscriber knows as unreachable. */
    private final Set<UniqueAddress> reported = new HashSet<>();

    /** Subscribes an actor to the filtered events, starting with the current state of the cluster. */
    public static void subscribe(ActorContext<ClusterEvent.ClusterDomainEvent> subscriber) {
        ActorSystem<?> system = subscriber.getSystem();
        FailureDetectorRegistry<Address> detector =
                akka.cluster.Cluster.get(system).failureDetector();
        ActorRef<Object> filter = subscriber.spawn(
                create(
                        address -> detector.isMonitoring(address) && detector.isAvailable(address),
                        subscriber.getSelf()),
                "local-reachability");
        Cluster.get(system)
                .subscriptions()
                .tell(Subscribe.create(filter.narrow(), ClusterEvent.ClusterDomainEvent.class));
    }

    static Behavior<Object> create(
            Predicate<Address> isResponding, ActorRef<ClusterEvent.ClusterDomainEvent> subscriber) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new LocalReachability(context, timers, isResponding, subscriber)));
    }

    private LocalReachability(
            ActorContext<Object> context,
            TimerScheduler<Object> timers,
            Predicate<Address> isResponding,
            ActorRef<ClusterEvent.ClusterDomainEvent> subscriber) {
        super(context);
        this.timers = timers;
        this.isResponding = isResponding;
        this.subscriber = subscriber;
    }

    @Override
    public Receive<Object> createReceive() {
        return newReceiveBuilder()
                .onMessage(ClusterEvent.UnreachableMember.class, this::onUnreachable)
                .onMessage(ClusterEvent.ReachableMember.class, this::onReachable)
                .onMessage(ClusterEvent.ClusterDomainEvent.class, this::onOtherEvent)
                .onMessageEquals(Check.INSTANCE, this::check)
                .build();
    }

    private Behavior<Object> onUnreachable(ClusterEvent.UnreachableMember event) {
        suspected.put(event.member().uniqueAddress(), event.member());
        return check();
    }

    private Behavior<Object> onReachable(ClusterEvent.ReachableMember event) {
        if (forget(event.member())) {
            subscriber.tell(event);
        }
        return this;
    }

    private Behavior<Object> onOtherEvent(ClusterEvent.ClusterDomainEvent event) {
        if (event instanceof ClusterEvent.MemberRemoved removed) {
            forget(removed.member());
        }
        subscriber.tell(event);
        return this;
    }

    /** Returns whether the member was reported as unreachable. */
    private boolean forget(Member member) {
        suspected.remove(member.uniqueAddress());
        return reported.remove(member.uniqueAddress());
    }

    private Behavior<Object> check() {
        suspected.forEach((node, member) -> {
            boolean responding = isResponding.test(node.address());
            if (responding && reported.remove(node)) {
                subscriber.tell(new ClusterEvent.ReachableMember(member));
            } else if (!responding && reported.add(node)) {
                subscriber.tell(new ClusterEvent.UnreachableMember(member));
            }
        });
        if (!suspected.isEmpty()) {
            timers.startSingleTimer(Check.INSTANCE, CHECK_INTERVAL);
        }
        return this;
    }
}
