package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.Committed;
import io.millrace.cluster.combined.model.Event.Read;
import io.millrace.cluster.combined.model.Event.Scanned;
import io.millrace.cluster.combined.model.Event.Subscribed;
import io.millrace.cluster.combined.model.Event.TrimConfirmed;
import io.millrace.cluster.combined.model.ExpectedLog.Entry;
import io.millrace.cluster.combined.model.History.Timed;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The checks of the readers that get a partition in order: consumer groups, plain consumers and scans. */
final class ReaderChecks {
    /** One pass of a reader over a partition. */
    private record Pass(String reader, long since, Position partition) {}

    private final View view;
    private final ExpectedLog log;

    ReaderChecks(View view, ExpectedLog log) {
        this.view = view;
        this.log = log;
    }

    void run() {
        Map<Pass, NavigableSet<Position>> passes = new HashMap<>();
        for (Timed<Read> timed : view.current(Read.class)) {
            Read read = timed.event();
            NavigableSet<Position> seen = passes.computeIfAbsent(
                    new Pass(read.reader(), read.since(), read.position().start()), pass -> new TreeSet<>());
            if (seen.ceiling(read.position()) != null) {
                view.broken(Rule.ORDER, read.reader() + " got " + read.position() + " after " + seen.last());
            }
            seen.add(read.position());
        }
        for (Timed<Scanned> timed : view.current(Scanned.class)) {
            Scanned scan = timed.event();
            checkScan(
                    scan,
                    timed.at(),
                    passes.getOrDefault(
                            new Pass(scan.reader(), scan.since(), scan.end().start()), new TreeSet<>()));
        }
        Map<String, List<Timed<Read>>> reads = view.all(Read.class).stream()
                .collect(Collectors.groupingBy(timed -> timed.event().reader()));
        for (Timed<Subscribed> timed : view.all(Subscribed.class)) {
            String reader = timed.event().reader();
            checkNothingIsSkipped(reader, reads.getOrDefault(reader, List.of()));
            checkCommitsHold(reader, reads.getOrDefault(reader, List.of()));
        }
    }

    /** Only the complete scans count, because they read from the leaders of a healthy cluster. */
    private void checkTrimsHold(Scanned scan, NavigableSet<Position> seen) {
        for (Timed<TrimConfirmed> trim : view.lastingTrims()) {
            Position before = trim.event().before();
            if (trim.at() < scan.since() && !seen.subSet(before.start(), before).isEmpty()) {

                view.broken(Rule.VISIBILITY, scan.reader() + " got " + seen.first() + " after a trim to " + before);
            }
        }
    }

    private void checkScan(Scanned scan, long at, NavigableSet<Position> seen) {
        if (scan.end().offset() == Long.MAX_VALUE) {
            checkTrimsHold(scan, seen);
        }
        for (Entry entry : log.entries.subMap(scan.end().start(), scan.end()).values()) {
            boolean mayBeNewer = scan.end().offset() == Long.MAX_VALUE && entry.knownAt() > scan.since();
            if (seen.contains(entry.position()) || mayBeNewer) {
                continue;
            }
            if (!log.mayBeRemoved(entry, at)) {
                view.broken(Rule.LOSS, scan.reader() + " did not find " + entry);
            } else if (entry.write().content().tombstone() && scan.end().offset() == Long.MAX_VALUE) {
                log.withKeyOf(entry).stream()
                        .filter(other -> seen.contains(other.position()))
                        .reduce((earlier, later) -> later)
                        .filter(newest ->
                                newest.position().offset() < entry.position().offset()
                                        && !newest.write().content().tombstone())
                        .ifPresent(newest -> view.broken(Rule.LOSS, newest + " has outlived its tombstone, " + entry));
            }
        }
    }

    /** A record may be missing only if it could be removed before the reader got a later one. */
    private void checkNothingIsSkipped(String reader, List<Timed<Read>> reads) {
        Set<Position> seen = new HashSet<>();
        Map<Position, Long> firstReadAt = new HashMap<>();
        for (Timed<Read> timed : reads) {
            Entry entry = log.entries.get(timed.event().position());
            if (entry != null && entry.write().id() == timed.event().id()) {
                seen.add(entry.position());
                if (timed.at() > view.startedAt) {
                    firstReadAt.putIfAbsent(entry.position(), timed.at());
                }
            }
        }
        Map<Position, Long> passedAt = new HashMap<>();
        for (Entry entry : log.entries.descendingMap().values()) {
            Position partition = entry.position().start();
            long at = passedAt.merge(partition, firstReadAt.getOrDefault(entry.position(), Long.MAX_VALUE), Math::min);
            if (seen.contains(entry.position()) || log.mayBeRemoved(entry, Math.min(at, view.endedAt))) {
                continue;
            }
            if (at == Long.MAX_VALUE) {
                view.pending(Rule.GROUP_DELIVERY, reader + " has not received " + entry);
            } else {
                view.broken(Rule.GROUP_DELIVERY, reader + " has skipped " + entry);
            }
        }
    }

    private void checkCommitsHold(String group, List<Timed<Read>> reads) {
        Map<Position, NavigableMap<Long, Position>> commits = new HashMap<>();
        for (Timed<Committed> timed : view.surviving(Committed.class)) {
            if (timed.event().group().equals(group)) {
                commits.computeIfAbsent(timed.event().next().start(), partition -> new TreeMap<>())
                        .put(timed.at(), timed.event().next());
            }
        }
        for (Timed<Read> timed : reads) {
            Read read = timed.event();
            var commit = commits.getOrDefault(read.position().start(), Collections.emptyNavigableMap())
                    .floorEntry(read.since());
            if (timed.at() > view.startedAt
                    && commit != null
                    && read.position().offset() < commit.getValue().offset()) {
                view.broken(
                        Rule.GROUP_DELIVERY,
                        group + " got " + read.position() + " again after it had committed " + commit.getValue());
            }
        }
    }
}
