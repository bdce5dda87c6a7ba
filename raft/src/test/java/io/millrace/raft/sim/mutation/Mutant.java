package io.millrace.raft.sim.mutation;

import io.millrace.raft.sim.ViolationSearch;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
import java.util.ArrayList;
import java.util.List;

/**
 * A named set of source patches.
 *
 * @param likelySeed see {@link ViolationSearch#seeds}
 */
public record Mutant(String name, List<Patch> patches, long likelySeed) {
    public Mutant(String name, List<Patch> patches) {
        this(name, patches, 1);
    }

    public Mutant lastFoundIn(long seed) {
        return new Mutant(name, patches, seed);
    }

    /** Creates a mutant of one class from alternating original and replacement texts. */
    public static Mutant of(String name, String className, String... originalsAndReplacements) {
        List<Patch> patches = new ArrayList<>();
        for (int i = 0; i < originalsAndReplacements.length; i += 2) {
            patches.add(new Patch(className, originalsAndReplacements[i], originalsAndReplacements[i + 1]));
        }
        return new Mutant(name, patches);
    }

    @Override
    public String toString() {
        return name;
    }
}
