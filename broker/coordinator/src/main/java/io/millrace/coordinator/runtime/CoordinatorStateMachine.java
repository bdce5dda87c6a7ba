package io.millrace.coordinator.runtime;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The logic of a coordinator, for the keys of one partition. It is pure: it uses no actors, clocks or files.
 *
 * <p>A method applies its records to the state before it returns them, so the state runs ahead of the log. The runtime
 * holds back every reply until all earlier records are committed. If a write fails or a method throws, the runtime
 * discards the state machine and loads a new one from the log.
 *
 * <p>Times are milliseconds on the broker's monotonic clock. Only one thread calls a state machine at a time.
 */
public interface CoordinatorStateMachine<C, R, P> extends CopyContract<C, R> {
    /** Handles a command that no principal has sent. */
    Decision<R, P> handle(C command, long nowMillis);

    /** Handles a command on behalf of a principal. */
    default Decision<R, P> handle(C command, Owner caller, long nowMillis) {
        return handle(command, nowMillis);
    }

    /** Releases what is kept for a deferred request that has got its fallback response. It changes no stored state. */
    default void waitEnded(Object waitKey) {}

    /**
     * Returns the limits that principals share. While the state machine is loaded, the runtime publishes them, and
     * charges those that have a size in bytes to the {@link CoordinatorMemory}.
     */
    default List<Capacity> capacities() {
        return List.of();
    }

    /** Handles new cluster metadata. Also called once after loading, before the first command. */
    StateChange<R, P> metadataChanged(ClusterMetadata metadata, long nowMillis);

    /** Returns the next time at which {@link #expire} has work to do, unless another event comes first. */
    OptionalLong nextDeadlineMillis();

    /** Handles the deadlines that have passed. May be called when there are none. */
    StateChange<R, P> expire(long nowMillis);

    /** Returns the lowest key that has state and is greater than the given one. Keys are never empty. */
    Optional<String> keyAfter(String key);

    /**
     * Returns the records that recreate the state of a key. A checkpoint may be interrupted, so replaying a prefix of
     * them on top of that state must not change it.
     */
    List<R> snapshot(String key);

    /** Returns whether a record of a failed effect still has to be written. */
    default boolean isPending(Effect effect, int index) {
        return true;
    }

    /**
     * Gives up a pending record of an effect that {@link Effect#writesMessages}. An attempt may be in flight or may have
     * succeeded unnoticed, so the other records must keep their write number.
     */
    default StateChange<R, P> skip(Effect effect, int index, long nowMillis) {
        throw new IllegalStateException("cannot skip a record of " + effect);
    }

    /** Handles the result of an effect that this instance has requested. */
    default StateChange<R, P> effectEnded(Effect.Result result, long nowMillis) {
        throw new IllegalStateException("unexpected result: " + result);
    }
}
