package io.millrace.broker.routing;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.UniqueAddress;
import io.millrace.controller.liveness.LocalReachability;
import io.millrace.partition.hosting.BrokerRole;
import io.millrace.partition.raft.runtime.BrokerReachabilityWatcher;
import java.util.function.Consumer;

/**
 * An actor that translates Akka's member events into broker reachability, for the {@link LeaderDirectory} and for
 * quiesced replicas. It logs each change, because operators look for these first.
 */
public final class BrokerReachability extends AbstractBehavior<ClusterEvent.ClusterDomainEvent> {
    private final ActorRef<LeaderDirectory.Command> directory;
    private final BrokerReachabilityWatcher watch;
    private final Consumer<Member> onMemberUp;
    private final BrokerIncarnations<UniqueAddress> incarnations = new BrokerIncarnations<>();

    /**
     * Creates the behavior.
     *
     * @param onMemberUp called for each member that is Up, including this broker
     */
    public static Behavior<ClusterEvent.ClusterDomainEvent> create(
            ActorRef<LeaderDirectory.Command> directory, BrokerReachabilityWatcher watch, Consumer<Member> onMemberUp) {
        return Behaviors.setup(context -> new BrokerReachability(context, directory, watch, onMemberUp));
    }

    private BrokerReachability(
            ActorContext<ClusterEvent.ClusterDomainEvent> context,
            ActorRef<LeaderDirectory.Command> directory,
            BrokerReachabilityWatcher watch,
            Consumer<Member> onMemberUp) {
        super(context);
        this.directory = directory;
        this.watch = watch;
        this.onMemberUp = onMemberUp;
        LocalReachability.subscribe(context);
    }

    @Override
    public Receive<ClusterEvent.ClusterDomainEvent> createReceive() {
        return newReceiveBuilder()
                .onMessage(ClusterEvent.MemberUp.class, this::onUp)
                .onMessage(ClusterEvent.MemberDowned.class, this::onDowned)
                .onMessage(ClusterEvent.MemberRemoved.class, this::onRemoved)
                .onMessage(ClusterEvent.UnreachableMember.class, this::onUnreachable)
                .onMessage(ClusterEvent.ReachableMember.class, this::onReachable)
                .onAnyMessage(other -> this)
                .build();
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onUp(ClusterEvent.MemberUp event) {
        log("{} is up", event.member());
        publish(event.member(), true);
        onMemberUp.accept(event.member());
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onDowned(ClusterEvent.MemberDowned event) {
        publish(event.member(), false);
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onRemoved(ClusterEvent.MemberRemoved event) {
        log("{} has left", event.member());
        BrokerRole.brokerIn(event.member().getRoles()).ifPresent(id -> {
            incarnations.remove(id, event.member().uniqueAddress());
            if (!incarnations.hasAny(id)) {
                directory.tell(new LeaderDirectory.BrokerRemoved(id));
            }
            publish(id, false);
        });
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onUnreachable(ClusterEvent.UnreachableMember event) {
        log("{} is unreachable", event.member());
        publish(event.member(), false);
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onReachable(ClusterEvent.ReachableMember event) {
        log("{} is reachable again", event.member());
        publish(event.member(), true);
        return this;
    }

    private void publish(Member member, boolean reachable) {
        BrokerRole.brokerIn(member.getRoles()).ifPresent(id -> {
            incarnations.update(id, member.uniqueAddress(), reachable);
            publish(id, reachable);
        });
    }

    /**
     * Publishes a broker's reachability. Quiesced replicas that relied on a lost incarnation are woken even if another
     * one has the same id.
     */
    private void publish(int brokerId, boolean incarnationReachable) {
        boolean reachable = incarnations.isReachable(brokerId);
        if (incarnations.hasAny(brokerId)) {
            directory.tell(new LeaderDirectory.Reachability(brokerId, reachable));
        }
        if (!incarnationReachable) {
            watch.unreachable(brokerId);
        }
        if (reachable) {
            watch.reachable(brokerId);
        }
    }

    /** Logs a membership event, except during shutdown: a broker that leaves sees all other members leave too. */
    private void log(String message, Member member) {
        if (CoordinatedShutdown.get(getContext().getSystem())
                .getShutdownReason()
                .isPresent()) {
            return;
        }
        String name = BrokerRole.brokerIn(member.getRoles()).isPresent()
                ? "Broker " + BrokerRole.brokerIn(member.getRoles()).getAsInt()
                : "Member " + member.getRoles();
        getContext().getLog().info(message, name + " (" + member.address().hostPort() + ")");
    }
}
