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
import io.millrace.controller.LocalReachability;
import io.millrace.partition.replica.BrokerRole;
import io.millrace.partition.replica.BrokerWatch;
import java.util.function.Consumer;

/**
 * An actor that translates Akka's member events into broker reachability, for the {@link LeaderDirectory} and for
 * quiesced replicas. It logs each change, because operators look for these first.
 */
public final class BrokerReachability extends AbstractBehavior<ClusterEvent.ClusterDomainEvent> {
    private final ActorRef<LeaderDirectory.Command> directory;
    private final BrokerWatch watch;
    private final Consumer<Member> onMemberUp;
    private final BrokerProcesses<UniqueAddress> processes = new BrokerProcesses<>();

    /**
     * Creates the behavior.
     *
     * @param onMemberUp called for each member that is Up, including this broker
     */
    public static Behavior<ClusterEvent.ClusterDomainEvent> create(
            ActorRef<LeaderDirectory.Command> directory, BrokerWatch watch, Consumer<Member> onMemberUp) {
        return Behaviors.setup(context -> new BrokerReachability(context, directory, watch, onMemberUp));
    }

    private BrokerReachability(
            ActorContext<ClusterEvent.ClusterDomainEvent> context,
            ActorRef<LeaderDirectory.Command> directory,
            BrokerWatch watch,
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
        tell(event.member(), true);
        onMemberUp.accept(event.member());
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onDowned(ClusterEvent.MemberDowned event) {
        tell(event.member(), false);
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onRemoved(ClusterEvent.MemberRemoved event) {
        log("{} has left", event.member());
        BrokerRole.brokerIn(event.member().getRoles()).ifPresent(id -> {
            processes.left(id, event.member().uniqueAddress());
            if (!processes.hasAny(id)) {
                directory.tell(new LeaderDirectory.Gone(id));
            }
            tell(id, false);
        });
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onUnreachable(ClusterEvent.UnreachableMember event) {
        log("{} is unreachable", event.member());
        tell(event.member(), false);
        return this;
    }

    private Behavior<ClusterEvent.ClusterDomainEvent> onReachable(ClusterEvent.ReachableMember event) {
        log("{} is reachable again", event.member());
        tell(event.member(), true);
        return this;
    }

    private void tell(Member member, boolean canBeReached) {
        BrokerRole.brokerIn(member.getRoles()).ifPresent(id -> {
            processes.seen(id, member.uniqueAddress(), canBeReached);
            tell(id, canBeReached);
        });
    }

    /**
     * Publishes a broker's reachability. Quiesced replicas that relied on a lost incarnation are woken even if another
     * one has the same id.
     */
    private void tell(int brokerId, boolean wasFound) {
        boolean canBeReached = processes.canBeReached(brokerId);
        if (processes.hasAny(brokerId)) {
            directory.tell(new LeaderDirectory.Reachability(brokerId, canBeReached));
        }
        if (!wasFound) {
            watch.unreachable(brokerId);
        }
        if (canBeReached) {
            watch.reachable(brokerId);
        }
    }

    /** Not while this broker stops: whoever leaves a cluster sees all others, and then itself, leave it. */
    private void log(String message, Member member) {
        if (CoordinatedShutdown.get(getContext().getSystem())
                .getShutdownReason()
                .isPresent()) {
            return;
        }
        String who = BrokerRole.brokerIn(member.getRoles()).isPresent()
                ? "Broker " + BrokerRole.brokerIn(member.getRoles()).getAsInt()
                : "Member " + member.getRoles();
        getContext().getLog().info(message, who + " (" + member.address().hostPort() + ")");
    }
}
