package io.millrace.coordinator.route.state;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A record of {@code __routes}. Each one replaces a part of a route's state, so replaying it twice is harmless. */
public sealed interface RouteRecord {
    String name();

    record Defined(RouteDefinition route, boolean paused) implements RouteRecord {
        @Override
        public String name() {
            return route.name();
        }
    }

    /**
     * The position in one source partition, with the intent of the write in progress.
     *
     * @param nextOffset where the next scan starts
     * @param pending the ascending offsets to copy with {@code writeNumber}; empty between writes
     * @param rejections the pending offsets that go to the dead-letter topic instead, with the reasons
     * @param targetPartitions the target's partition count at the scan, so that a retry chooses the same partitions
     */
    record Progress(
            String name,
            int partition,
            long nextOffset,
            long writeNumber,
            List<Long> pending,
            Map<Long, String> rejections,
            int targetPartitions,
            RouteCounts counts)
            implements RouteRecord {
        public Progress {
            pending = List.copyOf(pending);
            rejections = Collections.unmodifiableMap(new TreeMap<>(rejections));
        }

        static Progress initial(String name, int partition, long offset) {
            return new Progress(name, partition, offset, 0, List.of(), Map.of(), 0, RouteCounts.NONE);
        }

        /** Returns the same write without one record, which counts as rejected. */
        Progress skipping(long offset) {
            List<Long> rest = pending.stream().filter(it -> it != offset).toList();
            String reason = "an operator skipped offset " + offset + " of partition " + partition;
            RouteCounts total = counts.plus(new RouteCounts(0, 0, 1, 0, reason));
            Map<Long, String> letters = new TreeMap<>(rejections);
            letters.remove(offset);
            return new Progress(name, partition, nextOffset, writeNumber, rest, letters, targetPartitions, total);
        }

        /** Returns the first offset that is not fully processed. */
        long position() {
            return pending.isEmpty() ? nextOffset : pending.get(0);
        }
    }

    record Removed(String name) implements RouteRecord {}

    /** The replacement of a malformed record. The route stops, because it could lose or repeat a write. */
    record Damaged(String name) implements RouteRecord {}
}
