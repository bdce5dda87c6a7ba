package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.DeadLetter;
import io.millrace.cluster.combined.model.Event.Holding;
import io.millrace.cluster.combined.model.Event.LogStart;
import io.millrace.cluster.combined.model.Event.Passing;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The checks of the topics with {@code retention.share.groups}. The log start offset must never pass the first record
 * that any reader still needs, and must reach that record in the end. These topics have no transactions, no trims and
 * no records that expire.
 */
final class DeletionChecks {
    private final View view;
    private final Map<Passing, Long> passedAt = new HashMap<>();

    DeletionChecks(View view) {
        this.view = view;
        view.all(Passing.class).forEach(timed -> passedAt.putIfAbsent(timed.event(), timed.at()));
        view.all(DeadLetter.class)
                .forEach(timed -> passedAt.putIfAbsent(
                        new Passing(timed.event().group(), timed.event().source()), timed.at()));
    }

    void run() {
        view.current(LogStart.class).forEach(timed -> checkKept(timed.event().start(), timed.at()));
        view.latest(LogStart.class, report -> report.start().start())
                .values()
                .forEach(timed -> checkRemoved(timed.event().start()));
    }

    private void checkKept(Position start, long at) {
        view.judged(Rule.QUEUE_DELETION, start.topic());
        for (Holding holding : holdersOf(start)) {
            Position needed = firstNeeded(holding, at);
            if (needed.offset() < start.offset()) {
                view.broken(
                        Rule.QUEUE_DELETION,
                        "the log starts at " + start + ", but " + holding.reader() + " still needs " + needed);
            }
        }
    }

    private void checkRemoved(Position start) {
        holdersOf(start).stream()
                .map(holding -> firstNeeded(holding, Long.MAX_VALUE))
                .min(Comparator.naturalOrder())
                .filter(needed -> needed.offset() > start.offset())
                .ifPresent(needed -> view.pending(
                        Rule.REMOVAL, "all readers have reached " + needed + ", but the log starts at " + start));
    }

    private List<Holding> holdersOf(Position position) {
        return view.all(Holding.class).stream()
                .map(Timed::event)
                .filter(holding -> holding.partition().equals(position.start()))
                .toList();
    }

    /** Returns the first record that a reader had not tried to pass before a time. */
    private Position firstNeeded(Holding holding, long at) {
        Position next = holding.partition();
        while (passedAt.getOrDefault(new Passing(holding.reader(), next), Long.MAX_VALUE) < at) {
            next = next.withOffset(next.offset() + 1);
        }
        return next;
    }
}
