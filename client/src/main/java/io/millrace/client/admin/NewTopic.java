package io.millrace.client.admin;

import io.millrace.protocol.security.Principal;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A topic to be created with {@link Admin#createTopic(NewTopic)}. Immutable.
 *
 * @param name the name of the topic
 * @param partitions the number of partitions; 0 takes it from the assignment, and -1 selects the cluster's default
 * @param replicationFactor the number of replicas per partition; {@link Admin#REPLICATION_FACTOR_DEFAULT} (0) takes it
 *     from the assignment or uses the cluster's default
 * @param assignment the broker ids for each partition, with the preferred leader first; if empty, the cluster chooses
 * @param configs the topic configuration by name, such as {@code flush.policy}; {@code
 *     docs/reference/topic-settings.md} lists the names
 * @param owner the principal whose storage quota and fair shares the topic counts towards; if empty, it is the caller,
 *     unless that is a super user
 */
public record NewTopic(
        String name,
        int partitions,
        int replicationFactor,
        List<List<Integer>> assignment,
        Map<String, String> configs,
        Optional<Principal> owner) {
    /**
     * Creates a topic specification from copies of the given collections.
     *
     * @param name the name of the topic
     * @param partitions the number of partitions
     * @param replicationFactor the number of replicas per partition
     * @param assignment the broker ids for each partition, with the preferred leader first
     * @param configs the topic configuration by name, such as {@code flush.policy}
     * @param owner the owner, or empty for the caller
     */
    public NewTopic {
        assignment = assignment.stream().map(List::copyOf).toList();
        configs = Map.copyOf(configs);
    }

    /**
     * Creates a specification that names no owner.
     *
     * @param name the name of the topic
     * @param partitions the number of partitions
     * @param replicationFactor the number of replicas per partition
     * @param assignment the broker ids for each partition, with the preferred leader first
     * @param configs the topic configuration by name, such as {@code flush.policy}
     */
    public NewTopic(
            String name,
            int partitions,
            int replicationFactor,
            List<List<Integer>> assignment,
            Map<String, String> configs) {
        this(name, partitions, replicationFactor, assignment, configs, Optional.empty());
    }

    /**
     * Creates a specification with automatic replica placement and the default configuration.
     *
     * @param name the name of the topic
     * @param partitions the number of partitions
     * @param replicationFactor the number of replicas per partition, or {@link Admin#REPLICATION_FACTOR_DEFAULT}
     */
    public NewTopic(String name, int partitions, int replicationFactor) {
        this(name, partitions, replicationFactor, List.of(), Map.of());
    }

    /**
     * Creates a specification with a manual replica assignment and the default configuration.
     *
     * @param name the name of the topic
     * @param assignment the broker ids for each partition, with the preferred leader first
     */
    public NewTopic(String name, List<List<Integer>> assignment) {
        this(name, 0, 0, assignment, Map.of());
    }

    /**
     * Returns a copy with a different value of {@link #configs}.
     *
     * @param newConfigs the topic configuration by name, which replaces the current one
     * @return the modified copy
     */
    public NewTopic withConfigs(Map<String, String> newConfigs) {
        return new NewTopic(name, partitions, replicationFactor, assignment, newConfigs, owner);
    }

    /**
     * Returns a copy that names an owner. Creating it requires ALTER on the cluster.
     *
     * @param newOwner the user whose storage quota and fair shares the topic counts towards
     * @return the modified copy
     */
    public NewTopic withOwner(Principal newOwner) {
        return new NewTopic(name, partitions, replicationFactor, assignment, configs, Optional.of(newOwner));
    }
}
