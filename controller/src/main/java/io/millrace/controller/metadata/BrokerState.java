package io.millrace.controller.metadata;

/** A broker's administrative state, set by the operator. It is independent of whether the broker is running. */
public enum BrokerState {
    ACTIVE,
    /** The broker's replicas are being reassigned to other brokers, and it gets no new ones. */
    DRAINING
}
