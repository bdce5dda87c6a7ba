package io.millrace.raft.transport;

import akka.actor.ActorPath;
import akka.actor.ActorPaths;
import akka.actor.typed.ActorRef;

/**
 * A reference to an actor on another broker, whose messages travel over the peer connections. It supports only
 * {@code tell}: it can be neither watched nor asked.
 *
 * @param bootId the run of that broker; messages for an earlier run are dropped
 * @param name the actor's serialized path, or the name under which it is registered with {@link PeerMessaging}
 */
record PeerRef<T>(PeerMessaging messaging, int brokerId, long bootId, String name) implements ActorRef<T> {
    @Override
    public void tell(T message) {
        messaging.send(this, message);
    }

    @Override
    public <U extends T> ActorRef<U> narrow() {
        return unsafeUpcast();
    }

    @Override
    public <U> ActorRef<U> unsafeUpcast() {
        return new PeerRef<>(messaging, brokerId, bootId, name);
    }

    @Override
    public ActorPath path() {
        return ActorPaths.fromString("akka://broker-" + brokerId).child(Integer.toHexString(name.hashCode()));
    }

    @Override
    public int compareTo(ActorRef<?> other) {
        return toString().compareTo(other.toString());
    }

    /** Returns the serialized form. */
    @Override
    public String toString() {
        return brokerId + " " + bootId + " " + name;
    }
}
