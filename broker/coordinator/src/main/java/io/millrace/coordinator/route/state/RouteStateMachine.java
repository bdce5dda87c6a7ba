package io.millrace.coordinator.route.state;

import static io.millrace.coordinator.runtime.InvariantViolation.check;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.StoredRouteRecord;
import io.millrace.coordinator.format.StoredRouteRecord.Definition;
import io.millrace.coordinator.format.StoredRouteRecord.Progress;
import io.millrace.coordinator.route.state.RouteState.Task;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.ReaderSearch;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.runtime.StateKind;
import io.millrace.errors.ApiError;
import io.millrace.errors.DeliveryError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.Collection;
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
import java.util.stream.Stream;

/**
 * The state machine of all routes of a cluster. A single instance makes the cycle check atomic.
 *
 * <p>Each source partition has at most one step in flight. A scan selects offsets, which are committed with a new write
 * number. A copy then writes them, and is repeated with the same number until it succeeds. A partition that is paused,
 * or whose step has failed or was denied, waits for the next tick.
 *
 * <pre>
 *  SCAN ─▶ commit {pending offsets, number n} ─▶ COPY n ─▶ commit {nothing pending} ─▶ SCAN
 * </pre>
 *
 * <p>After a failover between the two commits, the old and the new coordinator may both run COPY n. They write the same
 * offsets to the same partitions, and each partition appends only the first batch that arrives
 * (docs/dev/coordinators.md#the-internal-producer).
 */
