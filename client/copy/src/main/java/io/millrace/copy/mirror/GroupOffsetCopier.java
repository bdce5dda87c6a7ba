package io.millrace.copy.mirror;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** The writer of the source's committed offsets. It writes an offset only when it has changed. Not thread-safe. */
final class GroupOffsetCopier {
    private static final int COMMIT_PARTITIONS_MAX = 1_000;

    private final MillraceClient target;
    private final Map<String, Map<TopicPartition, OffsetAndMetadata>> written = new HashMap<>();

    GroupOffsetCopier(MillraceClient target) {
        this.target = target;
    }

    /** Returns false if the group has members in the target, which then own its offsets. */
    boolean copy(String group, Map<TopicPartition, OffsetAndMetadata> offsets) {
        Map<TopicPartition, OffsetAndMetadata> known = written.computeIfAbsent(group, added -> new HashMap<>());
        while (true) {
            var changed = offsets.entrySet().stream()
                    .filter(entry -> !known.entrySet().contains(entry))
                    .limit(COMMIT_PARTITIONS_MAX)
                    .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
            if (changed.isEmpty()) {
                return true;
            }
            try {
                commit(group, changed);
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.GROUP_NOT_EMPTY) {
                    throw e;
                }
                return false;
            }
            known.putAll(changed);
        }
    }

    private void commit(String group, Map<TopicPartition, OffsetAndMetadata> offsets) {
        try (Consumer consumer = newConsumer(group)) {
            // The native consumer commits an offset below the current one only after a seek, so seek in those
            // partitions.
            var rewound = consumer.committed(offsets.keySet()).entrySet().stream()
                    .filter(current -> current.getValue().offset()
                            > Objects.requireNonNull(offsets.get(current.getKey()))
                                    .offset())
                    .map(Map.Entry::getKey)
                    .toList();
            consumer.assign(rewound);
            consumer.seekToEnd();
            consumer.commitSync(offsets);
        }
    }

    private Consumer newConsumer(String group) {
        return target.newConsumer(
                ConsumerSettings.DEFAULT.withGroup(GroupSettings.of(group).withAutoCommitInterval(Duration.ZERO)));
    }
}
