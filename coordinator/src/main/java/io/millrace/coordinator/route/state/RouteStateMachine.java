package io.millrace.coordinator.route.state;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.RunAs;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * The state machine of all routes of a cluster. A single instance makes the cycle check atomic.
 *
 * <p>Each source partition has at most one step in flight. A scan selects offsets, which are committed with a new write
 * number. A copy then writes them, and is repeated with the same number until it succeeds. A partition that is paused,
 * or whose step has failed or was denied, waits for the next tick.
 */
public final class RouteStateMachine implements CoordinatorStateMachine<RouteCommand, RouteRecord, RouteReply> {
    static final int ROUTES_MAX = 100;

    /** Each source partition holds one of the runtime's 1,024 effects in flight. */
    public static final int SOURCE_PARTITIONS_MAX = 1_000;

    private static final long TICK_MILLIS = 1_000;

    /** The totals over all routes, and the names of those whose owners lack a right, as of the last tick. */
    public record Load(long lag, long failing, List<String> denied) {}

    private record StepKey(String routeId, int partition) {}

    private final NavigableMap<String, RouteState> routes = new TreeMap<>();
    private final Capacity routeSlots = new Capacity("routes", ROUTES_MAX);
    private final Capacity partitionSlots = new Capacity("route_partitions", SOURCE_PARTITIONS_MAX);

    /** The steps in flight of deleted routes. Each keeps its slot, or one owner could occupy all effects in flight. */
    private final Map<StepKey, Owner> orphanedSteps = new HashMap<>();

    private final List<RouteRecord> records = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    private ClusterMetadata metadata = ClusterMetadata.EMPTY;
    private OptionalLong nextTickMillis = OptionalLong.empty();
    private volatile Load load = new Load(0, 0, List.of());

    /** May be called from any thread. */
    public Load load() {
        return load;
    }

    @Override
    public List<Capacity> capacities() {
        return List.of(routeSlots, partitionSlots);
    }

    /** Applies a record. Progress without a definition precedes a checkpoint in a truncated log, and is ignored. */
    public void replay(RouteRecord record) {
        countSlots(record.name(), -1);
        apply(record);
        countSlots(record.name(), 1);
    }

    private void countSlots(String name, long sign) {
        RouteState route = routes.get(name);
        if (route != null) {
            routeSlots.add(route.definition.owner(), sign);
            partitionSlots.add(route.definition.owner(), sign * route.tasks.size());
        }
    }

    private void apply(RouteRecord record) {
        if (record instanceof RouteRecord.Defined defined) {
            RouteState route = routes.computeIfAbsent(record.name(), name -> new RouteState(defined.route()));
            route.definition = defined.route();
            route.paused = defined.paused();
        } else if (record instanceof RouteRecord.Progress progress) {
            RouteState route = routes.get(record.name());
            if (route != null) {
                route.tasks.computeIfAbsent(progress.partition(), p -> new RouteState.Task(progress)).progress =
                        progress;
            }
        } else if (record instanceof RouteRecord.Removed) {
            routes.remove(record.name());
        } else {
            RouteState route = routes.computeIfAbsent(
                    record.name(), name -> new RouteState(new RouteDefinition(name, "", "", 0, "", 0, "", RunAs.NONE)));
            route.damaged = true;
            route.failure = "the stored state is damaged; delete the route and create it again";
        }
    }

    @Override
    public Decision<RouteRecord, RouteReply> handle(RouteCommand command, long nowMillis) {
        RouteReply reply = execute(command);
        return new Decision<>(takeChange(nowMillis), reply, Optional.empty());
    }

