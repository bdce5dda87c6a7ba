package io.millrace.requests.health;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.config.DiskReserve;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.Leader;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.transport.PeerRoute;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * An actor that runs a health check every few seconds and on demand, and logs when a kind of problem appears or is
 * resolved. A check queries all local replicas that are not quiesced.
 */
public final class HealthMonitor extends AbstractBehavior<HealthMonitor.Command> {
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);
    private static final Duration INSPECTION_TIMEOUT = Duration.ofSeconds(2);

    /** A check that finds the first missing leader waits this long, so that it does not report a leader transfer. */
    private static final Duration TRANSFER_WAIT = Duration.ofMillis(500);

    /** For this many periodic checks, a new partition may be without its first leader. */
    private static final int FIRST_ELECTION_CHECKS = 12;

    public sealed interface Command {}

    /** A request for a report. It is completed by the check in progress or a new one, and never fails. */
    record GetReport(CompletableFuture<HealthReport> result) implements Command {}

    private enum Ready implements Command {
        INSTANCE
    }

    private enum Check implements Command {
        INSTANCE
    }

    private record Inspected(Map<ReplicaId, Optional<PartitionStatus>> statuses, int quiesced, boolean repeated)
            implements Command {}

    /** The inputs of a check. All of them must be thread-safe. */
    public record Sources(
            int brokerId,
            Readiness readiness,
            MetadataView metadata,
            IntPredicate alive,
            Function<PartitionKey, Optional<Leader>> leaders,
            InspectionClient inspection,
            Predicate<ReplicaId> isQuiesced,
            DiskReserve reserve,
            DiskReport disk,
            Supplier<Optional<String>> largestOwner,
            Supplier<FileDescriptors> files,
            Supplier<List<String>> connectionLimitsReached,
            List<Supplier<List<Finding>>> componentChecks,
            Supplier<Map<Integer, PeerRoute>> routes,
            ClusterClock clocks) {}

    private final Sources sources;
    private final HealthService health;
    private final Clock clock;
    private final ProblemHistory history = new ProblemHistory();
    private final List<CompletableFuture<HealthReport>> waiting = new ArrayList<>();
    /**
     * The commit indexes of the last two periodic checks. The index that a follower must have is between one and two
     * intervals old.
     */
    private Map<PartitionKey, Long> committedBefore = Map.of();

    private Map<PartitionKey, Long> previousCommitted = Map.of();

    /** The applied metadata indexes at the latest periodic checks, the oldest first. Empty until the broker is ready. */
    private final Deque<Long> appliedIndexes = new ArrayDeque<>();

    private boolean checking;
    private boolean byTimer;
    /** Problems are logged only after the broker was ready once. The startup logs its own progress. */
    private boolean wasReady;

    private Set<Problem> previousProblems = Set.of();
    private Set<Problem> logged = Set.of();

    static Behavior<Command> create(Sources sources, HealthService health, Clock clock) {
        return Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new HealthMonitor(context, timers, sources, health, clock)));
    }

    private HealthMonitor(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            Sources sources,
            HealthService health,
            Clock clock) {
        super(context);
        context.setLoggerName(HealthMonitor.class);
        this.sources = sources;
        this.health = health;
        this.clock = clock;
        timers.startTimerWithFixedDelay(Check.INSTANCE, CHECK_INTERVAL);
        context.pipeToSelf(sources.readiness().whenReady(), (ready, failure) -> Ready.INSTANCE);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Check.INSTANCE, this::onCheck)
                .onMessageEquals(Ready.INSTANCE, this::onReady)
                .onMessage(GetReport.class, this::onGetReport)
                .onMessage(Inspected.class, this::onInspected)
                .build();
    }

    private Behavior<Command> onReady() {
        rememberAppliedIndex();
        return this;
    }

    private void rememberAppliedIndex() {
        appliedIndexes.addLast(sources.metadata().current().appliedIndex());
        if (appliedIndexes.size() > FIRST_ELECTION_CHECKS) {
            appliedIndexes.removeFirst();
        }
    }

    private Behavior<Command> onCheck() {
        byTimer = true;
        startCheck();
        return this;
    }

    private Behavior<Command> onGetReport(GetReport message) {
        waiting.add(message.result());
        startCheck();
        return this;
    }

    private void startCheck() {
        if (checking) {
            return;
        }
        checking = true;
        ClusterMetadata metadata = sources.metadata().current();
        int quiesced = 0;
        List<ReplicaId> toInspect = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int number = 0; number < topic.partitionCount(); number++) {
                if (topic.replicas(number).contains(sources.brokerId())) {
                    ReplicaId id = new ReplicaId(topic.name(), topic.id(), number, sources.brokerId());
                    if (sources.isQuiesced().test(id)) {
                        quiesced++;
                    } else {
                        toInspect.add(id);
                    }
                }
            }
        }
        if (metadata.brokers().containsKey(sources.brokerId())) {
            toInspect.add(MetadataReplica.idOn(sources.brokerId()));
        }
        int quiescedCount = quiesced;
        getContext()
                .pipeToSelf(
                        sources.inspection().inspect(toInspect, INSPECTION_TIMEOUT),
                        (statuses, thrown) -> new Inspected(statuses, quiescedCount, false));
    }

    private Behavior<Command> onInspected(Inspected message) {
        HealthCheck.Result result = HealthCheck.of(new HealthCheck.Observations(
                sources.brokerId(),
                sources.readiness().missing().stream()
                        .map(Readiness.Condition::missing)
                        .toList(),
                sources.metadata().current(),
                sources.alive(),
                sources.leaders(),
                message.statuses(),
                message.quiesced(),
                committedBefore,
                appliedIndexes.isEmpty() ? Long.MAX_VALUE : appliedIndexes.getFirst(),
                sources.reserve(),
                sources.disk().state(),
                sources.largestOwner().get(),
                sources.files().get(),
                sources.connectionLimitsReached().get(),
                sources.clocks().differences()));
        if (!message.repeated()
                && result.statistics().offlinePartitions() > 0
                && health.last().statistics().offlinePartitions() == 0) {
            getContext()
                    .scheduleOnce(
                            TRANSFER_WAIT,
                            getContext().getSelf(),
                            new Inspected(message.statuses(), message.quiesced(), true));
            return this;
        }
        checking = false;
        List<Finding> findings = new ArrayList<>(result.findings());
        sources.componentChecks().forEach(check -> findings.addAll(check.get()));
        findings.addAll(HealthCheck.brokenLinks(
                sources.brokerId(), sources.routes().get().values()));
        HealthCheck.removeEffectsOfWithdrawals(sources.brokerId(), findings);
        HealthReport report = history.report(sources.brokerId(), clock.instant(), findings, result.statistics());
        health.update(report);
        if (byTimer) {
            byTimer = false;
            committedBefore = previousCommitted;
            previousCommitted = result.committed();
            wasReady |= sources.readiness().isReady();
            if (wasReady) {
                logChanges(report);
                rememberAppliedIndex();
            }
        }
        List<CompletableFuture<HealthReport>> waiters = List.copyOf(waiting);
        waiting.clear();
        waiters.forEach(one -> one.complete(report));
        return this;
    }

    /** Logs the problems that were seen in two consecutive checks, so that a normal election is not logged. */
    private void logChanges(HealthReport report) {
        Set<Problem> now = EnumSet.noneOf(Problem.class);
        for (HealthReport.Group group : report.problems()) {
            now.add(group.problem());
            if (previousProblems.contains(group.problem()) && !logged.contains(group.problem())) {
                HealthReport.Affected first = group.affected().get(0);
                getContext()
                        .getLog()
                        .warn(
                                "{}: {} ({}){}",
                                group.problem(),
                                first.subject(),
                                first.detail(),
                                group.count() > 1 ? " and " + (group.count() - 1) + " more" : "");
            }
        }
        Set<Problem> resolved = EnumSet.noneOf(Problem.class);
        resolved.addAll(logged);
        resolved.removeAll(now);
        resolved.forEach(problem -> getContext().getLog().info("{} is resolved", problem));
        Set<Problem> loggedNow = EnumSet.noneOf(Problem.class);
        loggedNow.addAll(now);
        loggedNow.removeIf(problem -> !previousProblems.contains(problem) && !logged.contains(problem));
        logged = loggedNow;
        previousProblems = now;
    }
}
