package io.millrace.controller.metadata;

import java.util.List;
import java.util.Optional;

/**
 * The latest reassignment of a partition (decision 018).
 *
 * @param founders the brokers that the partition's group was bootstrapped on, which a member that starts empty needs to
 *     know
 * @param target the brokers that should host the partition, the preferred leader first; empty once the reassignment is
 *     complete
 * @param cause why it was started
 * @param index the index of the metadata entry that started it, which identifies it in completion reports
 * @param former the targets of earlier reassignments that were superseded before completing. The group may already have
 *     moved to them, so they keep their replicas until this reassignment completes.
 */
public record Reassignment(
        List<Integer> founders,
        Optional<List<Integer>> target,
        ReassignmentCause cause,
        long index,
        List<Integer> former) {
    public Reassignment {
        founders = List.copyOf(founders);
        target = target.map(List::copyOf);
        former = List.copyOf(former);
    }

    /** Creates a reassignment that supersedes no unfinished one. */
    public Reassignment(List<Integer> founders, Optional<List<Integer>> target, ReassignmentCause cause, long index) {
        this(founders, target, cause, index, List.of());
    }
}
