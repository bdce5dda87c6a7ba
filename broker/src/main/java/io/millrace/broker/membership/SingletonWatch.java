package io.millrace.broker.membership;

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
 * Sees to it that what runs once in a cluster does run, if this broker is the one to have it.
 *
 * <p>The oldest member has it, and Akka has it hand over to whoever asks. A broker that stood still while the others removed it does not know that it
 * is no member any more: it asks when it goes on, and nobody in the cluster has it then. So the oldest begins anew, and the next one
 * takes its place. See decision 036.
 */
public final class SingletonWatch {
    static final Duration LOOKS_EVERY = Duration.ofSeconds(3);

    /** In a row. To take over from a member that was lost takes some 5 s less. */
    static final int MISSED_MAX = 5;

    private static final Duration ANSWERED_WITHIN = Duration.ofSeconds(1);
    private static final Logger LOG = LoggerFactory.getLogger(SingletonWatch.class);

    sealed interface Command {}

    private enum Look implements Command {
        NOW
    }

    private record Found(boolean all) implements Command {}

    private SingletonWatch() {}

    /** @param paths of the singleton actors */
    public static Behavior<?> of(ActorSystem<?> system, List<String> paths) {
        Cluster cluster = Cluster.get(system);
        return create(
                () -> isOldest(cluster) ? paths : List.of(), path -> runs(system, path), () -> Removal.accept(system));
    }

    /** A busy broker may not say so in time; it says at once that there is none. */
    static CompletionStage<Boolean> runs(ActorSystem<?> system, String path) {
        return Patterns.ask(system.classicSystem().actorSelection(path), new Identify(path), ANSWERED_WITHIN)
                .handle((answer, late) -> !(answer instanceof ActorIdentity identity)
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
     * @param expected the paths of what this broker is to have now
     * @param runs whether an actor runs there
     */
    static Behavior<Command> create(
            Supplier<List<String>> expected, Function<String, CompletionStage<Boolean>> runs, Runnable beginAnew) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Look.NOW, LOOKS_EVERY);
            return watching(context, expected, runs, beginAnew, 0);
        }));
    }

    /** @param missed how often in a row something did not run */
    private static Behavior<Command> watching(
            ActorContext<Command> context,
            Supplier<List<String>> expected,
            Function<String, CompletionStage<Boolean>> runs,
            Runnable beginAnew,
            int missed) {
        return Behaviors.receive(Command.class)
                .onMessageEquals(Look.NOW, () -> {
                    context.pipeToSelf(
                            allRun(expected.get(), runs), (all, thrown) -> new Found(Boolean.TRUE.equals(all)));
                    return Behaviors.same();
                })
                .onMessage(Found.class, found -> {
                    if (found.all() || missed + 1 < MISSED_MAX) {
                        return watching(context, expected, runs, beginAnew, found.all() ? 0 : missed + 1);
                    }
                    LOG.warn(
                            "What runs once in the cluster does not run here any more, though this broker is its oldest"
                                    + " member: beginning anew");
                    beginAnew.run();
                    return Behaviors.stopped();
                })
                .build();
    }

    private static CompletionStage<Boolean> allRun(
            List<String> paths, Function<String, CompletionStage<Boolean>> runs) {
        return paths.stream()
                .map(runs)
                .reduce((one, other) -> one.thenCombine(other, Boolean::logicalAnd))
                .orElse(CompletableFuture.completedFuture(true));
    }
}
