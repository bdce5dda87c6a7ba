package io.millrace.raft.sim.model;

/** Thrown when a property is violated. */
public final class SimulationFailure extends AssertionError {
    private static final long serialVersionUID = 1L;

    private final Property property;

    public SimulationFailure(Property property, String message) {
        super(property + ": " + message);
        this.property = property;
    }

    /** Wraps a failure and adds a description of the scenario and the latest events. */
    public SimulationFailure(SimulationFailure cause, String report) {
        super(cause.getMessage() + "\n" + report, cause);
        this.property = cause.property;
    }

    public Property property() {
        return property;
    }
}
