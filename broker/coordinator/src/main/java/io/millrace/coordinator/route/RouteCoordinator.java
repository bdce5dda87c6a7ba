package io.millrace.coordinator.route;

import com.google.protobuf.Parser;
import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.StoredRouteRecord;
import io.millrace.coordinator.route.state.RouteCounts;
import io.millrace.coordinator.route.state.RouteEffect;
import io.millrace.coordinator.route.state.RouteRecords;
import io.millrace.coordinator.route.state.RouteStateMachine;
import io.millrace.coordinator.route.state.StepResult;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.CoordinatorType;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.errors.ApiError;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;

/** The definition of the route coordinator for the coordinator runtime. Thread-safe. */
public final class RouteCoordinator
        implements CoordinatorType<RouteCommand, KeyedRecord<StoredRouteRecord>, RouteReply> {
    private static final RecordCodec<KeyedRecord<StoredRouteRecord>> RECORDS =
            RecordCodec.of(RouteRecords.DAMAGED, record -> {});

    private final CompletableFuture<RouteWorker> worker = new CompletableFuture<>();
    private final Set<RouteStateMachine> loaded = ConcurrentHashMap.newKeySet();
    private final AtomicReference<RouteCounts> counts = new AtomicReference<>(RouteCounts.NONE);

    /** Supplies the worker, which needs the request routers and so is created later. Steps wait for it. */
    public void connect(RouteWorker created) {
        worker.complete(created);
    }

    /** Returns the outcomes that this broker has committed since it started. */
    public RouteCounts counts() {
        return Objects.requireNonNull(counts.get());
    }

    /** Returns the totals over all routes, or zeros if another broker coordinates them. */
    public RouteStateMachine.Load load() {
        return loaded.stream()
                .map(RouteStateMachine::load)
                .findAny()
                .orElse(new RouteStateMachine.Load(0, 0, List.of()));
    }

    @Override
    public CoordinatorKind kind() {
        return CoordinatorKind.ROUTES;
    }

    @Override
    public RecordCodec<KeyedRecord<StoredRouteRecord>> records() {
        return RECORDS;
    }

    @Override
    public Parser<RouteCommand> commands() {
        return RouteCommand.parser();
    }

    @Override
    public RouteReply rejected(ApiError error) {
        return RouteStateMachine.rejected(error);
    }

    @Override
    public Loader<RouteCommand, KeyedRecord<StoredRouteRecord>, RouteReply> newLoader() {
        RouteStateMachine machine = new RouteStateMachine();
        return new Loader<>() {
            @Override
            public void replay(KeyedRecord<StoredRouteRecord> record) {
                machine.replay(record);
            }

            @Override
            public RouteStateMachine finish(long nowMillis) {
                loaded.add(machine);
                return machine;
            }
        };
    }

    @Override
    public void onUnloaded(CoordinatorStateMachine<RouteCommand, KeyedRecord<StoredRouteRecord>, RouteReply> machine) {
        loaded.remove((RouteStateMachine) machine);
    }

    @Override
    public CompletionStage<Optional<Effect.Result>> perform(Effect effect) {
        if (effect instanceof RouteEffect.Step step) {
            return worker.thenCompose(it -> it.perform(step)).thenApply(result -> {
                if (step.writesMessages() && result instanceof StepResult.Failed failed) {
                    // The runtime lists only a failed attempt as a stalled write, which an operator can skip.
                    throw new IllegalStateException(failed.problem());
                }
                return Optional.of(new RouteEffect.StepEnded(step, result));
            });
        } else if (effect instanceof RouteEffect.Count count) {
            counts.accumulateAndGet(count.counts(), RouteCounts::plus);
            return CompletableFuture.completedFuture(Optional.empty());
        }
        throw new IllegalStateException("unexpected effect: " + effect);
    }

    /** The state machine repeats a copy itself, because the route may be deleted or a record skipped meanwhile. */
    @Override
    public Optional<Effect.Result> failureResult(Effect effect, Throwable cause) {
        return effect instanceof RouteEffect.Step step && step.writesMessages()
                ? Optional.of(
                        new RouteEffect.StepEnded(step, new StepResult.Failed(String.valueOf(cause.getMessage()))))
                : Optional.empty();
    }
}
