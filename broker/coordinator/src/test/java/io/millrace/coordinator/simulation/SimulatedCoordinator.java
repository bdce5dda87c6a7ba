package io.millrace.coordinator.simulation;

import com.google.protobuf.Message;
import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.CoordinatorType;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Capacity;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A production state machine and its record codec, on a model of the coordinator runtime. Writes commit in order after
 * a delay, and a failover loses a suffix of them. A deposed coordinator runs on for a while, but commits nothing.
 */
public final class SimulatedCoordinator<C, R, P extends Message> {
    private record Stored(String key, Bytes value) {}

    private record Write<R>(List<R> records, boolean isCheckpoint, Runnable afterCommit) {}

    /** One loaded state machine. */
    private final class Leader {
        final CoordinatorStateMachine<C, R, P> machine;
        final Deque<Write<R>> uncommitted = new ArrayDeque<>();
        final Map<Object, Consumer<P>> waiting = new HashMap<>();

        Leader(CoordinatorStateMachine<C, R, P> machine) {
            this.machine = machine;
        }
    }

    private final SimulatedNetwork network;
    private final CoordinatorType<C, R, P> type;
    private final RuntimeBug<R> bug;
    private final BiConsumer<Effect, Consumer<Effect.Result>> effects;
    private final Consumer<R> onCommitted;
    private final List<Stored> log = new ArrayList<>();
    private @Nullable Leader leader;
    private @Nullable Leader deposed;
    private @Nullable MemoryPool pool;
    private double strayWriteRate;
    private int truncated;
    public int failovers;

    /** The metadata that each new coordinator gets when it has loaded the log. */
    public Supplier<ClusterMetadata> metadata = () -> ClusterMetadata.EMPTY;

    /**
     * @param bug the bug that applies to this coordinator
     * @param effects starts an effect, and reports its result
     * @param onCommitted receives the committed records, except those of checkpoints
     */
    public SimulatedCoordinator(
            SimulatedNetwork network,
            CoordinatorType<C, R, P> type,
            RuntimeBug<R> bug,
            BiConsumer<Effect, Consumer<Effect.Result>> effects,
            Consumer<R> onCommitted) {
        this.network = network;
        this.type = type;
        this.bug = bug;
        this.effects = effects;
        this.onCommitted = onCommitted;
    }

    public void start(List<R> initial, int failoverMillis) {
        initial.forEach(this::store);
        load();
        network.faultEvery(failoverMillis, this::failOver);
        network.every(700, this::checkpoint);
        network.every(50, this::expire);
    }

    /** Handles a command, unless no coordinator is loaded. */
    public void handle(C command, Consumer<P> respond) {
        route(command, respond, strayWriteRate);
    }

    /** Like {@link #handle}. A deposed coordinator gets more reads, because its first write stops its responses. */
    public void read(C command, Consumer<P> respond) {
        route(command, respond, 0.5);
    }

    private void route(C command, Consumer<P> respond, double strayRate) {
        Leader target = deposed != null && network.fault(strayRate) ? deposed : leader;
        if (target != null) {
            handle(target, command, respond);
        }
    }

    private void handle(Leader target, C command, Consumer<P> respond) {
        Decision<R, P> decision = target.machine.handle(command, network.nowMillis());
        network.trace(isLeader(target) ? type.topic() : "deposed", command, decision.reply(), decision.deferral());
        apply(target, decision.change());
        if (decision.deferral().isEmpty()) {
            respond(target, respond, decision.reply());
            return;
        }
        Decision.Deferral deferral = decision.deferral().get();
        target.waiting.put(deferral.waitKey(), respond);
        // CoordinatorClient ends a wait before the deadline of its request, so only a fault makes it last longer.
        network.within(SimulatedNetwork.REQUEST_TIMEOUT_MILLIS * (network.isHealed() ? 8 : 20) / 10, () -> {
            if (target.waiting.containsKey(deferral.waitKey())) {
                complete(target, deferral.waitKey(), decision.reply());
                target.machine.waitEnded(deferral.waitKey());
            }
        });
    }

    private void complete(Leader target, Object waitKey, P reply) {
        Consumer<P> respond = target.waiting.remove(waitKey);
        if (respond != null) {
            respond(target, respond, reply);
        }
    }

    private void respond(Leader target, Consumer<P> respond, P reply) {
        afterCommit(target, bug.respondsBeforeCommit(), () -> respond.accept(reply));
    }

    private void apply(Leader target, StateChange<R, P> change) {
        List<R> records =
                change.records().stream().filter(bug.omitsFromLog().negate()).toList();
        if (!records.isEmpty()) {
            write(target, new Write<>(records, false, () -> {}));
        }
        change.completions().forEach(done -> complete(target, done.waitKey(), done.reply()));
        for (Effect effect : change.effects()) {
            afterCommit(
                    target,
                    effect.isReadOnly() || bug.startsEffectsBeforeCommit(),
                    () -> effects.accept(effect, result -> onResult(target, result)));
        }
    }

