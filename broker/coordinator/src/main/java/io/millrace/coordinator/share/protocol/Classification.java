package io.millrace.coordinator.share.protocol;

/** The CEL expressions that give a message its level and its fairness key. An empty one gives the default. */
public record Classification(String priority, String fairnessKey) {
    public static final Classification NONE = new Classification("", "");

    /** The number of priority levels. Level 0 is the lowest, and the default. */
    public static final int LEVELS = 10;

    public boolean isEmpty() {
        return priority.isEmpty() && fairnessKey.isEmpty();
    }
}
