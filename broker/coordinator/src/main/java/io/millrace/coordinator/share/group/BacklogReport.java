package io.millrace.coordinator.share.group;

import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.v1.FairnessKeyBacklog;
import io.millrace.protocol.v1.PriorityBacklog;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The scanned backlog of one group. The messages of an unsorted lane count as not scanned.
 *
 * @param levels highest first; empty without {@code priority}
 * @param largestKeys largest first; empty without {@code fairness.key}. The lane of a level does not store the
 *     fairness keys of its messages, so those messages are not counted here.
 */
public record BacklogReport(List<PriorityBacklog> levels, List<FairnessKeyBacklog> largestKeys) {
    public static final int KEYS_MAX = 10;

    static final BacklogReport EMPTY = new BacklogReport(List.of(), List.of());

    /** Takes linear time in the size of the group's state. */
    static BacklogReport of(ShareGroupState state, long nowMillis) {
        Classification expressions = state.settings().classification();
        if (expressions.isEmpty()) {
            return EMPTY;
        }
        Map<Integer, FairnessKeyBacklog.Builder> levels = new TreeMap<>(Comparator.reverseOrder());
        Map<String, FairnessKeyBacklog.Builder> keys = new HashMap<>();
        // The caller is authorized only for the topics that have cursors. During a restore, a topic can have messages
        // but no cursors yet, and the report must not reveal those.
        Set<Long> topicIds = new HashSet<>();
        state.cursors.keySet().forEach(partition -> topicIds.add(partition.topicId()));
        for (MessageRange message : state.messages().toList()) {
            if (!topicIds.contains(message.stored.getTopicId())) {
                continue;
            }
            long ageMillis = nowMillis - message.stored.getTimestampMillis();
            add(levels, message.stored.getLevel(), 1, 0, ageMillis);
            add(keys, message.stored.getFairnessKey(), 1, message.status() == Status.LEASED ? 1 : 0, ageMillis);
        }
        for (Lane.Chunk chunk : state.lanes.chunks()) {
            if (!topicIds.contains(chunk.lane.partition.topicId()) || chunk.header.getKind() == Kind.UNSORTED) {
                continue;
            }
            long ageMillis = nowMillis - chunk.timestampMillis;
            add(levels, chunk.header.getLevel(), chunk.offsets.count(), 0, ageMillis);
            if (chunk.header.getKind() != Kind.LEVEL) {
                add(keys, chunk.header.getFairnessKey(), chunk.offsets.count(), 0, ageMillis);
            }
        }
        return new BacklogReport(
                expressions.priority().isEmpty()
                        ? List.of()
                        : levels.entrySet().stream()
                                .map(it -> PriorityBacklog.newBuilder()
                                        .setLevel(it.getKey())
                                        .setBacklog(it.getValue().getBacklog())
                                        .setOldestAgeMillis(it.getValue().getOldestAgeMillis())
                                        .build())
                                .toList(),
                expressions.fairnessKey().isEmpty()
                        ? List.of()
                        : keys.entrySet().stream()
                                .map(it -> it.getValue().setKey(it.getKey()).build())
                                .sorted(Comparator.comparingLong(FairnessKeyBacklog::getBacklog)
                                        .reversed()
                                        .thenComparing(FairnessKeyBacklog::getKey))
                                .limit(KEYS_MAX)
                                .toList());
    }

    private static <K> void add(
            Map<K, FairnessKeyBacklog.Builder> sums, K key, long count, int leased, long ageMillis) {
        var sum = sums.computeIfAbsent(key, absent -> FairnessKeyBacklog.newBuilder());
        sum.setBacklog(sum.getBacklog() + count)
                .setLeased(sum.getLeased() + leased)
                .setOldestAgeMillis(Math.max(sum.getOldestAgeMillis(), ageMillis));
    }
}
