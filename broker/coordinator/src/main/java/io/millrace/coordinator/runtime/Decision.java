package io.millrace.coordinator.runtime;

import java.util.List;
import java.util.Optional;

/**
 * The result of a command. The runtime applies the change, including its completions, before it handles the deferral.
 *
 * @param reply the response, or with a deferral, the response if no completion arrives
 */
public record Decision<R, P>(StateChange<R, P> change, P reply, Optional<Deferral> deferral) {
    /**
     * An instruction to hold the response until a later {@link StateChange.Completion} supplies it. The runtime sends
     * the decision's own reply instead if the wait ends, if another request is deferred with the same key, or if too
     * many requests wait already. The caller's own limit on the wait also applies.
     *
     * @param waitKey a value with {@code equals} and {@code hashCode} that identifies what the request waits for
     * @param repeatable whether the command goes to the next coordinator if this one stops; otherwise its outcome is
     *     reported as unknown
     * @param heldBytes the heap that the state machine keeps for the request until the wait ends
     */
    public record Deferral(Object waitKey, long waitMillisMax, boolean repeatable, long heldBytes) {
        public Deferral(Object waitKey, long waitMillisMax, boolean repeatable) {
            this(waitKey, waitMillisMax, repeatable, 0);
        }

        public Deferral(Object waitKey, long waitMillisMax) {
            this(waitKey, waitMillisMax, true);
        }

        public Deferral holding(long bytes) {
            return new Deferral(waitKey, waitMillisMax, repeatable, bytes);
        }
    }

    public List<R> records() {
        return change.records();
    }
}
