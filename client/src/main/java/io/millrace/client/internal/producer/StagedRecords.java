package io.millrace.client.internal.producer;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Records of one {@code sendBatch} call that have reserved buffer space and are appended together. They must be
 * appended before the call blocks.
 */
final class StagedRecords {
    private final Map<PartitionAccumulator, List<PartitionAccumulator.PendingRecord>> byAccumulator =
            new LinkedHashMap<>();

    void add(PartitionAccumulator accumulator, PartitionAccumulator.PendingRecord entry) {
        byAccumulator.computeIfAbsent(accumulator, first -> new ArrayList<>()).add(entry);
    }

    void append() {
        Map<PartitionAccumulator, List<PartitionAccumulator.PendingRecord>> all = new LinkedHashMap<>(byAccumulator);
        byAccumulator.clear();
        all.forEach(PartitionAccumulator::append);
    }
}
