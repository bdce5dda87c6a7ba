package io.millrace.coordinator.share;

import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The logic that selects the records that {@code retention.share.groups} deletes. Pure, and not thread-safe.
 *
 * <p>A record is deleted only if two consecutive checks have found it finished by all groups. The time between them
 * lets a standby or a mirror copy a record that was finished at once. If a check lacks the offset of a group, the
 * partition keeps its records, and needs two more checks before the next deletion.
 */
final class ShareRetentionPlanner {
    /**
     * A partition that this broker leads, at the start of a check.
     *
     * @param groups the topic's {@code retention.share.groups}; not empty
     */
    record Candidate(PartitionTarget partition, Set<String> groups, long logStartOffset, long lastStableOffset) {}

    /** What a check has found: all of these groups had finished the records before the offset. */
    private record Observation(Set<String> groups, long offset) {}

    private final Map<PartitionKey, Observation> previous = new HashMap<>();
    private int blocked;

    /** Starts a check, and forgets the partitions that are not part of it. */
    void startCheck(List<Candidate> candidates) {
        previous.keySet()
                .retainAll(candidates.stream().map(it -> it.partition().key()).collect(Collectors.toSet()));
        blocked = 0;
    }

    /**
     * Returns the offset up to which the named groups allow a deletion, or empty if they allow none. Other readers can
     * lower it. Call it once per candidate and check.
     *
     * @param firstNeeded returns the first offset that a group may still read, or empty if that is unknown
     */
    OptionalLong decide(Candidate candidate, Function<String, OptionalLong> firstNeeded) {
        PartitionKey key = candidate.partition().key();
        // A group can be ahead of an open transaction, and a reset can even move it beyond the end of the log.
        long finished = candidate.lastStableOffset();
        for (String group : candidate.groups()) {
            OptionalLong offset = firstNeeded.apply(group);
            if (offset.isEmpty()) {
                previous.remove(key);
                blocked++;
                return OptionalLong.empty();
            }
            finished = Math.min(finished, offset.getAsLong());
        }
        Observation earlier = previous.put(key, new Observation(candidate.groups(), finished));
        if (earlier == null || !earlier.groups().equals(candidate.groups())) {
            return OptionalLong.empty();
        }
        long offset = Math.min(earlier.offset(), finished);
        return offset > candidate.logStartOffset() ? OptionalLong.of(offset) : OptionalLong.empty();
    }

    /** Counts partitions that keep their records, because the offsets of their other readers are unknown. */
    void countBlocked(int partitions) {
        blocked += partitions;
    }

    /** Returns how many partitions of the current check have a reader whose offset is unknown. */
    int blockedPartitions() {
        return blocked;
    }
}
