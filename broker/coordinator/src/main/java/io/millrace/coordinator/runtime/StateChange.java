package io.millrace.coordinator.runtime;

import java.util.List;

/**
 * What a state machine has changed in response to a command, a deadline or new metadata.
 *
 * @param records the records to write; those with the same key are committed atomically
 * @param completions the deferred responses to send once the records are committed
 * @param effects the effects to start once the records are committed
 */
public record StateChange<R, P>(List<R> records, List<Completion<P>> completions, List<Effect> effects) {
    /**
     * The reply for a deferred request. It is dropped if no request waits.
     *
     * @param waitKey the key of the request's {@link Decision.Deferral}
     */
    public record Completion<P>(Object waitKey, P reply) {}

    public StateChange {
        records = List.copyOf(records);
        completions = List.copyOf(completions);
        effects = List.copyOf(effects);
    }

    public StateChange(List<R> records, List<Completion<P>> completions) {
        this(records, completions, List.of());
    }

    public static <R, P> StateChange<R, P> none() {
        return new StateChange<>(List.of(), List.of());
    }
}
