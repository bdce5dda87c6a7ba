package io.millrace.raft.sim.environment;

import java.util.PriorityQueue;

/**
 * The event queue that defines virtual time. Events run in time order, and simultaneous events in the order in which
 * they were scheduled.
 */
public final class Timeline {
    private record Event(long micros, long sequence, Runnable action) implements Comparable<Event> {
        @Override
        public int compareTo(Event other) {
            int byTime = Long.compare(micros, other.micros);
            return byTime != 0 ? byTime : Long.compare(sequence, other.sequence);
        }
    }

    private final PriorityQueue<Event> events = new PriorityQueue<>();
    private long sequence;
    private long nowMicros;
    private long eventCount;

    public long nowMicros() {
        return nowMicros;
    }

    public long nowMillis() {
        return nowMicros / 1_000;
    }

    /** Returns the number of events that have run. */
    public long eventCount() {
        return eventCount;
    }

    public void after(long micros, Runnable action) {
        at(nowMicros + micros, action);
    }

    public void at(long micros, Runnable action) {
        events.add(new Event(Math.max(nowMicros, micros), sequence++, action));
    }

    /** Runs the next event. The queue is never empty, because nodes and clients always schedule more. */
    public void next() {
        Event event = events.remove();
        nowMicros = event.micros();
        eventCount++;
        event.action().run();
    }
}
