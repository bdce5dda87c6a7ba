package io.millrace.client.admin;

import java.util.List;

/**
 * The cluster's feature level, which selects its on-disk and inter-broker formats. Immutable.
 *
 * @param level the current level
 * @param brokers all registered brokers, running or not, sorted by id
 */
public record FeatureDescription(int level, List<SupportedLevels> brokers) {
    /**
     * Copies the list.
     *
     * @param level the current level
     * @param brokers all registered brokers
     */
    public FeatureDescription {
        brokers = List.copyOf(brokers);
    }

    /**
     * Returns the highest level that all brokers support.
     *
     * @return a level for {@link Admin#upgradeFeatures}
     */
    public int commonLevelMax() {
        return brokers.stream().mapToInt(SupportedLevels::max).min().orElse(level);
    }

    /**
     * The levels that a broker supported when it last started. Immutable.
     *
     * @param brokerId the broker's id
     * @param min the lowest level
     * @param max the highest level
     */
    public record SupportedLevels(int brokerId, int min, int max) {}
}
