package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.share.state.DeliveryQueue;
import io.millrace.coordinator.share.state.FlowIndex;
import io.millrace.coordinator.share.state.FlowIndex.Flow;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The circuit breaker of a group. It pauses the group when too many of the latest deliveries have failed, and too many
 * of the active fairness keys are failing. The second condition is needed because messages are delivered in runs of
 * one key, so a single failing tenant can fill the window of deliveries. A group without fairness keys has one key.
 *
 * <p>A paused group delivers one message per pause as a probe, and resumes at the next acknowledgement. Only the fact
 * that it is paused is stored.
 */
public final class CircuitBreaker {
    /** The number of deliveries, and the number of keys, that the breaker looks at. */
    public static final int WINDOW = 20;

    /**
     * A key without leases stops being active when its latest outcome is this old, and is no longer among the latest
     * {@link #WINDOW} outcomes. Time alone is not enough: if each job fails only after a timeout, the breaker would
     * forget the failing keys before it has seen enough of them.
     */
    private static final long ACTIVE_MILLIS = 10_000;

    /** An entry of {@link #latestByKey}, with the longest key. */
    private static final int KEY_BYTES = 250;

    /** @param number the value of {@link #outcomeCount} after the outcome */
    private record Outcome(boolean failed, long atMillis, long number) {}

    private final ShareGroupState state;
    private final ShareContext context;

    /** One bit for each of the latest outcomes, set for a failure. */
    private int failureBits;

    private long outcomeCount;

    /** The latest outcome of at most {@link #WINDOW} keys, oldest first. */
    private final Map<String, Outcome> latestByKey = new LinkedHashMap<>();

    /** Not stored, so a new coordinator of a paused group probes at once. */
    private long probeAtMillis;

    /** The key of the latest probe. Before the first probe, it is the key whose failure has paused the group. */
    private String probedKey = "";

    public CircuitBreaker(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    public boolean isOpen() {
        return state.header().getPaused();
    }

    /** Returns how many messages may be delivered now. */
    int allowance() {
        return !isOpen() ? Integer.MAX_VALUE : context.nowMillis() >= probeAtMillis ? 1 : 0;
    }

    void startPause() {
        probeAtMillis = context.nowMillis() + state.settings().breakerPauseMillis();
    }

    /**
     * Adds a probe from the next key in alphabetical order, or nothing if no other key has a deliverable message. The
     * scheduler could choose a failing tenant for every probe, because of its priority or because it has been served
     * least, and the group would never resume.
     */
    void addProbe(LeaseBatch batch, Predicate<MessageRange> reachable) {
        FlowIndex flows = state.index().flows;
        Comparator<Flow> inTurn = Comparator.<Flow, Boolean>comparing(flow -> flow.key.name.compareTo(probedKey) < 0)
                .thenComparing(flow -> flow.key.name)
                .thenComparingInt(flow -> -flow.level);
        Optional<DeliveryQueue> next = flows.levels.stream()
                .flatMap(level -> level.ready.stream())
                .filter(flow -> !flow.key.name.equals(probedKey))
                .flatMap(flow -> Stream.concat(flow.oldestFirst.values().stream(), flow.retries.values().stream()))
                .filter(queue -> reachable.test(queue.last()))
                .min(Comparator.comparing(queue -> queue.source.flow, inTurn));
        if (next.isPresent() && batch.add(next.get().last(), 1) != null) {
            probedKey = next.get().source.flow.key.name;
            flows.setHasJustIsolated(false);
        }
    }

    /** Counts the outcome of some deliveries, which may pause or resume the group. */
    void record(boolean failed, Collection<MessageRange> deliveries) {
        int percent = state.settings().breakerPercent();
        String key = "";
        for (MessageRange range : deliveries) {
            for (int i = 0; i < Math.min(range.size(), WINDOW); i++) {
                failureBits = ((failureBits << 1) | (failed ? 1 : 0)) & ((1 << WINDOW) - 1);
            }
            outcomeCount += range.size();
            if (percent > 0) {
                key = keyOf(range);
                remember(key, failed);
            }
        }
        if (!failed && !deliveries.isEmpty()) {
            close();
        } else if (!isOpen()
                && percent > 0
                && Integer.bitCount(failureBits) * 100 >= percent * WINDOW
                && areKeysFailing(percent)) {
            state.write(state.header().toBuilder().setPaused(true));
            probedKey = key;
            startPause();
        }
    }

    private static String keyOf(MessageRange range) {
        return FlowIndex.readAheadOf(range).flow.key.name;
    }

    private void remember(String key, boolean failed) {
        latestByKey.remove(key);
        latestByKey.put(key, new Outcome(failed, context.nowMillis(), outcomeCount));
        if (latestByKey.size() > WINDOW) {
            latestByKey.remove(latestByKey.keySet().iterator().next());
        }
        charge();
    }

    /** A key is failing if its latest outcome is a failure. A key that has only leases so far is not failing. */
    private boolean areKeysFailing(int percent) {
        latestByKey
                .values()
                .removeIf(outcome -> outcome.atMillis() <= context.nowMillis() - ACTIVE_MILLIS
                        && outcome.number() <= outcomeCount - WINDOW);
        charge();
        long failing = latestByKey.values().stream().filter(Outcome::failed).count();
        // Keys with leases can only lower the share, so the walk over the leases is usually not needed.
        if (!isOutage(failing, latestByKey.size(), percent)) {
            return false;
        }
        long keysWithoutOutcome = state.index()
                .leased()
                .map(CircuitBreaker::keyOf)
                .filter(key -> !latestByKey.containsKey(key))
                .distinct()
                .count();
        return isOutage(failing, Math.min(WINDOW, latestByKey.size() + keysWithoutOutcome), percent);
    }

    /**
     * Returns whether enough of the active keys are failing. If several keys are active, at least two must fail, so
     * that a single tenant cannot pause the others even if the percentage is low.
     */
    private static boolean isOutage(long failingKeys, long activeKeys, int percent) {
        return failingKeys * 100 >= percent * activeKeys && failingKeys >= Math.min(2, activeKeys);
    }

    private void charge() {
        state.memory.set(GroupMemory.Part.BREAKER, (long) KEY_BYTES * latestByKey.size());
    }

    public void close() {
        if (isOpen()) {
            failureBits = 0;
            // The key of the successful probe stays active. Otherwise, a failing tenant with a higher priority would
            // look like the only one, and pause the group again at once.
            latestByKey.values().removeIf(Outcome::failed);
            charge();
            state.write(state.header().toBuilder().setPaused(false));
        }
    }
}
