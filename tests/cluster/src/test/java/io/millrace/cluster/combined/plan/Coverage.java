package io.millrace.cluster.combined.plan;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** The pairs of features that have both taken effect in one run. Selecting a feature is not enough. */
public final class Coverage {
    /** One topic cannot have both. */
    private static final Set<Set<Feature>> FORBIDDEN =
            Set.of(Set.of(Feature.COMPACTION, Feature.TIERING), Set.of(Feature.COMPACTION, Feature.DEDUPLICATION));

    private Coverage() {}

    /** Returns the allowed pairs that none of the runs has. A run is the set of the names that it has exercised. */
    public static List<Set<Feature>> missingPairs(List<Set<String>> runs) {
        List<Set<Feature>> missing = new ArrayList<>();
        for (Feature first : Feature.values()) {
            for (Feature second : Feature.values()) {
                Set<Feature> pair = EnumSet.of(first, second);
                if (first.compareTo(second) < 0
                        && !FORBIDDEN.contains(pair)
                        && runs.stream().noneMatch(run -> run.contains(first.name()) && run.contains(second.name()))) {
                    missing.add(pair);
                }
            }
        }
        return missing;
    }

    public static String describe(List<Set<String>> runs) {
        int allowed = missingPairs(List.of()).size();
        int covered = allowed - missingPairs(runs).size();
        return "%d of %d pairs of features (%.1f %%)".formatted(covered, allowed, 100.0 * covered / allowed);
    }
}
