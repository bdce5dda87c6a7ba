package io.millrace.broker.coordinator.runtime;

import io.millrace.broker.error.ApiError;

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
}
