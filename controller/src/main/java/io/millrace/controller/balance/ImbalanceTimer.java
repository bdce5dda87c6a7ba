package io.millrace.controller.balance;

/**
 * The rule that keeps a brief imbalance from moving leaders. Plans are carried out only if every cycle has had one for
 * {@link BalancerSettings#imbalanceMillisMin}. The exception is an imbalance that is there after a broker has joined or
 * left, because that one does not pass by itself. Not thread-safe.
 */
public final class ImbalanceTimer {
    private static final long NEVER = Long.MIN_VALUE;

    private long balancedMillis = NEVER;
    private long unbalancedSinceMillis = NEVER;

    /** Takes the plan of a cycle, and returns whether its transfers must wait. */
    public boolean mustWait(LeaderBalancer.Plan plan, BalancerSettings settings, long nowMillis) {
        if (plan.blockedReason().isPresent()) {
            return false;
        } else if (plan.moves().isEmpty()) {
            balancedMillis = nowMillis;
            unbalancedSinceMillis = NEVER;
            return false;
        } else if (unbalancedSinceMillis == NEVER) {
            unbalancedSinceMillis = nowMillis;
        }
        return plan.history().brokersChangedMillis() < balancedMillis
                && nowMillis - unbalancedSinceMillis < settings.imbalanceMillisMin();
    }
}
