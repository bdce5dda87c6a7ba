package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.CommitReported;
import io.millrace.cluster.combined.model.Event.Committed;
import io.millrace.cluster.combined.model.Event.Configured;
import io.millrace.cluster.combined.model.Event.Deleted;
import io.millrace.cluster.combined.model.Event.Listed;
import io.millrace.cluster.combined.model.Event.Offsets;
import io.millrace.cluster.combined.model.Event.TrimConfirmed;
import io.millrace.cluster.combined.model.ExpectedLog.Entry;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The checks of the offsets and topics that brokers report. No report may be ahead of the clients' attempts. A
 * linearizable lookup must reflect all writes and trims that were confirmed before its request. Other lookups may be
 * stale, but the last one of each kind must be current.
 */
final class ReportChecks {
    /** How long a replaced leader may still respond in a healthy cluster. */
    static final long STALE_MICROS = 5_000_000;

    private final View view;
    private final ExpectedLog log;
    private final List<Timed<TrimConfirmed>> trims;
    private final long calmAt;

    ReportChecks(View view, ExpectedLog log) {
        this.view = view;
        this.log = log;
        this.trims = view.lastingTrims();
        this.calmAt = view.calmAt();
    }

    void run() {
        view.current(Offsets.class).stream()
                .filter(timed -> log.covers(timed.event().start().topic()))
                .forEach(timed -> checkOffsets(timed.event(), timed.at()));
        view
                .latest(
                        Offsets.class,
                        report -> List.of(report.lookup(), report.start().start()))
                .values()
                .stream()
                .map(Timed::event)
                .filter(report -> log.covers(report.start().topic()))
                .forEach(report ->
                        missedBy(report, report.since()).ifPresent(text -> view.pending(Rule.REPORTED_STATE, text)));
        checkCommits();
        view.current(Listed.class).stream()
                .reduce((earlier, later) -> later)
                .ifPresent(timed -> checkTopics(timed.event()));
    }

    private void checkOffsets(Offsets report, long at) {
        view.judged(Rule.REPORTED_STATE, report.lookup().name());
        missedBy(report, currentUntil(report)).ifPresent(text -> view.broken(Rule.REPORTED_STATE, text));
        lastBefore(report.start())
                .filter(entry -> !log.mayBeRemoved(entry, at))
                .ifPresent(entry -> view.broken(Rule.REPORTED_STATE, describe(report) + ", but must keep " + entry));
        lastBefore(report.start().withOffset(report.end()))
                .filter(entry -> entry.writtenAt() > at)
                .ifPresent(
                        entry -> view.broken(Rule.REPORTED_STATE, describe(report) + " before the write of " + entry));
        // In the other topics, markers, copies and switches use offsets too.
        String topic = report.start().topic();
        if (topic.startsWith(Event.IDLE_PREFIX) && report.end() > validWrites(topic)) {
            view.broken(Rule.REPORTED_STATE, describe(report) + " after " + validWrites(topic) + " valid writes");
        }
    }

    /** Returns the time before which a report must reflect all results. */
    private long currentUntil(Offsets report) {
        return switch (report.lookup()) {
            case LINEARIZABLE -> report.since();
            case NATIVE, KAFKA -> report.since() > calmAt ? report.since() - STALE_MICROS : 0;
            case DESCRIPTION -> 0; // It shows a replica's status, even while that replica is starting.
        };
    }

    /** Describes a write or a trim that was confirmed before a time, and that a report does not reflect. */
    private Optional<String> missedBy(Offsets report, long at) {
        Position start = report.start();
        Stream<String> writes = log.from(start.withOffset(report.end())).stream()
                .filter(entry -> entry.knownAt() < at)
                .map(entry -> "the commit of " + entry);
        Stream<String> removals = trims.stream()
                .filter(trim -> trim.at() < at)
                .map(trim -> trim.event().before())
                .filter(before -> before.start().equals(start.start()) && before.offset() > start.offset())
                .map(before -> "a trim to " + before);
        return Stream.concat(writes, removals).findFirst().map(missed -> describe(report) + " after " + missed);
    }

    private Optional<Entry> lastBefore(Position position) {
        return Optional.ofNullable(log.entries.lowerEntry(position))
                .map(Map.Entry::getValue)
                .filter(entry -> entry.position().start().equals(position.start()));
    }

    private long validWrites(String topic) {
        return log.writes.values().stream()
                .map(Timed::event)
                .filter(write ->
                        write.topic().equals(topic) && write.forbidden().isEmpty())
                .count();
    }

    private static String describe(Offsets report) {
        return "a " + report.lookup() + " lookup has returned " + report.start() + " to " + report.end();
    }

    /** A member also commits offsets that it does not record, so the upper bound is the end of the partition. */
    private void checkCommits() {
        var commits = view.latest(
                Committed.class, commit -> List.of(commit.group(), commit.next().start()));
        var ranges = view.latest(Offsets.class, range -> range.start().start());
        view.latest(
                        CommitReported.class,
                        report -> List.of(report.group(), report.next().start()))
                .forEach((key, timed) -> {
                    CommitReported report = timed.event();
                    Timed<Committed> commit = commits.get(key);
                    Timed<Offsets> range = ranges.get(report.next().start());
                    if (commit == null
                            || range == null
                            || !log.covers(report.next().topic())) {
                        return;
                    }
                    view.judged(Rule.REPORTED_STATE, report.group());
                    long min = commit.event().next().offset();
                    long max = range.event().end();
                    if (report.next().offset() < min || report.next().offset() > max) {
                        view.pending(
                                Rule.REPORTED_STATE,
                                "%s is reported at %s, but must be between %d and %d"
                                        .formatted(report.group(), report.next(), min, max));
                    }
                });
    }

    private void checkTopics(Listed listed) {
        Set<String> deleted = view.latest(Deleted.class, Deleted::topic).keySet();
        view.all(Configured.class).stream()
                .map(timed -> timed.event().topic())
                .distinct()
                .filter(topic -> log.covers(topic) && !topic.equals(Event.DEFAULTS))
                .filter(topic -> listed.topics().contains(topic) == deleted.contains(topic))
                .forEach(topic -> view.pending(
                        Rule.REPORTED_STATE,
                        topic + (deleted.contains(topic) ? " is listed after its deletion" : " is not listed")));
    }
}
