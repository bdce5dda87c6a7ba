package io.millrace.broker.listener.kafka.share;

import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.Settlement;
import io.millrace.requests.share.SharedPartition;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The acknowledgements of one request, as offsets by partition and action. Not thread-safe. */
final class AcknowledgementBatches {
    /** A batch of a few bytes can name any number of offsets. */
    static final int OFFSETS_MAX = 40_000;

    /** The actions by Kafka's acknowledge type. Type 0 is a gap, which finishes an offset that has no record. */
    private static final List<Settlement.Action> ACTIONS = List.of(
            Settlement.Action.ACKNOWLEDGE,
            Settlement.Action.ACKNOWLEDGE,
            Settlement.Action.RELEASE,
            Settlement.Action.REJECT,
            Settlement.Action.RENEW);

    private final Map<SessionPartition, Map<Settlement.Action, Settlement.Builder>> settlements = new LinkedHashMap<>();

    /** The end of each partition's last valid batch. The next must start above it, so no offset gets two actions. */
    private final Map<SessionPartition, Long> lastOffsets = new HashMap<>();

    private final Map<SessionPartition, String> problems = new HashMap<>();
    private final int typeMax;

    /** The number of offsets in the valid batches of all partitions. Invariant: at most {@link #OFFSETS_MAX}. */
    private int offsets;

    /** @param renews whether the request has announced renewals */
    AcknowledgementBatches(boolean renews) {
        this.typeMax = renews ? 4 : 3;
    }

    /**
     * Adds a batch, or records the {@link #problem} of its partition.
     *
     * @param types one type for all offsets, or one for each
     */
    void add(SessionPartition partition, long firstOffset, long lastOffset, List<Byte> types) {
        var byAction = settlements.computeIfAbsent(partition, absent -> new EnumMap<>(Settlement.Action.class));
        // The cast can overflow, so the count is used only after the range has passed the first two checks.
        int count = (int) (lastOffset - firstOffset) + 1;
        if (firstOffset <= lastOffsets.getOrDefault(partition, -1L) || lastOffset < firstOffset) {
            problems.put(partition, "must have ascending offsets that are not negative");
        } else if (lastOffset - firstOffset >= OFFSETS_MAX - offsets) {
            problems.put(partition, "must have at most " + OFFSETS_MAX + " offsets");
        } else if (types.size() != 1 && types.size() != count) {
            problems.put(partition, "must have one type, or one for each offset");
        } else if (types.stream().anyMatch(type -> type < 0 || type > typeMax)) {
            problems.put(partition, "must have types from 0 to " + typeMax);
        } else {
            offsets += count;
            lastOffsets.put(partition, lastOffset);
            int offsetsPerType = count / types.size();
            long offset = firstOffset;
            for (byte type : types) {
                Settlement.Builder settlement = byAction.computeIfAbsent(
                        ACTIONS.get(type), action -> Settlement.newBuilder().setAction(action));
                for (int i = 0; i < offsetsPerType; i++) {
                    settlement.addOffsets(offset++);
                }
            }
        }
    }

    /** Returns the number of records that the consumer no longer processes. */
    int finishedCount() {
        return offsets
                - settlements.values().stream()
                        .map(byAction -> byAction.get(Settlement.Action.RENEW))
                        .mapToInt(renewal -> renewal == null ? 0 : renewal.getOffsetsCount())
                        .sum();
    }

    Set<SessionPartition> partitions() {
        return settlements.keySet();
    }

    /** Returns the settlements of a partition, addressed to the target that it stands for. */
    List<Settlement> settlements(SessionPartition partition, SharedPartition target) {
        return settlements.getOrDefault(partition, Map.of()).values().stream()
                .map(settlement -> settlement
                        .setTopic(target.topic())
                        .setTopicId(target.topicId())
                        .setPartition(target.partition())
                        .build())
                .toList();
    }

    /** Returns why the partition's batches must not be applied. */
    Optional<ApiError> problem(SessionPartition partition) {
        return Optional.ofNullable(problems.get(partition))
                .map(rule -> new RequestError.InvalidRequest("acknowledgement_batches", rule));
    }
}
