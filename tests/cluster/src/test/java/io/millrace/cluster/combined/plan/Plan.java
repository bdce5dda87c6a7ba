package io.millrace.cluster.combined.plan;

import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/** The features of one run, and the source of its other random choices. The timing of a run cannot be repeated. */
public record Plan(long seed, Set<Feature> features) {
    private static final int WITHOUT_FAULTS_PERCENT = 15;

    /** Selects the features of a seed, and then applies the user's additions and removals. */
    public static Plan of(long seed, Set<Feature> with, Set<Feature> without) {
        Plan choices = new Plan(seed, Set.of());
        boolean hasFaults = choices.random("faults").nextInt(100) >= WITHOUT_FAULTS_PERCENT;
        Set<Feature> features = EnumSet.noneOf(Feature.class);
        for (Feature feature : Feature.values()) {
            boolean isPossible =
                    feature.requirements.isEmpty() || !Collections.disjoint(features, feature.requirements);
            boolean isChosen = isPossible
                    && (hasFaults || !feature.isFault())
                    && choices.random(feature.name()).nextInt(100) < feature.percent;
            if (with.contains(feature) || (isChosen && !without.contains(feature))) {
                addWithRequirements(feature, features);
            }
        }
        without.stream().filter(features::contains).findAny().ifPresent(needed -> {
            throw new IllegalArgumentException("cannot remove " + needed + ", because --with needs it");
        });
        return new Plan(seed, features);
    }

    private static void addWithRequirements(Feature feature, Set<Feature> features) {
        features.add(feature);
        if (!feature.requirements.isEmpty() && Collections.disjoint(features, feature.requirements)) {
            addWithRequirements(feature.requirements.get(0), features);
        }
    }

    /** Returns whether any of the features is on. */
    public boolean has(Feature... any) {
        return Stream.of(any).anyMatch(features::contains);
    }

    /** Each purpose has its own sequence, so that a new feature does not change the other choices of a seed. */
    public Random random(String purpose) {
        return new Random(new SplittableRandom(seed * 0x1_0000_0001L + purpose.hashCode()).nextLong());
    }

    public static <T> T pick(Random random, List<T> options) {
        return options.get(random.nextInt(options.size()));
    }
}
