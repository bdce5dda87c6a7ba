package io.millrace.partition.sim;

import java.util.Set;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Looks for a seed that shows a bug. */
public final class BugHunt {
    private BugHunt() {}

    /**
     * What finds the bug that is in the classes that this one was loaded with, as {@code PROPERTY in seed N}; null if nothing does.
     *
     * @param likely see {@link #seeds}
     */
    public static @Nullable String hunt(long likely, long seeds, long steps) {
        for (long seed : seeds(likely, seeds)) {
            Property found = propertyBrokenBy(Conduct.CORRECT, Set.of(), seed, steps);
            if (found != null) {
                return found + " in seed " + seed;
            }
        }
        return null;
    }

    /**
     * From 1 to {@code count}, beginning with the one that showed a rare bug when it was hunted last. That only saves time: when the simulator
     * has changed and it shows nothing any more, all others are tried.
     */
    static long[] seeds(long likely, long count) {
        return LongStream.concat(LongStream.of(likely), LongStream.rangeClosed(1, count))
                .filter(seed -> seed <= count)
                .distinct()
                .toArray();
    }

    static @Nullable Property propertyBrokenBy(Conduct conduct, Set<Property> unchecked, long seed, long steps) {
        try {
            SimulatedCluster cluster =
                    new SimulatedCluster(Scenario.ofSeed(seed), conduct, unchecked, StateMachine::ofPartition);
            cluster.run(steps);
            cluster.heal();
            return null;
        } catch (SimulationFailure e) {
            return e.property();
        }
    }
}
