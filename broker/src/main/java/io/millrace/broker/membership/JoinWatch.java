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
 * Sees to it that a broker which was let into the cluster becomes a full member, or begins anew. The member that lets it in may die before the others
 * hear of it: then they ignore the newcomer, which would wait for ever to be told that it is up.
 */
public final class JoinWatch {
    /** An unreachable member may have to be removed first, which the split brain resolver does after 35 s. */
    static final Duration PATIENCE = Duration.ofSeconds(90);

    enum Look {
        NOW
    }

    private JoinWatch() {}

    /** Ends the actor system as if it had found no cluster; {@code Main} starts it again. */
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

    /** @param looks since it was let in */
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
