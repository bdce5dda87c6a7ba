package io.millrace.raft.sim;

import io.millrace.raft.sim.environment.FaultCounts;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.environment.SimulatedNetwork;
import io.millrace.raft.sim.environment.Timeline;
import io.millrace.raft.sim.environment.Trace;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.sim.model.SimulationFailure;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** The state shared by all groups of a simulation: the timeline, the network and the trace. */
final class Environment {
    private static final int NOTES_MAX = 60;

    final Timeline timeline = new Timeline();
    final Trace trace = new Trace(timeline);
    final FaultCounts counts = new FaultCounts();
    final SimulatedNetwork network;
    /** All groups, including those that have ended. */
    final List<World> groups = new ArrayList<>();

    /** Timestamped notes about important events, which are retained longer than the trace. */
    private final ArrayDeque<String> notes = new ArrayDeque<>();

    Environment(SplittableRandom random, FaultProfile.Network faults) {
        this.network = new SimulatedNetwork(timeline, trace, counts, random, faults);
    }

    /** Records an event that is not specific to one group. */
    void note(String what) {
        trace.global(what);
        notes.add(String.format(Locale.ROOT, "%13.3f  %s%n", timeline.nowMicros() / 1_000.0, what));
        if (notes.size() > NOTES_MAX) {
            notes.remove();
        }
    }

    void next() {
        timeline.next();
        for (World group : groups) {
            group.checks.checkBounded();
        }
    }

    /**
     * Runs until the condition holds, and otherwise fails with a liveness violation.
     *
     * @param eventsMax the event limit, which is exceeded only if members are in a busy loop
     */
    void runUntil(Supplier<String> what, long deadlineMillis, long eventsMax, BooleanSupplier condition) {
        long eventLimit = timeline.eventCount() + eventsMax;
        while (!condition.getAsBoolean()) {
            if (timeline.nowMillis() > deadlineMillis || timeline.eventCount() > eventLimit) {
                throw new SimulationFailure(Property.LIVENESS, "timed out waiting for " + what.get());
            }
            next();
        }
    }

    /**
     * Runs the action and adds a report with the latest events to any failure.
     *
     * @param scenario included in the report
     */
    void withFailureReport(Object scenario, Runnable action) {
        try {
            action.run();
        } catch (SimulationFailure e) {
            throw new SimulationFailure(e, report(scenario));
        } catch (RuntimeException e) {
            SimulationFailure failure =
                    new SimulationFailure(Property.INTERNAL_INVARIANTS, String.valueOf(e.getMessage()));
            failure.initCause(e);
            throw new SimulationFailure(failure, report(scenario));
        }
    }

    private String report(Object scenario) {
        return scenario + "\n" + String.join("", notes) + "the last of " + trace.count() + " events:\n\n" + trace;
    }
}
