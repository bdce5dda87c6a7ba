package io.millrace.coordinator.runtime;

import io.millrace.protocol.TopicName;

/** The coordinators of a broker. A new one does not compile until {@code StateCopyApi} says how it is copied. */
public enum CoordinatorKind {
    GROUPS(TopicName.GROUPS),
    SHARES(TopicName.SHARES),
    ROUTES(TopicName.ROUTES),
    SCHEDULER(TopicName.SCHEDULER),
    SCHEMAS(TopicName.SCHEMAS),
    TRANSACTIONS(TopicName.TRANSACTIONS);

    private final String topic;

    CoordinatorKind(String topic) {
        this.topic = topic;
    }

    /** Returns the internal topic with the coordinator's state. */
    public String topic() {
        return topic;
    }
}
