package io.millrace.client.admin;

import io.millrace.protocol.security.Principal;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A change to an existing topic, for {@link Admin#alterTopic(TopicChange, java.time.Duration)}. Anything that it does
 * not mention stays unchanged. Immutable.
 *
 * @param name the name of the topic
 * @param configs the configuration entries to set, by name; {@code docs/reference/topic-settings.md} lists the names
 * @param resetConfigs the names of the configuration entries to reset to their defaults
 * @param partitions the new total number of partitions; 0 keeps the current number
 * @param assignment the broker ids for each added partition, with the preferred leader first; if empty, the cluster
 *     chooses
 * @param owner the new owner; empty keeps the current one
 */
public record TopicChange(
        String name,
        Map<String, String> configs,
        List<String> resetConfigs,
        int partitions,
        List<List<Integer>> assignment,
        Optional<Principal> owner) {
    /**
     * Creates a change from copies of the given collections.
     *
     * @param name the name of the topic
     * @param configs the configuration entries to set, by name
     * @param resetConfigs the names of the configuration entries to reset to their defaults
     * @param partitions the new total number of partitions
     * @param assignment the broker ids for each added partition, with the preferred leader first
     * @param owner the new owner; empty keeps the current one
     */
    public TopicChange {
        configs = Map.copyOf(configs);
        resetConfigs = List.copyOf(resetConfigs);
        assignment = assignment.stream().map(List::copyOf).toList();
    }

    /**
     * Creates a change with automatic replica placement for any added partitions.
     *
     * @param name the name of the topic
     * @param configs the configuration entries to set, by name
     * @param resetConfigs the names of the configuration entries to reset to their defaults
     * @param partitions the new total number of partitions; 0 keeps the current number
     */
    public TopicChange(String name, Map<String, String> configs, List<String> resetConfigs, int partitions) {
        this(name, configs, resetConfigs, partitions, List.of());
    }

    /**
     * Creates a change that keeps the owner.
     *
     * @param name the name of the topic
     * @param configs the configuration entries to set, by name
     * @param resetConfigs the names of the configuration entries to reset to their defaults
     * @param partitions the new total number of partitions; 0 keeps the current number
     * @param assignment the broker ids for each added partition, with the preferred leader first
     */
    public TopicChange(
            String name,
            Map<String, String> configs,
            List<String> resetConfigs,
            int partitions,
            List<List<Integer>> assignment) {
        this(name, configs, resetConfigs, partitions, assignment, Optional.empty());
    }

    /**
     * Returns a change that only assigns an owner. It requires ALTER on the topic and on the cluster.
     *
     * @param name the name of the topic
     * @param owner the user whose storage quota and fair shares the topic will count towards
     * @return the change
     */
    public static TopicChange ofOwner(String name, Principal owner) {
        return new TopicChange(name, Map.of(), List.of(), 0, List.of(), Optional.of(owner));
    }
}