public final class RouteStateMachine
        implements CoordinatorStateMachine<RouteCommand, KeyedRecord<StoredRouteRecord>, RouteReply> {
    static final int ROUTES_MAX = 100;

    /** Each source partition holds one of the runtime's 1,024 effects in flight. */
    public static final int SOURCE_PARTITIONS_MAX = 1_000;

    /** The heap of a route with the longest filter, and with one pending write, so that it can always make progress. */
    private static final long ROUTE_BYTES = 40 << 10;

    /** The heap of a task with its step in flight. */
    private static final long PARTITION_BYTES = 2 << 10;

    private static final int PENDING_OFFSET_BYTES = 12;
    private static final int REJECTION_BYTES = 64;

    private static final long TICK_MILLIS = 1_000;

    /** The totals over all routes, and the names of those whose owners lack a right, as of the last tick. */
    public record Load(long lag, long failing, List<String> denied) {}

    private record StepKey(String routeId, int partition) {}

    /** By name. Invariant: the routes that have not failed form no cycle of topics. */
    private final NavigableMap<String, RouteState> routes = new TreeMap<>();

    /** Invariant: each owner holds one slot for each of its routes. */
    private final Capacity routeSlots = new Capacity("routes", () -> ROUTES_MAX, ROUTE_BYTES);

    /** Invariant: each owner holds one slot for each of its tasks and {@link #orphanedSteps}. */
    private final Capacity partitionSlots =
            new Capacity("route_partitions", () -> SOURCE_PARTITIONS_MAX, PARTITION_BYTES);

    /** Invariant: each owner holds the {@link RouteState#writeBytes} of its routes. */
    private final Capacity writeBytes = StateKind.ROUTE_WRITE.newCapacity();

    /** The steps in flight of deleted routes. Each keeps its slot, or one owner could occupy all effects in flight. */
    private final Map<StepKey, Owner> orphanedSteps = new HashMap<>();

    // The output of the current decision.
    private final List<KeyedRecord<StoredRouteRecord>> records = new ArrayList<>();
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
        return List.of(routeSlots, partitionSlots, writeBytes);
    }

    /** Applies a record. Progress without a definition precedes a checkpoint in a truncated log, and is ignored. */
    public void replay(KeyedRecord<StoredRouteRecord> record) {
        countSlots(record.key(), -1);
        apply(record.key(), record.value());
        countSlots(record.key(), 1);
    }

    private void countSlots(String name, long sign) {
        RouteState route = routes.get(name);
        if (route != null) {
            routeSlots.add(route.owner(), sign);
            partitionSlots.add(route.owner(), sign * route.tasks.size());
            writeBytes.add(route.owner(), sign * route.writeBytes);
        }
    }

    private static long bytesOfWrite(Progress progress) {
        return bytesOfWrite(progress.getPendingDeltasCount(), progress.getRejectionsMap());
    }

    private static long bytesOfWrite(int offsets, Map<Long, String> rejections) {
        return (long) PENDING_OFFSET_BYTES * offsets
                + rejections.values().stream()
                        .mapToLong(reason -> REJECTION_BYTES + StateBytes.of(reason))
                        .sum();
    }

    private void apply(String name, StoredRouteRecord record) {
        switch (record.getTypeCase()) {
            case DEFINITION -> routes.computeIfAbsent(name, RouteState::new).definition = record.getDefinition();
            case PROGRESS -> {
                RouteState route = routes.get(name);
                Progress progress = record.getProgress();
                if (route != null) {
                    Task task = route.tasks.computeIfAbsent(progress.getPartition(), p -> new Task());
                    route.writeBytes += bytesOfWrite(progress) - bytesOfWrite(task.progress);
                    task.progress = progress;
                }
            }
            case DELETED -> routes.remove(name);
            case DAMAGED -> {
                RouteState route = routes.computeIfAbsent(name, RouteState::new);
                route.damaged = true;
                route.failure = "the stored state is damaged; delete the route and create it again";
            }
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the record has no type");
        }
    }

    @Override
    public Decision<KeyedRecord<StoredRouteRecord>, RouteReply> handle(RouteCommand command, long nowMillis) {
        RouteReply reply = execute(command);
        return new Decision<>(takeChange(nowMillis), reply, Optional.empty());
    }

    @Override
    public boolean isAllowedIn(ClusterRole.Kind readOnlyRole, RouteCommand command) {
        return command.hasDescribe() || command.hasListAll();
    }

    @Override
    public Stream<String> itemsChangedBy(String key, KeyedRecord<StoredRouteRecord> record) {
        return Stream.of(key);
    }

    @Override
    public Stream<String> items() {
        return routes.keySet().stream();
    }

    private RouteReply execute(RouteCommand command) {
        return switch (command.getTypeCase()) {
            case CREATE ->
                command.getCreate().getReplaces()
                        ? replace(command.getName(), command.getCreate())
                        : create(command.getName(), command.getCreate());
            case DESCRIBE ->
                found(Optional.ofNullable(routes.get(command.getName())).stream()
                        .map(RouteState::summaryWithPartitions));
            case LIST_ALL -> found(routes.values().stream().map(RouteState::summary));
            case PAUSED -> withRoute(command, route -> setPaused(route, command.getPaused()));
            case TAKE_OVER ->
                withRoute(command, route -> takeOver(route, CommonMessages.decode(command.getTakeOver())));
            case DELETE -> withRoute(command, this::delete);
            case FIND_READERS -> findReaders(new ReaderSearch(command.getFindReaders()));
            case TYPE_NOT_SET -> rejected(CommonMessages.UNKNOWN_COMMAND);
        };
    }

    /** A failed route never reads again. A partition without a task will be read from its start. */
    private RouteReply findReaders(ReaderSearch search) {
        for (RouteState route : routes.values()) {
            if (!route.hasFailed()) {
                search.add(
                        ReaderSearch.reader(ReaderPosition.Kind.ROUTE, route.name)
                                .setTarget(route.definition.getTarget()),
                        route.definition.getSourceId(),
                        (partition, logStart) -> Optional.ofNullable(route.tasks.get(partition.partition()))
                                .map(Task::position)
                                .orElse(logStart));
            }
        }
        return RouteReply.newBuilder().setReaders(search.result()).build();
    }

    private RouteReply withRoute(RouteCommand command, Function<RouteState, RouteReply> action) {
        return find(command.getName(), command.getId())
                .map(action)
                .orElseGet(() -> rejected(new DeliveryError.UnknownRoute(command.getName())));
    }

    /** Returns empty also if another route has taken the name since the command or the step was created. */
    private Optional<RouteState> find(String name, String id) {
        return Optional.ofNullable(routes.get(name))
                .filter(route -> route.definition.getId().equals(id));
    }

    private static RouteReply changed(RouteState route) {
        return RouteReply.newBuilder().setChanged(route.summary()).build();
    }

    private static RouteReply found(Stream<RouteReply.Summary> summaries) {
        var found = RouteReply.Found.newBuilder().addAllRoutes(summaries.toList());
        return RouteReply.newBuilder().setFound(found).build();
    }

    public static RouteReply rejected(ApiError error) {
        return RouteReply.newBuilder().setRejected(CommonMessages.encode(error)).build();
    }

    /** Drops the old route with its pending writes, unless the new one is refused. */
    private RouteReply replace(String name, RouteCommand.Create create) {
        RouteState old = routes.get(name);
        if (old != null) {
            append(name, RouteRecords.DELETED);
        }
        RouteReply reply = create(name, create);
        if (old != null && reply.hasRejected()) {
            records.clear();
            routes.put(name, old);
            countSlots(name, 1);
        }
        return reply;
    }

    private RouteReply create(String name, RouteCommand.Create create) {
        Definition definition = create.getDefinition();
        RouteState existing = routes.get(name);
        if (existing != null) {
            // A client repeats a creation whose outcome is unknown, and each attempt has a new id.
            boolean isSame = existing.definition.getSourceId() == definition.getSourceId()
                    && existing.definition.getTargetId() == definition.getTargetId()
                    && existing.definition.getFilter().equals(definition.getFilter());
            return isSame ? changed(existing) : rejected(new DeliveryError.RouteAlreadyExists(name));
        }
        Owner charged = create.getImported()
                ? Owner.NONE
                : RouteRecords.runAs(definition).owner();
        Optional<ApiError> full = checkSlots(charged, create.getStartOffsetsCount());
        if (reaches(definition.getTargetId(), definition.getSourceId(), new HashSet<>())) {
            return rejected(new RequestError.PolicyViolation("the route would form a cycle: records of topic "
                    + definition.getTarget() + " already reach topic " + definition.getSource()));
        } else if (full.isPresent()) {
            return rejected(full.get());
        }
        append(name, RouteRecords.of(definition));
        RouteState route = Objects.requireNonNull(routes.get(name));
        for (int partition = 0; partition < create.getStartOffsetsCount(); partition++) {
            addPartition(route, partition, create.getStartOffsets(partition));
        }
        reconcile(route);
        return changed(route);
    }

    private void addPartition(RouteState route, int partition, long startOffset) {
        var progress = Progress.newBuilder().setPartition(partition).setNextOffset(startOffset);
        append(route.name, RouteRecords.of(progress.build()));
    }

    private Optional<ApiError> checkSlots(Owner owner, int partitions) {
        String noRoute = "the cluster has reached the limit of " + ROUTES_MAX + " routes; delete a route";
        String noPartitions = tooManyPartitions((int) partitionSlots.used() + partitions);
        return routeSlots
                .check(owner, 1, new RequestError.PolicyViolation(noRoute))
                .or(() -> partitionSlots.check(owner, partitions, new RequestError.PolicyViolation(noPartitions)));
    }

    private RouteReply setPaused(RouteState route, boolean paused) {
        Definition definition = route.definition.toBuilder().setPaused(paused).build();
        append(route.name, RouteRecords.of(definition));
        route.tasks.values().forEach(task -> advance(route, task));
        return changed(route);
    }

    private RouteReply takeOver(RouteState route, RunAs runAs) {
        // The route already holds its slots, which must not count twice.
        countSlots(route.name, -1);
        Optional<ApiError> full = checkSlots(runAs.owner(), route.tasks.size());
        countSlots(route.name, 1);
        if (full.isPresent()) {
            return rejected(full.get());
        }
        Definition.Builder resumed = route.definition.toBuilder().setPaused(false);
        append(route.name, RouteRecords.of(RouteRecords.withRunAs(resumed, runAs)));
        route.denial = "";
        reconcile(route);
        return changed(route);
    }

    private RouteReply delete(RouteState route) {
        append(route.name, RouteRecords.DELETED);
        Owner owner = route.owner();
        route.tasks.forEach((partition, task) -> {
            if (task.stepInFlight && !owner.exempt()) {
                orphanedSteps.put(new StepKey(route.definition.getId(), partition), owner);
                partitionSlots.add(owner, 1);
            }
        });
        return changed(route);
    }

    /** Returns the error message for more than {@link #SOURCE_PARTITIONS_MAX} partitions. */
    public static String tooManyPartitions(int partitions) {
        return "routes would read " + partitions + " partitions; the limit is " + SOURCE_PARTITIONS_MAX;
    }

    /** Paused routes count, because they can be resumed. */
    private boolean reaches(long fromTopic, long toTopic, Set<Long> visited) {
        return fromTopic == toTopic
                || (visited.add(fromTopic)
                        && routes.values().stream()
                                .filter(route -> !route.hasFailed() && route.definition.getSourceId() == fromTopic)
                                .anyMatch(route -> reaches(route.definition.getTargetId(), toTopic, visited)));
    }

    @Override
    public StateChange<KeyedRecord<StoredRouteRecord>, RouteReply> effectEnded(Effect.Result result, long nowMillis) {
        RouteEffect.StepEnded ended = (RouteEffect.StepEnded) result;
        String id = ended.step().route().getId();
        int partition = ended.step().progress().getPartition();
        Optional.ofNullable(orphanedSteps.remove(new StepKey(id, partition)))
                .ifPresent(owner -> partitionSlots.add(owner, -1));
        find(ended.step().name(), id).ifPresent(route -> onStepEnded(route, partition, ended.result()));
        return takeChange(nowMillis);
    }

    /** After a denial or a failure, the partition stays idle until the next tick, which limits the rate of retries. */
    private void onStepEnded(RouteState route, int partition, StepResult result) {
        Task task = Objects.requireNonNull(route.tasks.get(partition));
        check(task.stepInFlight, route.name, "only a step in flight can end");
        task.stepInFlight = false;
        if (result instanceof StepResult.Denied denied) {
            route.denial = denied.reason();
            return;
        }
        route.denial = "";
        switch (result) {
            case StepResult.Failed failed -> {
                task.problem = failed.problem();
                return;
            }
            case StepResult.Measured measured -> {
                task.endOffset = measured.endOffset();
                if (route.definition.getPaused() && !task.hasPendingWrite()) {
                    task.problem = "";
                }
            }
            case StepResult.Scanned scan -> {
                task.problem = "";
                task.endOffset = scan.endOffset();
                if (route.writeBytes > 0
                        && bytesOfWrite(scan.selected().size(), scan.rejections())
                                > writeBytes.available(route.owner())) {
                    return; // The next tick repeats the scan. Without memory, a route writes one partition at a time.
                }
                // A scan that was in flight at the pause is discarded, so that no write starts after the pause.
                if (!route.definition.getPaused() && scan.nextOffset() > task.progress.getNextOffset()) {
                    recordScan(route, task, scan);
                }
            }
            case StepResult.Copied copied -> {
                task.problem = "";
                Progress.Builder done = task.progress.toBuilder().clearPendingDeltas();
                appendProgress(route, done.clearRejections().clearTargetPartitions(), copied.counts());
            }
            default -> throw new IllegalStateException("unexpected result: " + result);
        }
        advance(route, task);
    }

    /** Stores the new position and the intent in one record, so that a failover keeps both or neither. */
    private void recordScan(RouteState route, Task task, StepResult.Scanned scan) {
        check(!task.hasPendingWrite(), route.name, "a scan does not replace a pending write");
        Progress.Builder next = RouteRecords.withPending(task.progress, scan.selected())
                .setNextOffset(scan.nextOffset())
                .putAllRejections(scan.rejections())
                .setTargetPartitions(scan.targetPartitions());
        if (!scan.selected().isEmpty()) {
            check(scan.selected().get(0) >= task.position(), route.name, "no offset is selected twice");
            next.setWriteNumber(task.progress.getWriteNumber() + 1);
        }
        appendProgress(route, next, scan.counts());
    }

    /** The metrics are updated by an effect, so that they count nothing that a failover discards. */
    private void appendProgress(RouteState route, Progress.Builder next, RouteCounts added) {
        append(route.name, RouteRecords.of(added.addTo(next)));
        if (!added.equals(RouteCounts.NONE)) {
            effects.add(new RouteEffect.Count(added));
        }
    }

    /** A paused route finishes its write, because the target recognizes a retry only for a limited time. */
    private void advance(RouteState route, Task task) {
        if (task.hasPendingWrite()) {
            startIfIdle(RouteEffect.Step.Kind.COPY, route, task);
        } else if (!route.definition.getPaused()) {
            startIfIdle(RouteEffect.Step.Kind.SCAN, route, task);
        }
    }

    private void startIfIdle(RouteEffect.Step.Kind kind, RouteState route, Task task) {
        if (!task.stepInFlight && !route.hasFailed() && metadata.role().acceptsWrites()) {
            task.stepInFlight = true;
            effects.add(new RouteEffect.Step(kind, route.name, route.definition, task.progress, task.gaps));
        }
    }

    @Override
    public StateChange<KeyedRecord<StoredRouteRecord>, RouteReply> metadataChanged(
            ClusterMetadata current, long nowMillis) {
        metadata = current;
        routes.values().forEach(this::reconcile);
        return takeChange(nowMillis);
    }

    /** Handles deleted topics and new source partitions, and starts the idle partitions. */
    private void reconcile(RouteState route) {
        if (route.hasFailed()) {
            return;
        }
        Definition definition = route.definition;
        int partitions = topic(definition.getSource(), definition.getSourceId())
                .map(TopicMetadata::partitionCount)
                .orElse(0);
        if (isDeleted(definition.getSource(), definition.getSourceId())) {
            route.failure = "the source topic was deleted";
        } else if (isDeleted(definition.getTarget(), definition.getTargetId())) {
            route.failure = "the target topic was deleted";
        } else if (partitions > SOURCE_PARTITIONS_MAX) {
            route.failure = tooManyPartitions(partitions);
        } else {
            Owner owner = route.owner();
            long allowed = owner.exempt() ? partitions : route.tasks.size() + partitionSlots.available(owner);
            route.overflow = allowed >= partitions
                    ? ""
                    : "the source has " + partitions + " partitions, but the owner's fair share covers only " + allowed
                            + "; delete another route";
            for (int partition = route.tasks.size(); partition < Math.min(partitions, allowed); partition++) {
                // The partition is newer than the route, so all of its records are copied.
                addPartition(route, partition, 0);
            }
            route.tasks.forEach(
                    (partition, task) -> task.gaps = metadata.offsetGaps(definition.getSource(), partition));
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

    /** Measures the idle partitions. A successful measurement also restarts one whose step has failed or was denied. */
    @Override
    public StateChange<KeyedRecord<StoredRouteRecord>, RouteReply> expire(long nowMillis) {
        if (nowMillis >= nextTickMillis.orElse(Long.MAX_VALUE)) {
            nextTickMillis = OptionalLong.empty();
            for (RouteState route : routes.values()) {
                route.tasks.values().forEach(task -> startIfIdle(RouteEffect.Step.Kind.MEASURE, route, task));
                if (!route.overflow.isEmpty()) {
                    reconcile(route);
                }
            }
            Collection<RouteState> active = metadata.role().acceptsWrites() ? routes.values() : List.of();
            load = new Load(
                    active.stream().mapToLong(RouteState::lag).sum(),
                    active.stream().filter(route -> !route.problem().isEmpty()).count(),
                    active.stream()
                            .filter(RouteState::isDenied)
                            .map(route -> route.name)
                            .toList());
        }
        return takeChange(nowMillis);
    }

    @Override
    public boolean isPending(Effect effect, int index) {
        return progressWith((RouteEffect.Step) effect, index).isPresent();
    }

    /** Removes one record from its write, and counts it as rejected. The write keeps its number. */
    @Override
    public StateChange<KeyedRecord<StoredRouteRecord>, RouteReply> skip(Effect effect, int index, long nowMillis) {
        RouteEffect.Step step = (RouteEffect.Step) effect;
        Progress before = progressWith(step, index).orElseThrow();
        long offset = step.offsets().get(index);
        List<Long> rest =
                RouteRecords.pending(before).stream().filter(it -> it != offset).toList();
        Progress.Builder next = RouteRecords.withPending(before, rest).removeRejections(offset);
        String reason = "an operator skipped offset " + offset + " of partition " + before.getPartition();
        append(step.name(), RouteRecords.of(new RouteCounts(0, 0, 1, 0, reason).addTo(next)));
        return takeChange(nowMillis);
    }

    /** Returns the current progress of a step's partition, if one of the step's records is still pending. */
    private Optional<Progress> progressWith(RouteEffect.Step step, int index) {
        return find(step.name(), step.route().getId())
                .filter(route -> !route.hasFailed())
                .map(route -> route.tasks.get(step.progress().getPartition()))
                .filter(Task::hasPendingWrite)
                .map(task -> task.progress)
                .filter(it -> it.getWriteNumber() == step.progress().getWriteNumber())
                .filter(it -> RouteRecords.pending(it).contains(step.offsets().get(index)));
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return Optional.ofNullable(routes.higherKey(key));
    }

    /** The definition comes first, because replay ignores progress without it. */
    @Override
    public List<KeyedRecord<StoredRouteRecord>> snapshot(String key) {
        List<KeyedRecord<StoredRouteRecord>> snapshot = new ArrayList<>();
        RouteState route = routes.get(key);
        if (route != null) {
            snapshot.add(new KeyedRecord<>(key, RouteRecords.of(route.definition)));
            route.tasks.values().forEach(task -> snapshot.add(new KeyedRecord<>(key, RouteRecords.of(task.progress))));
            if (route.damaged) {
                snapshot.add(new KeyedRecord<>(key, RouteRecords.DAMAGED));
            }
        }
        return snapshot;
    }

    /** Changes the stored state in the same way as a load, so that the next coordinator reaches the same state. */
    private void append(String name, StoredRouteRecord value) {
        KeyedRecord<StoredRouteRecord> record = new KeyedRecord<>(name, value);
        replay(record);
        records.add(record);
    }

    private StateChange<KeyedRecord<StoredRouteRecord>, RouteReply> takeChange(long nowMillis) {
        if (nextTickMillis.isEmpty() && !routes.isEmpty()) {
            nextTickMillis = OptionalLong.of(nowMillis + TICK_MILLIS);
        }
        var change = new StateChange<KeyedRecord<StoredRouteRecord>, RouteReply>(records, List.of(), effects);
        records.clear();
        effects.clear();
        return change;
    }
}
