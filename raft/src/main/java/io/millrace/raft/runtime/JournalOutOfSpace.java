package io.millrace.raft.runtime;

import akka.actor.typed.ActorSystem;
import io.millrace.raft.log.storage.OutOfSpace;

/**
 * Published on the event stream when a journal write fails because the disk is full. Later writes may not be durable,
 * so the journal must be reopened, which requires restarting the broker.
 *
 * @param problem a human-readable description
 */
public record JournalOutOfSpace(String problem) {
    /**
     * Publishes the event if a full disk caused this {@link RaftActor} failure. The owner must call this before it
     * reports anything else.
     */
    public static void publishIfOutOfSpace(Throwable failure, ActorSystem<?> system) {
        if (OutOfSpace.isCauseOf(failure)) {
            system.classicSystem().eventStream().publish(new JournalOutOfSpace(String.valueOf(failure.getMessage())));
        }
    }
}
