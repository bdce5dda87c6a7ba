package io.millrace.coordinator.route.state;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The mutable state of one route. */
final class RouteState {
    /** The state of one source partition. Only its progress is stored. */
    static final class Task {
        RouteRecord.Progress progress;
        boolean stepInFlight;
        long endOffset;
        String problem = "";

        Task(RouteRecord.Progress progress) {
            this.progress = progress;
        }

        long lag() {
            return Math.max(0, endOffset - progress.position());
        }
    }

    final SortedMap<Integer, Task> tasks = new TreeMap<>();
    RouteDefinition definition;
    boolean paused;
    boolean damaged;

    /** Which right the owner lacked at the latest step, or empty. */
    String denial = "";

    /** Why the route does not read the source's new partitions, or empty. */
    String overflow = "";

    /** Why the route has stopped permanently, or empty. It is derived again after each load. */
    String failure = "";

    RouteState(RouteDefinition definition) {
        this.definition = definition;
    }

    /** Returns whether only its owner's rights keep the route from running. */
    boolean isDenied() {
        return !denial.isEmpty() && !paused && !hasFailed();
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

    RouteReply.Summary summary(boolean withPartitions) {
        RouteCounts counts =
                tasks.values().stream().map(task -> task.progress.counts()).reduce(RouteCounts.NONE, RouteCounts::plus);
        List<RouteReply.PartitionLag> partitions = new ArrayList<>();
        if (withPartitions) {
            tasks.forEach((partition, task) ->
                    partitions.add(new RouteReply.PartitionLag(partition, task.progress.position(), task.lag())));
        }
        String error = problem().isEmpty() ? counts.lastRejection() : problem();
        return new RouteReply.Summary(
                definition, paused, isDenied(), hasFailed(), isDenied() ? denial : error, lag(), counts, partitions);
    }
}
