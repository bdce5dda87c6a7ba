package io.millrace.coordinator.scheduler.state;

/** The cluster time in milliseconds since the epoch, as two bounds. Both are 0 while the time is unknown. */
public interface SchedulerClock {
    /** Returns a time that has passed even if one clock is wrong. Messages are released by it. */
    long lowerMillis();

    /** Returns a time that is not in the past even if one clock is wrong. Delays start at it. */
    long upperMillis();
}
