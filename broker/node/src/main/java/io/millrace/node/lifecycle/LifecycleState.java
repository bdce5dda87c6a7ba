package io.millrace.node.lifecycle;

import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.raft.model.IdleState;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The state of one local replica. docs/dev/lifecycle.md has a diagram. */
sealed interface LifecycleState {
    /** The legal transitions. A replica whose actor dies goes to {@link Failed} from any state that has an actor. */
    Map<Class<?>, Set<Class<?>>> TRANSITIONS = Map.ofEntries(
            from(Absent.class, Closed.class, Passive.class, Deleting.class),
            from(Closed.class, Starting.class, Suspended.class, Deleting.class),
            from(Passive.class, Starting.class, Suspended.class, Deleting.class),
            from(Starting.class, Waking.class),
            from(Waking.class, Running.class, Stopping.class, Failed.class),
            from(Running.class, Idle.class, Draining.class, Passivating.class, Stopping.class, Failed.class),
            from(Idle.class, Running.class, Passivating.class, Stopping.class, Failed.class),
            from(Draining.class, Draining.class, Passivating.class, Stopping.class, Failed.class),
            from(Passivating.class, Passive.class, Running.class, Draining.class, Stopping.class, Failed.class),
            from(Stopping.class, Stopping.class, Closed.class, Failed.class),
            from(Failed.class, Closed.class, Suspended.class, Deleting.class),
            from(Suspended.class, Closed.class, Deleting.class),
            from(Deleting.class, Absent.class, Closed.class));

    /** The broker has no such replica. This is the first state and the last one. */
    record Absent() implements LifecycleState {}

    /**
     * The replica does not run, and the contents of its log are unknown.
     *
     * @param reason how it enters the admission queue, unless a client or a peer needs it earlier
     */
    record Closed(StartReason reason) implements LifecycleState {}

    /** The replica does not run, and a summary stands in for it. */
    record Passive(ReplicaSummary stored) implements LifecycleState {
        @Override
        public Optional<ReplicaSummary> summary() {
            return Optional.of(stored);
        }
    }

    /** The replica has a slot, and the shard is creating its actor. */
    record Starting(Optional<ReplicaSummary> summary) implements LifecycleState {}

    /** The replica is opening its log, or waits for the first election. */
    record Waking(Optional<ReplicaSummary> summary, long deadlineMillis) implements WithActor {}

    /** @param sinceMillis when it entered this state, which counts as a use */
    record Running(long sinceMillis) implements WithActor {}

    /** An unused leader waits for its followers to passivate. It still serves requests, and then runs again. */
    record Idle(IdleState log, long sinceMillis) implements WithActor {}

    /**
     * Another replica needs the slot. New requests are held while this one tries to passivate. At the deadline, it stops
     * in any case.
     *
     * @param log present once the requests in progress have completed
     */
    record Draining(Optional<IdleState> log, long deadlineMillis) implements WithActor {}

    /** The replica has been asked to passivate, and may still refuse. */
    record Passivating(LifecycleState previous) implements WithActor {}

    /** The replica has been told to stop without a summary. */
    record Stopping(Optional<ReplicaFailure> failure) implements WithActor {}

    /** The last run has failed. The broker reports the failure to every request until it tries again. */
    record Failed(ReplicaFailure cause) implements LifecycleState {
        @Override
        public Optional<ReplicaFailure> failure() {
            return Optional.of(cause);
        }
    }

    /** The replica must not run, because a recovery compares its log with those of the other replicas. */
    record Suspended() implements LifecycleState {
        private static final ReplicaFailure CAUSE = new ReplicaFailure(
                ReplicaFailure.Kind.PERMANENT,
                "it is stopped for a recovery; if that was interrupted, run 'millrace cluster recover' again");

        @Override
        public Optional<ReplicaFailure> failure() {
            return Optional.of(CAUSE);
        }
    }

    /** The replica's files are being deleted. No actor uses them. */
    record Deleting() implements LifecycleState {}

    /** A state in which the replica has an actor. */
    sealed interface WithActor extends LifecycleState {}

    /** Returns the summary that stands in for the replica. */
    default Optional<ReplicaSummary> summary() {
        return Optional.empty();
    }

    default Optional<ReplicaFailure> failure() {
        return Optional.empty();
    }

    default boolean takesSlot() {
        return this instanceof Starting || this instanceof WithActor;
    }

    /** Returns whether the replica is expected to free its slot soon. */
    default boolean isLeaving() {
        return this instanceof WithActor && !(this instanceof Waking || this instanceof Running);
    }

    /** Returns whether requests go to the replica's actor without passing through the lifecycle. */
    default boolean hasDirectPath() {
        return this instanceof Running || this instanceof Idle;
    }

    default boolean mayBecome(LifecycleState next) {
        return TRANSITIONS.getOrDefault(getClass(), Set.of()).contains(next.getClass());
    }

    private static Map.Entry<Class<?>, Set<Class<?>>> from(Class<?> state, Class<?>... successors) {
        return Map.entry(state, Set.of(successors));
    }
}
