package io.millrace.testing;

import java.util.List;
import java.util.OptionalInt;
import java.util.stream.IntStream;

/**
 * The size of a test run, which selects the seeds and the mutants of all simulations (docs/dev/simulation.md).
 *
 * @param percent the share of the full run, from {@code -Dsim.scale}: 1 in the fast tier, and 10 in CI's gate
 * @param firstSeed where the consecutive seeds start, from {@code -Dsim.from}
 * @param replayedSeed the only seed to run, from {@code -Dsim.seed}
 */
public record Scale(int percent, int firstSeed, OptionalInt replayedSeed) {
    public static final Scale CURRENT =
            new Scale(property("sim.scale").orElse(1), property("sim.from").orElse(1), property("sim.seed"));

    private static final int GATE_PERCENT = 10;
    private static final int SEEDS_MIN = 2;

    public Scale {
        if (percent < 1) {
            throw new IllegalArgumentException("sim.scale is " + percent + ", but must be at least 1 (percent)");
        }
    }

    /** Unlike {@link Integer#getInteger}, this rejects a malformed value instead of silently using the default. */
    private static OptionalInt property(String name) {
        String value = System.getProperty(name);
        return value == null ? OptionalInt.empty() : OptionalInt.of(Integer.parseInt(value));
    }

    /**
     * Returns the seeds that a simulation runs. The list is never empty. At the scale 1, it has two seeds.
     *
     * @param countInFullRun the number of consecutive seeds at 100 percent
     * @param failedOnce seeds that have found a bug. They are added if {@link #hasManySeeds}.
     */
    public List<Integer> seeds(int countInFullRun, int... failedOnce) {
        if (replayedSeed.isPresent()) {
            return List.of(replayedSeed.getAsInt());
        }
        int count = percent == 1 ? SEEDS_MIN : Math.max(SEEDS_MIN, shareOf(countInFullRun));
        int end = Math.addExact(firstSeed, count);
        IntStream regressions = hasManySeeds() ? IntStream.of(failedOnce) : IntStream.empty();
        return IntStream.concat(IntStream.range(firstSeed, end), regressions)
                .distinct()
                .boxed()
                .toList();
    }

    /** Returns this run's share of the cases, rounded up. They are evenly spaced, and the same in every run. */
    public <T> List<T> sample(List<T> cases) {
        int count = Math.min(cases.size(), shareOf(cases.size()));
        return IntStream.range(0, count)
                .mapToObj(i -> cases.get(i * cases.size() / count))
                .toList();
    }

    /** Returns how many of its declared tries a property test makes: a tenth in the fast tier, and otherwise all. */
    int tries(int declared) {
        return Math.min(declared, shareOf(declared * (100 / GATE_PERCENT)));
    }

    /** Returns whether the run has enough seeds for a test to demand that rare events have occurred. */
    public boolean hasManySeeds() {
        return percent >= GATE_PERCENT && replayedSeed.isEmpty();
    }

    /** Returns whether the tests of large clusters and logs use their published sizes. */
    public boolean isFull() {
        return percent >= 100;
    }

    private int shareOf(int total) {
        return Math.toIntExact(((long) total * percent + 99) / 100);
    }
}
