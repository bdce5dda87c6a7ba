package io.millrace.raft.sim;

/** Thrown when a property is violated. */
public final class SimulationFailure extends AssertionError {
    private static final long serialVersionUID = 1L;

    private final Property property;

    SimulationFailure(Property property, String message) {
        super(property + ": " + message);
        this.property = property;
    }

    /** Wraps a failure and adds a description of the scenario and the latest events. */
    SimulationFailure(SimulationFailure cause, String report) {
        super(cause.getMessage() + "\n" + report, cause);
        this.property = cause.property;
    }

    public Property property() {
        return property;
    }
}
