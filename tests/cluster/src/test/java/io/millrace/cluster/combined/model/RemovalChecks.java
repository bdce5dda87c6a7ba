package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.Deleted;
import io.millrace.cluster.combined.model.Event.Offsets;
import io.millrace.cluster.combined.model.Event.Read;
import io.millrace.cluster.combined.model.Event.Scanned;
import io.millrace.cluster.combined.model.Event.Stored;
import io.millrace.cluster.combined.model.ExpectedLog.Entry;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The checks of what must be gone in the end. Removal has no deadline, so a violation fails the run only if it remains.
 *
 * <p>In an idle topic, they cover the records that are due within ten minutes. In the other topics, they cover what was
 * due when the calm period began, so that a run does not have to wait until its last records have expired.
 */
final class RemovalChecks {
    private static final long IDLE_HORIZON_MICROS = 600_000_000;

    private final View view;
    private final ExpectedLog log;
    private final long calmAt;

    RemovalChecks(View view, ExpectedLog log) {
        this.view = view;
        this.log = log;
        this.calmAt = view.calmAt();
    }

    void run() {
        if (calmAt == Long.MAX_VALUE) {
            return;
        }
        view.latest(Offsets.class, report -> report.start().start())
                .values()
                .forEach(timed -> checkStart(timed.event().start()));
        Map<Position, Scanned> scans = new TreeMap<>();
        view.current(Scanned.class).stream()
                .map(Timed::event)
                .filter(scan -> scan.end().offset() == Long.MAX_VALUE
                        && log.covers(scan.end().topic()))
                .forEach(scan -> scans.put(scan.end(), scan));
        scans.values().forEach(this::checkScan);
        view.latest(Stored.class, Stored::topic).values().forEach(timed -> checkFiles(timed.event()));
    }

    private void checkStart(Position start) {
        requireGone(
                Rule.REMOVAL,
                log.from(start.start()).stream().filter(this::isExpired).toList(),
                entry -> entry.position().offset() >= start.offset(),
                "has expired, but the log starts at " + start.offset());
    }

    private void checkScan(Scanned scan) {
        Set<Position> seen = view.current(Read.class).stream()
                .map(Timed::event)
                .filter(read -> read.since() == scan.since())
                .map(Read::position)
                .collect(Collectors.toSet());
        requireGone(
                Rule.COMPACTION,
                log.from(scan.end().start()).stream().filter(this::isSuperseded).toList(),
                entry -> seen.contains(entry.position()),
                "is superseded, but can still be read");
    }

    /** An idle topic has one segment, which a trim frees only if it covers all records. */
    private void checkFiles(Stored files) {
        Collection<Entry> entries = log.from(new Position(files.topic(), 0, 0));
        Predicate<Entry> isStored = entry -> files.ids().contains(entry.write().id());
        boolean isEmptied = view.latest(Deleted.class, Deleted::topic).containsKey(files.topic())
                || view.lastingTrims().stream()
                        .map(trim -> trim.event().before())
                        .anyMatch(before -> before.topic().equals(files.topic())
                                && log.from(before).isEmpty());
        requireGone(
                Rule.REMOVAL,
                entries.stream().filter(entry -> isEmptied || isExpired(entry)).toList(),
                isStored,
                "is expired, trimmed or deleted, but is still on a disk");
        requireGone(
                Rule.COMPACTION,
                entries.stream().filter(this::isSuperseded).toList(),
                isStored,
                "is superseded, but is still on a disk");
        // This also proves that the search in the files can find records.
        entries.stream()
                .filter(entry -> !isEmptied && !isStored.test(entry) && !log.mayBeRemoved(entry, view.endedAt))
                .forEach(entry -> view.pending(Rule.LOSS, entry + " is on no disk"));
    }

    private void requireGone(Rule rule, List<Entry> due, Predicate<Entry> remains, String problem) {
        due.forEach(entry -> view.judged(rule, entry.position().topic()));
        due.stream().filter(remains).findFirst().ifPresent(entry -> view.pending(rule, entry + " " + problem));
    }

    private boolean isExpired(Entry entry) {
        String topic = entry.position().topic();
        return policyOf(topic).contains("delete")
                && log.settings
                        .current(topic, "retention.ms")
                        .filter(millis -> entry.knownAt() + Long.parseLong(millis) * 1_000 < dueBefore(topic))
                        .isPresent();
    }

    /** Without a maximum lag, compaction may wait for more records. */
    private boolean isSuperseded(Entry entry) {
        String topic = entry.position().topic();
        return policyOf(topic).contains("compact")
                && log.settings.current(topic, "max.compaction.lag.ms").isPresent()
                && log.withKeyOf(entry).stream()
                        .anyMatch(later ->
                                later.position().offset() > entry.position().offset()
                                        && later.knownAt() < dueBefore(topic));
    }

    private String policyOf(String topic) {
        return log.settings.current(topic, "cleanup.policy").orElse("delete");
    }

    private long dueBefore(String topic) {
        return topic.startsWith(Event.IDLE_PREFIX) ? calmAt + IDLE_HORIZON_MICROS : calmAt;
    }
}
