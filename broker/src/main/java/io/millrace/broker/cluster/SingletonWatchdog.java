package io.millrace.broker.cluster;

import akka.actor.ActorIdentity;
import akka.actor.Identify;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Cluster;
import akka.pattern.Patterns;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.StreamSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A watchdog that checks that the cluster singletons are running when this broker should host them.
 *
 * <p>The oldest member hosts the singletons, and Akka hands them over to any node that requests it. A broker that was
 * removed while it was paused does not know that. When it resumes, it requests the handover, and no member of the
 * cluster hosts the singletons any more. The oldest member then restarts, so that the next oldest takes over. See
 * decision 036.
 */
public final class SingletonWatchdog {
    static final Duration CHECK_INTERVAL = Duration.ofSeconds(3);

    /**
     * The number of consecutive failed checks before a restart. A normal takeover from a lost member is about 5 s
     * shorter.
     */
    static final int MISSED_MAX = 5;

    private static final Duration IDENTIFY_TIMEOUT = Duration.ofSeconds(1);
    private static final Logger LOG = LoggerFactory.getLogger(SingletonWatchdog.class);

    sealed interface Command {}

    private enum Check implements Command {
        NOW
    }

    private record Checked(boolean all) implements Command {}

    private SingletonWatchdog() {}

    /**
     * Creates the watchdog.
     *
     * @param paths the paths of the singleton actors
     */
    public static Behavior<?> of(ActorSystem<?> system, List<String> paths) {
        Cluster cluster = Cluster.get(system);
        return create(
                () -> isOldest(cluster) ? paths : List.of(),
                path -> isRunning(system, path),
                () -> ClusterRemoval.downSelf(system));
    }

    /**
     * Returns whether an actor runs at the path. A timeout counts as running: a busy actor may respond late, but a
     * missing one is reported immediately.
     */
    static CompletionStage<Boolean> isRunning(ActorSystem<?> system, String path) {
        return Patterns.ask(system.classicSystem().actorSelection(path), new Identify(path), IDENTIFY_TIMEOUT)
                .handle((response, timeout) -> !(response instanceof ActorIdentity identity)
                        || identity.getActorRef().isPresent());
    }

    private static boolean isOldest(Cluster cluster) {
        Member self = cluster.selfMember();
        return self.status().equals(MemberStatus.up())
                && StreamSupport.stream(cluster.state().getMembers().spliterator(), false)
                        .filter(member -> !Set.of(MemberStatus.joining(), MemberStatus.weaklyUp())
                                .contains(member.status()))
                        .noneMatch(member -> member.isOlderThan(self));
    }

    /**
     * Creates the behavior.
     *
     * @param expected supplies the paths of the singletons that this broker should host now
     * @param isRunning tests whether an actor runs at a path
     */
    static Behavior<Command> create(
            Supplier<List<String>> expected, Function<String, CompletionStage<Boolean>> isRunning, Runnable restart) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Check.NOW, CHECK_INTERVAL);
            return watching(context, expected, isRunning, restart, 0);
        }));
    }

    /**
     * Runs the periodic checks.
     *
     * @param missed the number of consecutive checks in which a singleton was missing
     */
    private static Behavior<Command> watching(
            ActorContext<Command> context,
            Supplier<List<String>> expected,
            Function<String, CompletionStage<Boolean>> isRunning,
            Runnable restart,
            int missed) {
        return Behaviors.receive(Command.class)
                .onMessageEquals(Check.NOW, () -> {
                    context.pipeToSelf(
                            allRunning(expected.get(), isRunning),
                            (all, thrown) -> new Checked(Boolean.TRUE.equals(all)));
                    return Behaviors.same();
                })
                .onMessage(Checked.class, checked -> {
                    if (checked.all() || missed + 1 < MISSED_MAX) {
                        return watching(context, expected, isRunning, restart, checked.all() ? 0 : missed + 1);
                    }
                    LOG.warn(
                            "A cluster singleton is not running, although this broker is the oldest member; restarting");
                    restart.run();
                    return Behaviors.stopped();
                })
                .build();
    }

    private static CompletionStage<Boolean> allRunning(
            List<String> paths, Function<String, CompletionStage<Boolean>> isRunning) {
        return paths.stream()
                .map(isRunning)
                .reduce((one, other) -> one.thenCombine(other, Boolean::logicalAnd))
                .orElse(CompletableFuture.completedFuture(true));
    }
}
