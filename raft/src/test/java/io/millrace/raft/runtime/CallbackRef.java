package io.millrace.raft.runtime;

import akka.actor.ActorPath;
import akka.actor.typed.ActorRef;
import java.util.function.Consumer;

/** An actor reference that passes each message to a callback, and so needs no actor system. */
public record CallbackRef<T>(Consumer<T> callback) implements ActorRef<T> {
    @Override
    public void tell(T message) {
        callback.accept(message);
    }

    @Override
    public <U extends T> ActorRef<U> narrow() {
        throw new UnsupportedOperationException();
    }

    @Override
    public <U> ActorRef<U> unsafeUpcast() {
        throw new UnsupportedOperationException();
    }

    @Override
    public ActorPath path() {
        throw new UnsupportedOperationException();
    }

    @Override
    public int compareTo(ActorRef<?> other) {
        throw new UnsupportedOperationException();
    }
}
