package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.Available;
import io.millrace.cluster.combined.model.Event.Received;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The checks that an available job is delivered while a worker asks. They count responses, so a slow machine does not
 * change the verdict. A job starves if the responses have only other jobs, and lacks capacity if they are empty.
 */
final class DeliveryChecks {
    /** An available job, and the number of deliveries that its group had made when it became available. */
    private record Wait(Available job, int deliveriesBefore) {}

    private static final class Group {
        /** The job that has waited longest comes first. */
        final LinkedHashMap<Position, Wait> waits = new LinkedHashMap<>();

        int deliveries;
        int emptyResponses;
    }

    private final View view;
    private final Map<String, Group> groups = new HashMap<>();

    DeliveryChecks(View view) {
        this.view = view;
    }

    void run() {
        for (Timed<Event> timed : view.current(Event.class)) {
            switch (timed.event()) {
                case Available job -> {
                    Group group = groups.computeIfAbsent(job.group(), _ -> new Group());
                    group.waits.putIfAbsent(job.job(), new Wait(job, group.deliveries));
                }
                case Received response -> check(response, groups.computeIfAbsent(response.group(), _ -> new Group()));
                default -> {}
            }
        }
    }

    private void check(Received response, Group group) {
        for (Position job : response.jobs()) {
            group.deliveries++;
            Wait wait = group.waits.remove(job);
            if (wait != null) {
                view.judged(
                        Rule.QUEUE_STARVATION, wait.job().isRetry() ? Available.RETRIES : Available.FIRST_DELIVERIES);
            }
        }
        group.emptyResponses = response.jobs().isEmpty() && !group.waits.isEmpty() ? group.emptyResponses + 1 : 0;
        if (group.waits.isEmpty()) {
            return;
        }
        Wait oldest = group.waits.firstEntry().getValue();
        if (group.deliveries - oldest.deliveriesBefore() > Received.OVERTAKES_MAX) {
            view.broken(
                    Rule.QUEUE_STARVATION,
                    "the %s of %s has waited for more than %d other deliveries"
                            .formatted(
                                    oldest.job().isRetry() ? "retry" : "first delivery",
                                    oldest.job().job(),
                                    Received.OVERTAKES_MAX));
        }
        if (group.emptyResponses > Received.EMPTY_MAX) {
            view.broken(
                    Rule.QUEUE_CAPACITY,
                    "%s has stopped after %d deliveries, although %d more jobs are available"
                            .formatted(response.group(), group.deliveries, group.waits.size()));
        }
    }
}
