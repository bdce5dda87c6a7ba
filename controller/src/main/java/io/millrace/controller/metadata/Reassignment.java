package io.millrace.controller.metadata;

import java.util.List;
import java.util.Optional;

/**
 * The latest reassignment of a partition (docs/dev/controller.md#replica-reassignment).
 *
 * @param bootstrapReplicas the brokers that the partition's group was bootstrapped on, which a member that starts
 *     empty needs to know
 * @param target the brokers that should host the partition, the preferred leader first; empty once the reassignment is
 *     complete
 * @param cause why it was started
 * @param index the index of the metadata entry that started it, which identifies it in completion reports
 * @param supersededTargets the targets of earlier reassignments that were superseded before completing. The group may
 *     already have moved to them, so they keep their replicas until this reassignment completes.
 */
public record Reassignment(
        List<Integer> bootstrapReplicas,
        Optional<List<Integer>> target,
        ReassignmentCause cause,
        long index,
        List<Integer> supersededTargets) {
    public Reassignment {
        bootstrapReplicas = List.copyOf(bootstrapReplicas);
        target = target.map(List::copyOf);
        supersededTargets = List.copyOf(supersededTargets);
    }

    /** Creates a reassignment that supersedes no unfinished one. */
    public Reassignment(
            List<Integer> bootstrapReplicas, Optional<List<Integer>> target, ReassignmentCause cause, long index) {
        this(bootstrapReplicas, target, cause, index, List.of());
    }
}
