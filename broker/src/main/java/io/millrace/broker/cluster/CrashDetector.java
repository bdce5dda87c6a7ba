package io.millrace.broker.cluster;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.UniqueAddress;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Down;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * The actor that removes an unreachable member at once if its process has exited (decision 038).
 *
 * <p>Missed heartbeats do not distinguish a slow broker from a dead one, so the split brain resolver waits a long time.
 * A closed cluster port does distinguish them. Removing the member lets the controller move to another broker.
 */
public final class CrashDetector {
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(500);

    sealed interface Command {}

    private enum Check implements Command {
        INSTANCE
    }

    private record Probed(Member member, boolean closed) implements Command {}

    private CrashDetector() {}

    public static Behavior<?> create() {
        return Behaviors.<Command>setup(context -> Behaviors.withTimers(timers -> {
            Cluster cluster = Cluster.get(context.getSystem());
            PeerClient client = new PeerClient(context.getSystem(), Optional.empty()); // a port probe needs no TLS
            Set<UniqueAddress> probesInFlight = new HashSet<>();
            timers.startTimerWithFixedDelay(Check.INSTANCE, CHECK_INTERVAL);
            return Behaviors.receive(Command.class)
                    .onMessageEquals(Check.INSTANCE, () -> {
                        for (Member member : cluster.state().getUnreachable()) {
                            if (isSuspect(cluster, member) && probesInFlight.add(member.uniqueAddress())) {
                                context.pipeToSelf(
                                        client.isClosed(BootstrapService.endpoint(member.address())),
                                        (closed, failure) -> new Probed(member, Boolean.TRUE.equals(closed)));
                            }
                        }
                        return Behaviors.same();
                    })
                    .onMessage(Probed.class, probed -> {
                        Member member = probed.member();
                        probesInFlight.remove(member.uniqueAddress());
                        if (probed.closed() && isSuspect(cluster, member)) {
                            context.getLog()
                                    .info(
                                            "Removing the member at {}: its process has exited",
                                            member.address().hostPort());
                            cluster.manager().tell(Down.apply(member.address()));
                        }
                        return Behaviors.same();
                    })
                    .build();
        }));
    }

    /**
     * Returns whether the member is still unreachable and not down. Members are compared by unique address, so a
     * restarted broker is not mistaken for its previous incarnation.
     */
    private static boolean isSuspect(Cluster cluster, Member member) {
        return cluster.state().getUnreachable().stream()
                .anyMatch(current -> current.equals(member) && !current.status().equals(MemberStatus.down()));
    }
}
