package io.millrace.broker.health;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** The entry point for health reports. Thread-safe. */
public final class Health {
    private final ActorRef<HealthWatch.Command> watch;
    private volatile HealthReport last;

    /**
     * Starts the health monitor.
     *
     * @param spawn spawns an actor in the broker's actor system
     */
    public Health(
            HealthWatch.Sources sources,
            Clock clock,
            Function<Behavior<HealthWatch.Command>, ActorRef<HealthWatch.Command>> spawn) {
        this.last =
                new HealthReport(sources.brokerId(), Instant.EPOCH, HealthReport.Status.OK, List.of(), Figures.NONE);
        this.watch = spawn.apply(HealthWatch.create(sources, this, clock));
    }

    /** Runs a check and returns its report, within about two seconds. */
    public CompletionStage<HealthReport> now() {
        CompletableFuture<HealthReport> answer = new CompletableFuture<>();
        watch.tell(new HealthWatch.Ask(answer));
        return answer;
    }

    /** Returns the latest report, which is at most a few seconds old. Before the first check, it has no problems. */
    public HealthReport last() {
        return last;
    }

    void is(HealthReport report) {
        last = report;
    }
}