    private RouteReply execute(RouteCommand command) {
        if (command instanceof RouteCommand.Create create) {
            return create(create);
        } else if (command instanceof RouteCommand.Describe describe) {
            RouteState route = routes.get(describe.name());
            return route == null ? unknown(describe.name()) : route.summary(true);
        } else if (command instanceof RouteCommand.SetPaused set) {
            return withRoute(set.name(), set.id(), route -> {
                append(new RouteRecord.Defined(route.definition, set.paused()));
                route.tasks.values().forEach(task -> advance(route, task));
                return route.summary(false);
            });
        } else if (command instanceof RouteCommand.TakeOver take) {
            return withRoute(take.name(), take.id(), route -> takeOver(route, take.runAs()));
        } else if (command instanceof RouteCommand.Delete delete) {
            return withRoute(delete.name(), delete.id(), this::delete);
        } else if (command instanceof RouteCommand.StepEnded ended) {
            Optional.ofNullable(orphanedSteps.remove(new StepKey(ended.route().id(), ended.partition())))
                    .ifPresent(owner -> partitionSlots.add(owner, -1));
            return withRoute(ended.route().name(), ended.route().id(), route -> {
                onStepEnded(route, Objects.requireNonNull(route.tasks.get(ended.partition())), ended.result());
                return new RouteReply.Listed(List.of()); // the runtime discards it
            });
        }
        return new RouteReply.Listed(
                routes.values().stream().map(route -> route.summary(false)).toList());
    }

    private RouteReply withRoute(String name, String id, Function<RouteState, RouteReply> action) {
        RouteState route = routes.get(name);
        return route == null || !route.definition.id().equals(id) ? unknown(name) : action.apply(route);
    }

    private static RouteReply unknown(String name) {
        return new RouteReply.Rejected(new ApiError.UnknownRoute(name));
    }

    private RouteReply create(RouteCommand.Create create) {
        RouteDefinition definition = create.route();
        List<Long> startOffsets = create.startOffsets();
        String name = definition.name();
        RouteState existing = routes.get(name);
        if (existing != null) {
            return existing.definition.copiesSameRecordsAs(definition)
                    ? existing.summary(false)
                    : new RouteReply.Rejected(new ApiError.RouteAlreadyExists(name));
        }
        Optional<ApiError> full = checkSlots(create.imported() ? Owner.NONE : definition.owner(), startOffsets.size());
        if (reaches(definition.targetId(), definition.sourceId(), new HashSet<>())) {
            return refused("the route would form a cycle: records of topic " + definition.target()
                    + " already reach topic " + definition.source());
        } else if (full.isPresent()) {
            return new RouteReply.Rejected(full.get());
        }
        append(new RouteRecord.Defined(definition, create.paused()));
        for (int partition = 0; partition < startOffsets.size(); partition++) {
            append(RouteRecord.Progress.initial(name, partition, startOffsets.get(partition)));
        }
        RouteState route = Objects.requireNonNull(routes.get(name));
        reconcile(route);
        return route.summary(false);
    }

    private Optional<ApiError> checkSlots(Owner owner, int partitions) {
        String noRoute = "the cluster has reached the limit of " + ROUTES_MAX + " routes; delete a route";
        String noPartitions = tooManyPartitions((int) partitionSlots.used() + partitions);
        return routeSlots
                .check(owner, 1, new ApiError.PolicyViolation(noRoute))
                .or(() -> partitionSlots.check(owner, partitions, new ApiError.PolicyViolation(noPartitions)));
    }

    private RouteReply takeOver(RouteState route, RunAs runAs) {
        countSlots(route.definition.name(), -1);
        Optional<ApiError> full = checkSlots(runAs.owner(), route.tasks.size());
        countSlots(route.definition.name(), 1);
        if (full.isPresent()) {
            return new RouteReply.Rejected(full.get());
        }
        append(new RouteRecord.Defined(route.definition.withRunAs(runAs), false));
        route.denial = "";
        reconcile(route);
        return route.summary(false);
    }

    private RouteReply delete(RouteState route) {
        append(new RouteRecord.Removed(route.definition.name()));
        Owner owner = route.definition.owner();
        route.tasks.forEach((partition, task) -> {
            if (task.stepInFlight && !owner.exempt()) {
                orphanedSteps.put(new StepKey(route.definition.id(), partition), owner);
                partitionSlots.add(owner, 1);
            }
        });
        return route.summary(false);
    }

