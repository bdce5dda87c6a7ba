package io.millrace.coordinator.runtime;

import io.millrace.node.error.ApiError;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** A kind of coordinator: its internal topic, its formats and its state machine. Thread-safe. */
public interface CoordinatorType<C, R, P> {
    /** The state of one partition while its log is replayed. */
    interface Loader<C, R, P> {
        /** Applies a record. A truncated log may start in the middle of a key's history. */
        void replay(R record);

        /** Returns the state machine that takes over the replayed state. */
        CoordinatorStateMachine<C, R, P> finish(long nowMillis);
    }

    String topic();

    RecordCodec<R> records();

    CoordinatorJson<C, P> messages();

    Loader<C, R, P> newLoader();

    /** Returns the reply that reports an error. */
    P rejected(ApiError error);

    /**
     * Makes one attempt at an effect, without blocking. The attempt must end within a limited time.
     *
     * @return the command that reports the success to the state machine, if any; its reply is discarded
     */
    default CompletionStage<? extends Optional<?>> perform(Effect effect) {
        throw new IllegalStateException("the coordinator of " + topic() + " has no effects, but got " + effect);
    }

    /** Like {@link #perform(Effect)}, for effects that depend on the coordinator's partition. */
    default CompletionStage<? extends Optional<?>> perform(Effect effect, int partition) {
        return perform(effect);
    }

    /**
     * Returns the command that reports a failed attempt, if the state machine itself requests the next one. The runtime
     * handles it after the backoff. Without a command, the runtime repeats the effect.
     */
    default Optional<?> failureCommand(Effect effect, Throwable cause) {
        return Optional.empty();
    }

    /** Called when the runtime discards a state machine that {@link Loader#finish} has returned. */
    default void onUnloaded(CoordinatorStateMachine<C, R, P> machine) {}
}
