package io.millrace.partition.replica;

import io.millrace.raft.runtime.RaftEvent;
import java.util.ArrayDeque;

/**
 * The Raft events that a replica has received and not yet applied.
 *
 * <p>The queue is normally empty. It fills only while it is paused for an offset lookup, in which the replica reads
 * from the log which offset follows an entry. That is rare, and happens only after a restart.
 */
final class RaftEventQueue {
    private final ArrayDeque<RaftEvent.Ordered> events = new ArrayDeque<>();
    private boolean paused;
    private boolean discardingLogEvents;
    private int logGeneration;

    /** Adds an event. An installed snapshot makes the pending events and the lookup of the old log obsolete. */
    void add(RaftEvent.Ordered event) {
        if (event instanceof RaftEvent.SnapshotInstalled) {
            events.removeIf(RaftEvent::isLogEvent);
            paused = false;
            discardingLogEvents = false;
            logGeneration++;
        }
        if (!discardingLogEvents || !event.isLogEvent()) {
            events.add(event);
        }
    }

    /** Puts back an event that cannot be applied until an offset lookup has finished. */
    void putBack(RaftEvent.Ordered event) {
        events.addFirst(event);
    }

    boolean hasNext() {
        return !paused && !events.isEmpty();
    }

    RaftEvent.Ordered next() {
        return events.removeFirst();
    }

    void pause() {
        paused = true;
    }

    void resume() {
        paused = false;
    }

    boolean isPaused() {
        return paused;
    }

    /** Returns how often a snapshot has replaced the log. A lookup in an earlier generation is obsolete. */
    int logGeneration() {
        return logGeneration;
    }

    /**
     * Drops all events about the current log until a snapshot replaces it. Used when the lookup cannot succeed: the
     * queue stays paused, and the events would otherwise pile up with all their records.
     */
    void discardLogEvents() {
        discardingLogEvents = true;
        events.removeIf(RaftEvent::isLogEvent);
    }

    void clear() {
        events.clear();
    }
}