    /** Returns the error message for more than {@link #SOURCE_PARTITIONS_MAX} partitions. */
    public static String tooManyPartitions(int partitions) {
        return "routes would read " + partitions + " partitions; the limit is " + SOURCE_PARTITIONS_MAX;
    }

    private static RouteReply refused(String problem) {
        return new RouteReply.Rejected(new ApiError.PolicyViolation(problem));
    }

    /** Paused routes count, because they can be resumed. */
    private boolean reaches(long fromTopic, long toTopic, Set<Long> visited) {
        return fromTopic == toTopic
                || (visited.add(fromTopic)
                        && routes.values().stream()
                                .filter(route -> !route.hasFailed() && route.definition.sourceId() == fromTopic)
                                .anyMatch(route -> reaches(route.definition.targetId(), toTopic, visited)));
    }

    private void onStepEnded(RouteState route, RouteState.Task task, StepResult result) {
        task.stepInFlight = false;
        if (result instanceof StepResult.Denied denied) {
            route.denial = denied.reason();
            return;
        }
        route.denial = "";
        if (result instanceof StepResult.Failed failed) {
            task.problem = failed.problem();
            return;
        } else if (result instanceof StepResult.Measured measured) {
            task.endOffset = measured.endOffset();
            if (route.paused && task.progress.pending().isEmpty()) {
                task.problem = "";
            }
        } else if (result instanceof StepResult.Scanned scan) {
            task.problem = "";
            task.endOffset = scan.endOffset();
            if (!route.paused && scan.nextOffset() > task.progress.nextOffset()) {
                appendProgress(
                        task.progress,
                        scan.nextOffset(),
                        scan.selected(),
                        scan.rejections(),
                        scan.targetPartitions(),
                        scan.counts());
            }
        } else {
            task.problem = "";
            appendProgress(
                    task.progress,
                    task.progress.nextOffset(),
                    List.of(),
                    Map.of(),
                    0,
                    ((StepResult.Copied) result).counts());
        }
        advance(route, task);
    }

    private void appendProgress(
            RouteRecord.Progress before,
            long nextOffset,
            List<Long> pending,
            Map<Long, String> rejections,
            int targetPartitions,
            RouteCounts added) {
        long number = before.writeNumber() + (pending.isEmpty() ? 0 : 1);
        append(new RouteRecord.Progress(
                before.name(),
                before.partition(),
                nextOffset,
                number,
                pending,
                rejections,
                targetPartitions,
                before.counts().plus(added)));
        if (!added.equals(RouteCounts.NONE)) {
            effects.add(new RouteEffect.Count(added));
        }
    }

    /** A paused route finishes its write, because the target recognizes a retry only for a limited time. */
    private void advance(RouteState route, RouteState.Task task) {
        if (!task.progress.pending().isEmpty()) {
            startIfIdle(RouteEffect.Step.Kind.COPY, route, task);
        } else if (!route.paused) {
            startIfIdle(RouteEffect.Step.Kind.SCAN, route, task);
        }
    }

    private void startIfIdle(RouteEffect.Step.Kind kind, RouteState route, RouteState.Task task) {
        if (!task.stepInFlight && !route.hasFailed()) {
            task.stepInFlight = true;
            effects.add(new RouteEffect.Step(kind, route.definition, task.progress));
        }
    }

    @Override
    public StateChange<RouteRecord, RouteReply> metadataChanged(ClusterMetadata current, long nowMillis) {
        metadata = current;
        routes.values().forEach(this::reconcile);
        return takeChange(nowMillis);
    }

