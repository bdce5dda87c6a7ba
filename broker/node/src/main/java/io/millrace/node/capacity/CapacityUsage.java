package io.millrace.node.capacity;

import io.millrace.common.net.ClientText;

/**
 * A snapshot of a {@link Capacity}.
 *
 * @param largestOwner the principal that holds the most among those that have a fair share; empty if there is none
 */
public record CapacityUsage(String name, long used, long limit, String largestOwner, long largestHeld) {
    private static final double WARNING_FRACTION = 0.8;

    /** Returns the used fraction of the total or of the largest owner's fair share, whichever is higher. */
    public double fraction() {
        return Math.max((double) used / Math.max(1, limit), (double) largestHeld / Math.max(1, largestShare()));
    }

    public boolean isLow() {
        return fraction() >= WARNING_FRACTION;
    }

    public String describe() {
        String total = used + " of " + limit + " are in use";
        return largestOwner.isEmpty()
                ? total
                : total + "; " + ClientText.escape(largestOwner) + " holds " + largestHeld + " of its fair share of "
                        + largestShare();
    }

    private long largestShare() {
        return Capacity.fairShare(limit, used - largestHeld);
    }
}
