package io.millrace.broker.cluster;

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
public final class JoinWatchdog {
    /** Long enough for an unreachable member to be removed first, which the split brain resolver does after 35 s. */
    static final Duration JOIN_TIMEOUT = Duration.ofSeconds(90);

    enum Check {
        NOW
    }

    private JoinWatchdog() {}

    /**
     * Creates a watchdog that terminates the actor system as if the join had failed. {@code Main} then restarts the
     * broker.
     */
    public static Behavior<?> of(ActorSystem<?> system) {
        return create(() -> Cluster.get(system).selfMember().status(), () -> CoordinatedShutdown.get(system)
                .runAll(CoordinatedShutdown.clusterJoinUnsuccessfulReason()));
    }

    static Behavior<Check> create(Supplier<MemberStatus> status, Runnable restart) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Check.NOW, JOIN_TIMEOUT.dividedBy(10));
            return waiting(status, restart, 0);
        }));
    }

    /**
     * Waits for the broker to become Up.
     *
     * @param checks the number of checks since it was admitted
     */
    private static Behavior<Check> waiting(Supplier<MemberStatus> status, Runnable restart, int checks) {
        return Behaviors.receive(Check.class)
                .onMessageEquals(Check.NOW, () -> {
                    MemberStatus now = status.get();
                    if (now.equals(MemberStatus.up())) {
                        return Behaviors.stopped();
                    } else if (!now.equals(MemberStatus.joining()) && !now.equals(MemberStatus.weaklyUp())) {
                        return waiting(status, restart, 0);
                    } else if (checks < 10) {
                        return waiting(status, restart, checks + 1);
                    }
                    restart.run();
                    return Behaviors.stopped();
                })
                .build();
    }
}