    private void onResult(Leader target, Effect.Result result) {
        network.trace(isLeader(target) ? type.topic() : "deposed", result);
        apply(target, target.machine.effectEnded(result, network.nowMillis()));
    }

    private void afterCommit(Leader target, boolean skipsWait, Runnable action) {
        if (target.uncommitted.isEmpty() || skipsWait) {
            action.run();
        } else {
            write(target, new Write<>(List.of(), false, action));
        }
    }

    private void write(Leader target, Write<R> write) {
        target.uncommitted.add(write);
        network.within(network.fault(0.03) ? 200 : 8, () -> {
            if (isLeader(target)) {
                commit(target.uncommitted.remove()).run();
            }
        });
    }

    private boolean isLeader(Leader target) {
        return target.equals(leader);
    }

    private Runnable commit(Write<R> write) {
        write.records().forEach(this::store);
        if (!write.isCheckpoint()) {
            write.records().forEach(onCommitted);
        }
        return write.afterCommit();
    }

    private void store(R record) {
        log.add(new Stored(type.records().key(record), type.records().encode(record)));
    }

    private void expire() {
        Leader target = leader;
        if (target != null
                && !bug.ignoresDeadlines()
                && target.machine.nextDeadlineMillis().orElse(Long.MAX_VALUE) <= network.nowMillis()) {
            StateChange<R, P> change = target.machine.expire(network.nowMillis());
            network.trace(type.topic(), "expires", change.records());
            apply(target, change);
        }
    }

    /** Writes the state again, one record at a time, and then truncates the log before the checkpoint's start. */
    private void checkpoint() {
        Leader target = leader;
        if (target == null) {
            return;
        }
        int start = truncated + log.size();
        for (var key = target.machine.keyAfter(""); key.isPresent(); key = target.machine.keyAfter(key.get())) {
            for (R record : target.machine.snapshot(key.get())) {
                if (!bug.omitsFromCheckpoints().test(record)) {
                    write(target, new Write<>(List.of(record), true, () -> {}));
                }
            }
        }
        write(target, new Write<>(List.of(), true, () -> {
            log.subList(0, start - truncated).clear();
            truncated = start;
        }));
    }

    private void failOver() {
        Leader old = leader;
        if (old == null) {
            return;
        }
        int surviving = network.random.nextInt(old.uncommitted.size() + 1);
        network.trace(type.topic(), "fails over and keeps writes", surviving, old.uncommitted.size());
        old.uncommitted.stream().limit(surviving).forEach(this::commit);
        failovers++;
        leader = null;
        deposed = old;
        strayWriteRate = network.chance(0.3) ? 0.25 : 0;
        network.within(150, this::load);
    }

    private void load() {
        CoordinatorType.Loader<C, R, P> loader = type.newLoader();
        try {
            for (Stored stored : log) {
                loader.replay(
                        type.records().decode(stored.key(), stored.value()).orElseThrow());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Leader next = new Leader(loader.finish(network.nowMillis()));
        leader = next;
        if (pool != null) {
            if (deposed != null) {
                deposed.machine.capacities().forEach(Capacity::leave);
            }
            for (Capacity capacity : next.machine.capacities()) {
                capacity.join(pool);
            }
        }
        StateChange<R, P> resumed = next.machine.metadataChanged(metadata.get(), network.nowMillis());
        apply(
                next,
                bug.forgetsEffectsInFailover() ? new StateChange<>(resumed.records(), resumed.completions()) : resumed);
    }

    /** Sets the pool that the next coordinators charge. */
    public void setPool(MemoryPool pool) {
        this.pool = pool;
    }

    /** Sets the feature level that the next coordinators see. The topic ids 1 and 2 then count as deleted. */
    public void setFeatureLevel(int level) {
        metadata = () -> metadataAt(level);
    }

    /** Returns the metadata of a cluster without brokers and topics. */
    public static ClusterMetadata metadataAt(int featureLevel) {
        return ClusterMetadata.EMPTY
                .apply(1, new MetadataCommand.ClaimController(0, 1, "simulation"))
                .next()
                .apply(2, new MetadataCommand.UpgradeFeatures(1, featureLevel))
                .next();
    }

    /** Returns whether a coordinator is running, which {@link #inspect} needs. */
    public boolean isLoaded() {
        return leader != null;
    }

    /** Returns the current coordinator's reply to a command, outside the network. */
    public P inspect(C command) {
        return Objects.requireNonNull(leader)
                .machine
                .handle(command, network.nowMillis())
                .reply();
    }

    /** Skips a record of a failed effect as an operator does, unless it is finished or no coordinator is loaded. */
    public void skip(Effect effect, int index) {
        Leader target = leader;
        if (target != null && target.machine.isPending(effect, index)) {
            apply(target, target.machine.skip(effect, index, network.nowMillis()));
        }
    }
}
