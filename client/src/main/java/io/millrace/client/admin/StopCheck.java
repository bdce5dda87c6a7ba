package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;

/**
 * Whether a broker may stop now, as seen by the responding broker. Each list has at most 1,000 elements, and omits the
 * topics that the caller may not describe. Immutable.
 *
 * @param canStop true if no partition blocks the stop
 * @param blockerCount the number of partitions that block the stop, including those that are not listed
 * @param blockers the partitions that would lose their majority or their {@code min.insync.replicas}, because other
 *     replicas are down or not in sync
 * @param warningCount the number of partitions with a warning, including those that are not listed
 * @param warnings the partitions for which waiting does not help, such as those with one or two replicas
 */
public record StopCheck(
        boolean canStop,
        int blockerCount,
        List<AffectedPartition> blockers,
        int warningCount,
        List<AffectedPartition> warnings) {
    /**
     * Copies the lists.
     *
     * @param canStop true if no partition blocks the stop
     * @param blockerCount the number of partitions that block the stop
     * @param blockers the listed ones of these partitions
     * @param warningCount the number of partitions with a warning
     * @param warnings the listed ones of these partitions
     */
    public StopCheck {
        blockers = List.copyOf(blockers);
        warnings = List.copyOf(warnings);
    }

    /**
     * A partition that the stop would affect.
     *
     * @param partition the partition; the topic {@code __metadata} stands for the metadata quorum
     * @param reason a human-readable description of the effect
     */
    public record AffectedPartition(TopicPartition partition, String reason) {}
}
