package io.millrace.cluster.chaos.audit;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The comparison of the requested transfers with the ledger, which holds a debit and a credit for each of them. */
public final class TransferAudit {
    /** A request to move an amount between two accounts. */
    public record Transfer(long id, int from, int to, long amount) {
        public static Transfer parse(String text) {
            String[] fields = text.split(" ", -1);
            return new Transfer(
                    Long.parseLong(fields[0]),
                    Integer.parseInt(fields[1]),
                    Integer.parseInt(fields[2]),
                    Long.parseLong(fields[3]));
        }

        public String text() {
            return id + " " + from + " " + to + " " + amount;
        }

        /** Returns the debit and the credit. */
        public List<Entry> entries() {
            return List.of(new Entry(id, from, -amount), new Entry(id, to, amount));
        }
    }

    /** A change to the balance of one account. */
    public record Entry(long transfer, int account, long change) {
        public static Entry parse(String text) {
            String[] fields = text.split(" ", -1);
            return new Entry(Long.parseLong(fields[0]), Integer.parseInt(fields[1]), Long.parseLong(fields[2]));
        }

        public String text() {
            return transfer + " " + account + " " + change;
        }
    }

    /** A record that a reader has received. */
    public record Read(int partition, long offset, String value) {}

    private TransferAudit() {}

    /**
     * Returns a description of each violation.
     *
     * @param ledger the committed records of the ledger, read after the run
     * @param live the records of the ledger that a read_committed reader received during the run
     */
    public static List<String> problems(List<Transfer> requested, List<Read> ledger, List<Read> live) {
        List<String> problems = new ArrayList<>();
        List<Entry> entries =
                ledger.stream().map(read -> Entry.parse(read.value())).toList();
        long change = entries.stream().mapToLong(Entry::change).sum();
        if (change != 0) {
            problems.add("the total of all accounts has changed by " + change);
        }
        List<Entry> expected =
                requested.stream().flatMap(each -> each.entries().stream()).toList();
        surplus(expected, entries).forEach(entry -> problems.add("not applied: " + entry));
        surplus(entries, expected).forEach(entry -> problems.add("applied again, or never requested: " + entry));
        surplus(live, ledger).forEach(read -> problems.add("read live, but not committed: " + read));
        surplus(ledger, live).forEach(read -> problems.add("committed, but not read live: " + read));
        return problems;
    }

    /** Returns a description of the first difference between the values of a partition and those of its copy. */
    public static List<String> copyProblems(List<String> original, List<String> copy) {
        for (int i = 0; i < Math.min(original.size(), copy.size()); i++) {
            if (!original.get(i).equals(copy.get(i))) {
                return List.of("record " + i + " of the copy is '" + copy.get(i) + "', not '" + original.get(i) + "'");
            }
        }
        return original.size() == copy.size()
                ? List.of()
                : List.of("the copy has " + copy.size() + " records, not " + original.size());
    }

    /** Returns the elements that remain after removing one occurrence for each of the others. */
    private static <T> List<T> surplus(List<T> elements, List<T> others) {
        Map<T, Integer> counts = new HashMap<>();
        others.forEach(other -> counts.merge(other, 1, Integer::sum));
        List<T> remaining = new ArrayList<>();
        for (T element : elements) {
            if (counts.merge(element, -1, Integer::sum) < 0) {
                remaining.add(element);
            }
        }
        return remaining;
    }
}
