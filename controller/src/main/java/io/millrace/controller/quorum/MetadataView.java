package io.millrace.controller.quorum;

import akka.actor.typed.ActorRef;
import io.millrace.controller.metadata.ClusterMetadata;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;

/** This broker's view of the cluster metadata. Only its {@link MetadataReplica} writes it; any thread may read it. */
public final class MetadataView {

    /**
     * A published state.
     *
     * @param caughtUp whether the replica has been fully up to date at some point since it started. Until then the
     *     metadata may be arbitrarily stale.
     * @param failure why the view has stopped updating; empty while the replica is healthy
     */
    public record State(ClusterMetadata metadata, boolean caughtUp, Optional<String> failure) {}

    private final Set<ActorRef<State>> subscribers = new LinkedHashSet<>();
    private volatile State state = new State(ClusterMetadata.EMPTY, false, Optional.empty());

    /** Returns a consistent snapshot. Separate calls to the other accessors may see different states. */
    public State state() {
        return state;
    }

    public ClusterMetadata current() {
        return state.metadata();
    }

    /**
     * Returns whether the metadata has caught up with the leader since the broker started. See {@link State#caughtUp}.
     */
    public boolean caughtUp() {
        return state.caughtUp();
    }

    public Optional<String> failure() {
        return state.failure();
    }

    /**
     * Sends the current state and every later one to the subscriber, in order. The subscriber must unsubscribe before
     * it stops.
     */
    public synchronized void subscribe(ActorRef<State> subscriber) {
        subscribers.add(subscriber);
        subscriber.tell(state);
    }

    public synchronized void unsubscribe(ActorRef<State> subscriber) {
        subscribers.remove(subscriber);
    }

    /**
     * Publishes a state. It shares the lock of {@link #subscribe}, so that a new subscriber cannot receive states out
     * of order.
     */
    public synchronized void publish(State next) {
        if (!next.equals(state)) {
            state = next;
            subscribers.forEach(subscriber -> subscriber.tell(next));
        }
    }
}
