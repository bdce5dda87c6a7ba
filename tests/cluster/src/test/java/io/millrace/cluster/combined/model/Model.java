package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.Failure;
import io.millrace.cluster.combined.model.Event.Finished;
import io.millrace.cluster.combined.model.Event.Lag;
import io.millrace.cluster.combined.model.Event.QueueCreated;
import io.millrace.cluster.combined.model.Event.Switched;
import io.millrace.cluster.combined.model.Event.Trimmed;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** The entry point of the model. */
public final class Model {
    /** A write can take this many offsets: for itself, for its copies and aborted copies, and for transaction markers. */
    private static final int OFFSETS_PER_WRITE_MAX = 10;

    private Model() {}

    /** Returns the violations of a whole history. Pending ones count only at the end of a finished run. */
    public static List<Violation> check(List<Timed<Event>> history) {
        Set<Violation> violations = new LinkedHashSet<>();
        for (int i = 1; i < history.size(); i++) {
            if (history.get(i).event() instanceof Switched) {
                checkLastEpoch(history.subList(0, i)).stream()
                        .filter(violation -> !violation.pending())
                        .forEach(violations::add);
            }
        }
        checkLastEpoch(history).stream()
                .filter(violation -> !violation.pending())
                .forEach(violations::add);
        History.select(history, Finished.class)
                .forEach(finished -> violations.addAll(
                        checkLastEpoch(history.subList(0, finished.event().events()))));
        return List.copyOf(violations);
    }

    public static List<Violation> checkLastEpoch(List<Timed<Event>> history) {
        View view = new View(history);
        view.current(Failure.class)
                .forEach(
                        timed -> view.broken(timed.event().rule(), timed.event().text()));
        ExpectedLog log = new ExpectedLog(view);
        log.settings.check();
        new WriteChecks(view, log).run();
        new ReaderChecks(view, log).run();
        Map<String, Long> allowedLags = new HashMap<>();
        for (Timed<QueueCreated> queue : view.all(QueueCreated.class)) {
            QueueChecks checks = new QueueChecks(view, log, queue.event());
            checks.run();
            allowedLags.put(queue.event().group(), checks.deferredJobs());
        }
        checkLags(view, log, allowedLags);
        return view.violations;
    }

    private static void checkLags(View view, ExpectedLog log, Map<String, Long> allowedLags) {
        Map<String, Lag> last = new TreeMap<>();
        view.current(Lag.class).forEach(timed -> last.put(timed.event().reader(), timed.event()));
        boolean mayLose = view.isRecoveredAfter(0)
                || !view.all(Trimmed.class).isEmpty()
                || log.entries.values().stream().anyMatch(entry -> log.mayBeRemoved(entry, view.endedAt));
        long lostMax = mayLose ? (long) OFFSETS_PER_WRITE_MAX * log.writes.size() : 0;
        last.forEach((reader, lag) -> {
            if (lag.lag() > allowedLags.getOrDefault(reader, 0L)) {
                view.pending(Rule.LAG, reader + " has a lag of " + lag.lag());
            }
            if (lag.lost() > lostMax) {
                view.broken(
                        Rule.LAG,
                        reader + " reports " + lag.lost() + " lost offsets, but at most " + lostMax + " were removed");
            }
        });
    }
}
