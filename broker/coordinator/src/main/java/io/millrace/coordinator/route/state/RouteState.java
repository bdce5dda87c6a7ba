package io.millrace.coordinator.route.state;

import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.StoredRouteRecord.Definition;
import io.millrace.coordinator.format.StoredRouteRecord.Progress;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.v1.Route;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The mutable state of one route. */
final class RouteState {
    /** The state of one source partition. Only its progress is stored. */
    static final class Task {
        /** Invariant: a new write starts only when none is pending, and has only offsets that no scan has passed. */
        Progress progress = Progress.getDefaultInstance();

        /** Invariant: true from the request of a step until its result. A second step could reorder the writes. */
        boolean stepInFlight;

        /** The last stable offset that a step has seen. It is 0 after a load, and so may be below the position. */
        long endOffset;

        OffsetGaps gaps = OffsetGaps.NONE;

        /** Why the latest step has failed, or empty. */
        String problem = "";

        boolean hasPendingWrite() {
            return progress.getPendingDeltasCount() > 0;
        }

        /** Returns the first offset that is not fully processed. */
        long position() {
            return hasPendingWrite() ? progress.getPendingDeltas(0) : progress.getNextOffset();
        }

        long lag() {
            return gaps.countOffsets(position(), endOffset);
        }
    }

    final String name;

    /** By source partition. Unless the route is damaged, the keys start at 0 and have no gaps. */
    final SortedMap<Integer, Task> tasks = new TreeMap<>();

    /** Empty if the route's definition is damaged. Only the owner and {@code paused} ever change. */
    Definition definition = RouteRecords.withRunAs(Definition.newBuilder(), RunAs.NONE);

    /** Whether a record was unreadable. Invariant: a damaged route has a {@link #failure}, so it starts no steps. */
    boolean damaged;

    /** Which right the owner lacked at the latest step, or empty. */
    String denial = "";

    /** Why the route does not read the source's new partitions, or empty. */
    String overflow = "";

    /** Why the route has stopped permanently, or empty. It is derived again after each load. */
    String failure = "";

    /** The heap of the pending writes of all tasks. */
    long writeBytes;

    RouteState(String name) {
        this.name = name;
    }

    Owner owner() {
        return RouteRecords.runAs(definition).owner();
    }

    /** Returns whether only its owner's rights keep the route from running. */
    boolean isDenied() {
        return !denial.isEmpty() && !definition.getPaused() && !hasFailed();
    }

    boolean hasFailed() {
        return !failure.isEmpty();
    }

    long lag() {
        return tasks.values().stream().mapToLong(Task::lag).sum();
    }

    /** Returns why the route has failed or is retrying, or an empty string. */
    String problem() {
        return Stream.concat(
                        Stream.of(failure, overflow), tasks.values().stream().map(task -> task.problem))
                .filter(problem -> !problem.isEmpty())
                .findFirst()
                .orElse("");
    }

    RouteReply.Summary summary() {
        RouteCounts counts = tasks.values().stream()
                .map(task -> RouteCounts.of(task.progress))
                .reduce(RouteCounts.NONE, RouteCounts::plus);
        Route.State unlessFailed = definition.getPaused() || isDenied() ? Route.State.PAUSED : Route.State.RUNNING;
        String error = problem().isEmpty() ? counts.lastRejection() : problem();
        var summary = RouteReply.Summary.newBuilder().setDefinition(definition);
        summary.getStatusBuilder()
                .setName(name)
                .setState(hasFailed() ? Route.State.FAILED : unlessFailed)
                .setAccessDenied(isDenied())
                .setLag(lag())
                .setRoutedRecords(counts.routed())
                .setFilterFailures(counts.filterFailures())
                .setRejectedRecords(counts.rejected())
                .setExpiredRecords(counts.expired())
                .setError(isDenied() ? denial : error);
        return summary.build();
    }

    RouteReply.Summary summaryWithPartitions() {
        RouteReply.Summary.Builder summary = summary().toBuilder();
        tasks.forEach((partition, task) -> summary.getStatusBuilder()
                .addPartitionsBuilder()
                .setPartition(partition)
                .setOffset(task.position())
                .setLag(task.lag()));
        return summary.build();
    }
}
