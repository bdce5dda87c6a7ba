package io.millrace.cluster.chaos.audit;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Compares the event logs of a group's members with what the producers sent. All members run on one machine, so its
 * monotonic clock orders their events.
 */
public final class GroupAudit {
    private static final int EXAMPLES_MAX = 10;

    /** The type of an event. */
    public enum Kind {
        /** The partition was assigned to the member. */
        ASSIGNED,
        /** The member received a record. The event is logged before any further processing. */
        HANDLED,
        /** The member's commit of this offset was confirmed. */
        COMMITTED,
        /** The member committed its progress and released the partition. */
        RELEASED,
        /** The member lost the partition, or its final commit failed. */
        LOST
    }

    /** One line of a member's event log. */
    public record Event(Kind kind, long nanos, int partition, long offset, long number) {
        public static final long NONE = -1;

        public String line() {
            return kind + " " + nanos + " " + partition + " " + offset + " " + number;
        }

        public static Event parse(String line) {
            String[] parts = line.split(" ", -1);
            return new Event(
                    Kind.valueOf(parts[0]),
                    Long.parseLong(parts[1]),
                    Integer.parseInt(parts[2]),
                    Long.parseLong(parts[3]),
                    Long.parseLong(parts[4]));
        }
    }

    /**
     * The result of a group audit.
     *
     * @param handled the number of distinct records handled
     * @param redelivered the number of redeliveries, which are allowed for uncommitted records
     * @param missed acknowledged records that no member handled
     * @param changed records that differ from what was sent, or are not at their acknowledged offset
     * @param outOfOrder records that did not directly follow the previous one within an assignment
     * @param redeliveredAfterCommit records that were handled again after a later offset had been committed
     * @param commits the number of successful commits
     * @param released the number of partitions that were released cleanly
     * @param lost the number of partitions that were not
     * @param problems example descriptions; empty if there are no problems
     */
    public record Findings(
            int handled,
            int redelivered,
            int missed,
            int changed,
            int outOfOrder,
            int redeliveredAfterCommit,
            int commits,
            int released,
            int lost,
            List<String> problems) {
        public boolean isOk() {
            return missed == 0 && changed == 0 && outOfOrder == 0 && redeliveredAfterCommit == 0;
        }
    }

    private final List<SentRecords> sent;
    private final List<BitSet> handled = new ArrayList<>();
    private final List<String> problems = new ArrayList<>();
    private int lines;
    private int changed;
    private int outOfOrder;

    private GroupAudit(List<SentRecords> sent) {
        this.sent = sent;
        sent.forEach(each -> handled.add(new BitSet()));
    }

    /**
     * Audits a group.
     *
     * @param sent the sent records by partition
     * @param members the events of each process, in order
     */
    public static Findings of(List<SentRecords> sent, List<List<Event>> members) {
        GroupAudit audit = new GroupAudit(sent);
        members.forEach(audit::checkMember);
        List<Event> all = members.stream()
                .flatMap(List::stream)
                .sorted(Comparator.comparingLong(Event::nanos))
                .toList();
        return new Findings(
                audit.handled.stream().mapToInt(BitSet::cardinality).sum(),
                audit.lines
                        - audit.handled.stream().mapToInt(BitSet::cardinality).sum(),
                audit.missed(),
                audit.changed,
                audit.outOfOrder,
                audit.redeliveredAfterCommit(all),
                count(all, Kind.COMMITTED),
                count(all, Kind.RELEASED),
                count(all, Kind.LOST),
                List.copyOf(audit.problems));
    }

    /** Returns the number of acknowledged records that have not been handled yet. */
    public static int missing(List<SentRecords> sent, List<List<Event>> members) {
        GroupAudit audit = new GroupAudit(sent);
        members.forEach(audit::checkMember);
        return audit.missed();
    }

    private static int count(List<Event> events, Kind kind) {
        return (int) events.stream().filter(event -> event.kind() == kind).count();
    }

    private void checkMember(List<Event> member) {
        Map<Integer, Long> next = new HashMap<>();
        for (Event event : member) {
            int partition = event.partition();
            if (event.kind() == Kind.ASSIGNED) {
                next.remove(partition);
            } else if (event.kind() == Kind.HANDLED) {
                Long expected = next.put(partition, event.offset() + 1);
                if (expected != null && expected != event.offset()) {
                    outOfOrder++;
                    problem("in partition " + partition + " offset " + event.offset() + " follows " + (expected - 1));
                }
                check(event);
            }
        }
    }

    private void check(Event event) {
        SentRecords values = sent.get(event.partition());
        boolean wasSent = event.number() >= 0 && event.number() < values.count();
        OptionalLong acknowledged = wasSent ? values.offsetOf((int) event.number()) : OptionalLong.empty();
        if (!wasSent || (acknowledged.isPresent() && acknowledged.getAsLong() != event.offset())) {
            changed++;
            problem("the record at offset " + event.offset() + " of partition " + event.partition()
                    + " differs from the acknowledged one");
        }
        lines++;
        handled.get(event.partition()).set((int) event.offset());
    }

    private int missed() {
        int missed = 0;
        for (int partition = 0; partition < sent.size(); partition++) {
            SentRecords values = sent.get(partition);
            for (int number = 0; number < values.count(); number++) {
                OptionalLong offset = values.offsetOf(number);
                if (offset.isPresent() && !handled.get(partition).get((int) offset.getAsLong())) {
                    missed++;
                    problem("no member handled offset " + offset.getAsLong() + " of partition " + partition);
                }
            }
        }
        return missed;
    }

    private int redeliveredAfterCommit(List<Event> chronological) {
        int redelivered = 0;
        Map<Integer, Long> committed = new HashMap<>();
        for (Event event : chronological) {
            int partition = event.partition();
            if (event.kind() == Kind.COMMITTED) {
                committed.merge(partition, event.offset(), Math::max);
            } else if (event.kind() == Kind.HANDLED && event.offset() < committed.getOrDefault(partition, 0L)) {
                redelivered++;
                problem("offset " + event.offset() + " of partition " + partition + " was handled after "
                        + committed.get(partition) + " had been committed");
            }
        }
        return redelivered;
    }

    private void problem(String description) {
        if (problems.size() < EXAMPLES_MAX) {
            problems.add(description);
        }
    }
}
