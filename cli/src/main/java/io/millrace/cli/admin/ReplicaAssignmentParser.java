package io.millrace.cli.admin;

import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/** The parser for the replica assignment of new partitions, such as {@code --assign 0=1,2,3 --assign 1=2,3,1}. */
final class ReplicaAssignmentParser {
    static final String DESCRIPTION =
            "Place a partition on the given brokers, preferred leader first, for example 0=1,2,3."
                    + " Repeat for each new partition. Default: automatic placement.";

    private ReplicaAssignmentParser() {}

    /**
     * Returns the broker ids by partition. The partition numbers must be consecutive.
     *
     * @throws IllegalArgumentException with a message for the user if the input is invalid
     */
    static NavigableMap<Integer, List<Integer>> parse(List<String> values) {
        NavigableMap<Integer, List<Integer>> parsed = new TreeMap<>();
        for (String text : values) {
            if (!text.matches("[0-9]{1,6}=[0-9]{1,9}(,[0-9]{1,9})*")) {
                throw new IllegalArgumentException(
                        "invalid --assign '" + text + "': expected PARTITION=BROKER[,BROKER...], for example 0=1,2,3");
            }
            int equals = text.indexOf('=');
            int partition = Integer.parseInt(text.substring(0, equals));
            List<Integer> brokers = Arrays.stream(text.substring(equals + 1).split(","))
                    .map(Integer::valueOf)
                    .toList();
            if (parsed.put(partition, brokers) != null) {
                throw new IllegalArgumentException("--assign lists partition " + partition + " twice");
            }
        }
        if (!parsed.isEmpty() && parsed.lastKey() - parsed.firstKey() >= parsed.size()) {
            throw new IllegalArgumentException("--assign skips a partition between " + parsed.firstKey() + " and "
                    + parsed.lastKey() + "; partition numbers must be consecutive");
        }
        return parsed;
    }
}
