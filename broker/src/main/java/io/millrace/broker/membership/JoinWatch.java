package io.millrace.broker.membership;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Cluster;
import java.time.Duration;
import java.util.function.Supplier;

/**
 * A watchdog that restarts the broker if it was admitted to the cluster but never becomes Up. The member that admitted
 * it may crash before it has gossiped the join. The other members then ignore the new broker, which would wait forever.
 */
public final class JoinWatch {
    /** Long enough for an unreachable member to be removed first, which the split brain resolver does after 35 s. */
    static final Duration PATIENCE = Duration.ofSeconds(90);

    enum Look {
        NOW
    }

    private JoinWatch() {}

    /**
     * Creates a watchdog that terminates the actor system as if the join had failed. {@code Main} then restarts the
     * broker.
     */
    public static Behavior<?> of(ActorSystem<?> system) {
        return create(() -> Cluster.get(system).selfMember().status(), () -> CoordinatedShutdown.get(system)
                .runAll(CoordinatedShutdown.clusterJoinUnsuccessfulReason()));
    }

    static Behavior<Look> create(Supplier<MemberStatus> status, Runnable beginAnew) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Look.NOW, PATIENCE.dividedBy(10));
            return waiting(status, beginAnew, 0);
        }));
    }

    /**
     * Waits for the broker to become Up.
     *
     * @param checks the number of checks since it was admitted
     */
    private static Behavior<Look> waiting(Supplier<MemberStatus> status, Runnable beginAnew, int looks) {
        return Behaviors.receive(Look.class)
                .onMessageEquals(Look.NOW, () -> {
                    MemberStatus now = status.get();
                    if (now.equals(MemberStatus.up())) {
                        return Behaviors.stopped();
                    } else if (!now.equals(MemberStatus.joining()) && !now.equals(MemberStatus.weaklyUp())) {
                        return waiting(status, beginAnew, 0);
                    } else if (looks < 10) {
                        return waiting(status, beginAnew, looks + 1);
                    }
                    beginAnew.run();
                    return Behaviors.stopped();
                })
                .build();
    }
}
