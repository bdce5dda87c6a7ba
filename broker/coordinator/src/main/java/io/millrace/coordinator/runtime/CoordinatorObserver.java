package io.millrace.coordinator.runtime;

import java.util.List;

/** The receiver of the problems of a broker's coordinators. Called from any thread. */
public interface CoordinatorObserver {
    /** Reports a record of an internal topic that cannot be used. */
    void onUnreadable(String topic, int partition, long offset, CoordinatorSettings.Unreadable reason);

    /** Replaces the stalled writes of a coordinator, which is identified by any value. Each is one of its records. */
    default void onStalled(Object coordinator, List<StalledRecord> writes) {}

    /** Returns the text of an effect's failure for operators. */
    default String describe(Throwable cause) {
        return cause.toString();
    }
}
