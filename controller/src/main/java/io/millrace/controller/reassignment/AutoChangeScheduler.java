package io.millrace.controller.reassignment;

import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.BrokerDowntimeTracker;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import java.time.Duration;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/**
 * The scheduler of the metadata changes that the controller makes without a request: voter changes and reassignments
 * for drained brokers, lost brokers and balance. It tracks how long brokers have been down, whether a check is due, and
 * the one proposal that may be in flight. {@link AutoReassignments} chooses the change.
 *
 * <p>Not thread-safe.
 */
public final class AutoChangeScheduler {
    private static final long NO_PROPOSAL = 0;

    private final Supplier<ControllerSettings.ReassignmentSettings> settings;
    private final AutoReassignments reassignments;
    private final ToLongFunction<MetadataCommand> proposer;
    private final LongSupplier monotonicMillis;
    private final BrokerDowntimeTracker downBrokers = new BrokerDowntimeTracker();

    private boolean checkDue;
    private long inFlightId = NO_PROPOSAL;
    private long proposedAtMillis;
    private String description = "";

    /**
     * @param settings read on every check, because they can change at run time
     * @param proposer proposes a command and returns the id of the proposal, which is never 0
     */
    public AutoChangeScheduler(
            Supplier<ControllerSettings.ReassignmentSettings> settings,
            ReplicaBalanceManager replicaBalance,
            ClusterLoad load,
            ToLongFunction<MetadataCommand> proposer,
            LongSupplier monotonicMillis) {
        this.settings = settings;
        this.reassignments = new AutoReassignments(replicaBalance, load);
        this.proposer = proposer;
        this.monotonicMillis = monotonicMillis;
    }

    /** Updates the downtime of each registered broker. Must be called periodically. */
    public void observeBrokers(Set<Integer> registered, Set<Integer> alive, long nowMillis) {
        downBrokers.update(registered, alive, nowMillis);
    }

    public void resetDowntimes() {
        downBrokers.reset();
    }

    /** Notes that a change may have become necessary since the last check. */
    public void requestCheck() {
        checkDue = true;
    }

    /** If a check was requested, proposes the next necessary change, if any. No proposal may be in flight. */
    public void checkIfDue(ClusterMetadata metadata, Supplier<LiveBrokers> liveBrokers) {
        if (!checkDue) {
            return;
        }
        checkDue = false;
        ControllerSettings.ReassignmentSettings limits = settings.get();
        Set<Integer> lost = downBrokers.downForAtLeast(limits.replacementDelay().toMillis());
        reassignments.next(metadata, liveBrokers.get(), lost, limits).ifPresent(step -> {
            description = step.description();
            proposedAtMillis = monotonicMillis.getAsLong();
            inFlightId = proposer.applyAsLong(step.command());
        });
    }

    public boolean hasInFlight() {
        return inFlightId != NO_PROPOSAL;
    }

    public boolean isInFlight(long proposalId) {
        return hasInFlight() && proposalId == inFlightId;
    }

    public boolean hasTimedOut(Duration timeout) {
        return hasInFlight() && monotonicMillis.getAsLong() - proposedAtMillis >= timeout.toMillis();
    }

    /** Stops waiting for the outcome of the proposal in flight. */
    public void clearInFlight() {
        inFlightId = NO_PROPOSAL;
    }

    /** Returns a description of the latest proposed change, for the decision log. */
    public String description() {
        return description;
    }
}
