package io.millrace.raft.transport;

import akka.actor.ActorPath;
import akka.actor.ActorPaths;
import akka.actor.typed.ActorRef;

/**
 * A local receiver that is not an actor, but can be passed to other brokers like one. Their messages arrive at the
 * receiver that is registered with {@link PeerMessaging} for its name. It can be neither watched nor asked.
 */
public abstract class NamedRef<T> implements ActorRef<T> {
    protected abstract String name();

    @Override
    public <U extends T> ActorRef<U> narrow() {
        return unsafeUpcast();
    }

    @Override
    @SuppressWarnings("unchecked")
    public <U> ActorRef<U> unsafeUpcast() {
        return (ActorRef<U>) this;
    }

    @Override
    public ActorPath path() {
        return ActorPaths.fromString("akka://local").child(Integer.toHexString(name().hashCode()));
    }

    @Override
    public int compareTo(ActorRef<?> other) {
        return toString().compareTo(other.toString());
    }

    @Override
    public String toString() {
        return name();
    }
}
