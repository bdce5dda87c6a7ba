package io.millrace.coordinator.simulation;

import java.util.function.Predicate;

/**
 * The bugs that are planted in a {@link SimulatedCoordinator}.
 *
 * @param omitsFromLog selects records that are applied, but never written
 */
public record RuntimeBug<R>(
        boolean respondsBeforeCommit,
        boolean startsEffectsBeforeCommit,
        boolean forgetsEffectsInFailover,
        boolean ignoresDeadlines,
        Predicate<R> omitsFromLog,
        Predicate<R> omitsFromCheckpoints) {}
