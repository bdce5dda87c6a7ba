package io.millrace.copy.checkpoint;

import com.google.common.collect.Maps;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.StateItem;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Lookups in a checkpoint. Pure. */
public final class Checkpoints {
    /** One partition of a checkpoint. */
    public record Partition(Topic topic, int number) {
        public TopicPartition name() {
            return new TopicPartition(topic.getName(), number);
        }

        public Log log() {
            return topic.getPartitions(number);
        }
    }

    private Checkpoints() {}

    public static List<Partition> partitionsOf(Collection<Topic> topics) {
        return topics.stream()
                .flatMap(topic ->
                        IntStream.range(0, topic.getPartitionsCount()).mapToObj(number -> new Partition(topic, number)))
                .toList();
    }

    public static Map<TopicPartition, Long> endsOf(Collection<Topic> topics) {
        return partitionsOf(topics).stream()
                .collect(Collectors.toMap(Partition::name, it -> it.log().getEnd()));
    }

    /** Returns the topics by name. */
    public static Map<String, Topic> topicsOf(Checkpoint checkpoint) {
        return Maps.uniqueIndex(checkpoint.getTopicsList(), Topic::getName);
    }

    /** Returns the checkpoint with only the topics that match. Its items do not change. */
    public static Checkpoint withTopics(Checkpoint checkpoint, Predicate<Topic> isKept) {
        return checkpoint.toBuilder()
                .clearTopics()
                .addAllTopics(checkpoint.getTopicsList().stream().filter(isKept).toList())
                .build();
    }

    /** Returns the items of one kind by name. */
    public static Map<String, StateItem> itemsOf(Checkpoint checkpoint, StateItem.Kind kind) {
        return Maps.uniqueIndex(
                checkpoint.getItemsList().stream()
                        .filter(item -> item.getKind() == kind)
                        .toList(),
                StateItem::getName);
    }

    /** Returns a request that names an item. */
    public static StateItem.Builder keyOf(StateItem item) {
        return StateItem.newBuilder().setKind(item.getKind()).setName(item.getName());
    }

    public static String describe(StateItem item) {
        return item.getKind().name().toLowerCase(Locale.ROOT).replace('_', ' ') + " " + item.getName();
    }

    /** Returns a mutable map of the topic's own and inherited settings. */
    public static Map<String, String> effectiveSettings(Topic topic) {
        Map<String, String> all = new TreeMap<>(topic.getInheritedMap());
        all.putAll(topic.getSettingsMap());
        all.replaceAll((name, value) -> value.strip());
        return all;
    }

    /** Returns an own or inherited setting, without the whitespace around its value. */
    public static String setting(Topic topic, String name, String otherwise) {
        return topic.getSettingsOrDefault(name, topic.getInheritedOrDefault(name, otherwise))
                .strip();
    }

    public static boolean isCompacted(Topic topic) {
        return setting(topic, "cleanup.policy", "delete").contains("compact");
    }

    /** Returns whether the start of the topic's logs can be deleted. */
    public static boolean allowsDeletion(Topic topic) {
        return setting(topic, "cleanup.policy", "delete").contains("delete");
    }

    /** Returns whether the topic's retention deletes only the records that its share groups have finished. */
    public static boolean deletesOnlyFinished(Topic topic) {
        return !setting(topic, "retention.share.groups", "").isEmpty()
                && Stream.of("retention.ms", "retention.bytes")
                        .allMatch(limit -> setting(topic, limit, "-1").matches("-1|unlimited|" + Long.MAX_VALUE));
    }

    public static boolean isTiered(Topic topic) {
        return Boolean.parseBoolean(setting(topic, "remote.storage.enable", "false"));
    }

    /** Returns whether a power failure can lose acknowledged records. */
    public static boolean isUnflushed(Topic topic) {
        return !setting(topic, "flush.policy", "commit").equals("commit");
    }

    /** Returns the checkpoint, or throws a {@link StaleCheckpointException} if a part of it is missing. */
    public static Checkpoint requireAvailable(Checkpoint checkpoint) {
        if (checkpoint.getUnavailableCount() > 0) {
            throw new StaleCheckpointException(String.join("; ", checkpoint.getUnavailableList()));
        }
        return checkpoint;
    }
}
