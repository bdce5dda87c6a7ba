package io.millrace.raft.runtime;

import akka.actor.typed.ActorSystem;
import io.millrace.raft.journal.JournalWriteException;
import io.millrace.raft.log.storage.OutOfSpace;

/**
 * The event that a write to the journal or to the metadata log has failed, for example because the disk is full. The
 * whole broker depends on these files. They must go through recovery before the next write, so the broker restarts.
 *
 * @param problem a human-readable description
 */
public record StorageFailure(String problem) {
    /**
     * Publishes the event if the journal caused this {@link RaftActor} failure. The parent must call this before it
     * reports anything else.
     */
    public static void publishIfJournalFailed(Throwable failure, ActorSystem<?> system) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            String message = String.valueOf(cause.getMessage());
            if (cause instanceof JournalWriteException || OutOfSpace.matchesMessage(message)) {
                new StorageFailure(message).publish(system);
                return;
            }
        }
    }

    public void publish(ActorSystem<?> system) {
        system.classicSystem().eventStream().publish(this);
    }
}
