package io.millrace.requests.health;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** The entry point for health reports. Thread-safe. */
public final class HealthService {
    private final ActorRef<HealthMonitor.Command> monitor;
    private volatile HealthReport last;

    /**
     * Starts the health monitor.
     *
     * @param spawn spawns an actor in the broker's actor system
     */
    public HealthService(
            HealthMonitor.Sources sources,
            Clock clock,
            Function<Behavior<HealthMonitor.Command>, ActorRef<HealthMonitor.Command>> spawn) {
        this.last = new HealthReport(
                sources.brokerId(), Instant.EPOCH, HealthReport.Status.OK, List.of(), HealthStatistics.NONE);
        this.monitor = spawn.apply(HealthMonitor.create(sources, this, clock));
    }

    /** Runs a check and returns its report, within about two seconds. */
    public CompletionStage<HealthReport> check() {
        CompletableFuture<HealthReport> result = new CompletableFuture<>();
        monitor.tell(new HealthMonitor.GetReport(result));
        return result;
    }

    /** Returns the latest report, which is at most a few seconds old. Before the first check, it has no problems. */
    public HealthReport last() {
        return last;
    }

    void update(HealthReport report) {
        last = report;
    }
}