    /** Handles deleted topics and new source partitions, and starts the idle partitions. */
    private void reconcile(RouteState route) {
        if (route.hasFailed()) {
            return;
        }
        RouteDefinition definition = route.definition;
        int partitions = topic(definition.source(), definition.sourceId())
                .map(TopicMetadata::partitionCount)
                .orElse(0);
        if (isDeleted(definition.source(), definition.sourceId())) {
            route.failure = "the source topic was deleted";
        } else if (isDeleted(definition.target(), definition.targetId())) {
            route.failure = "the target topic was deleted";
        } else if (partitions > SOURCE_PARTITIONS_MAX) {
            route.failure = tooManyPartitions(partitions);
        } else {
            Owner owner = definition.owner();
            long allowed = owner.exempt() ? partitions : route.tasks.size() + partitionSlots.available(owner);
            route.overflow = allowed >= partitions
                    ? ""
                    : "the source has " + partitions + " partitions, but the owner's fair share covers only " + allowed
                            + "; delete another route";
            for (int partition = route.tasks.size(); partition < Math.min(partitions, allowed); partition++) {
                append(RouteRecord.Progress.initial(definition.name(), partition, 0));
            }
            route.tasks.values().forEach(task -> advance(route, task));
        }
    }

    private Optional<TopicMetadata> topic(String name, long id) {
        return metadata.topic(name).filter(topic -> topic.id() == id);
    }

    /** A topic's id is the index at which it was created, so a higher one is a topic that is not known yet. */
    private boolean isDeleted(String name, long id) {
        return id <= metadata.appliedIndex() && topic(name, id).isEmpty();
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        return nextTickMillis;
    }

    @Override
    public StateChange<RouteRecord, RouteReply> expire(long nowMillis) {
        if (nowMillis >= nextTickMillis.orElse(Long.MAX_VALUE)) {
            nextTickMillis = OptionalLong.empty();
            for (RouteState route : routes.values()) {
                route.tasks.values().forEach(task -> startIfIdle(RouteEffect.Step.Kind.MEASURE, route, task));
                if (!route.overflow.isEmpty()) {
                    reconcile(route);
                }
            }
            load = new Load(
                    routes.values().stream().mapToLong(RouteState::lag).sum(),
                    routes.values().stream()
                            .filter(route -> !route.problem().isEmpty())
                            .count(),
                    routes.values().stream()
                            .filter(RouteState::isDenied)
                            .map(route -> route.definition.name())
                            .toList());
        }
        return takeChange(nowMillis);
    }

    @Override
    public boolean isPending(Effect effect, int index) {
        return progressWith((RouteEffect.Step) effect, index).isPresent();
    }

    @Override
    public StateChange<RouteRecord, RouteReply> skip(Effect effect, int index, long nowMillis) {
        RouteEffect.Step step = (RouteEffect.Step) effect;
        append(progressWith(step, index).orElseThrow().skipping(step.offsets().get(index)));
        return takeChange(nowMillis);
    }

    /** Returns the current progress of a step's partition, if one of the step's records is still pending. */
    private Optional<RouteRecord.Progress> progressWith(RouteEffect.Step step, int index) {
        return Optional.ofNullable(routes.get(step.route().name()))
                .filter(route -> !route.hasFailed()
                        && route.definition.id().equals(step.route().id()))
                .map(route -> route.tasks.get(step.progress().partition()))
                .map(task -> task.progress)
                .filter(it -> it.writeNumber() == step.progress().writeNumber()
                        && !it.pending().isEmpty())
                .filter(it -> it.pending().contains(step.offsets().get(index)));
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return Optional.ofNullable(routes.higherKey(key));
    }

    @Override
    public List<RouteRecord> snapshot(String key) {
        List<RouteRecord> snapshot = new ArrayList<>();
        RouteState route = routes.get(key);
        if (route != null) {
            snapshot.add(new RouteRecord.Defined(route.definition, route.paused));
            route.tasks.values().forEach(task -> snapshot.add(task.progress));
            if (route.damaged) {
                snapshot.add(new RouteRecord.Damaged(key));
            }
        }
        return snapshot;
    }

    private void append(RouteRecord record) {
        replay(record);
        records.add(record);
    }

    private StateChange<RouteRecord, RouteReply> takeChange(long nowMillis) {
        if (nextTickMillis.isEmpty() && !routes.isEmpty()) {
            nextTickMillis = OptionalLong.of(nowMillis + TICK_MILLIS);
        }
        StateChange<RouteRecord, RouteReply> change = new StateChange<>(records, List.of(), effects);
        records.clear();
        effects.clear();
        return change;
    }
}
