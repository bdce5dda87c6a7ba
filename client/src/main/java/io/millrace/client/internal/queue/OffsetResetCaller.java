package io.millrace.client.internal.queue;

import io.millrace.client.admin.OffsetReset;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.ResetOffsetsResponse;
import io.millrace.protocol.v1.TopicPartitions;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;

/** The conversions around a call that resets a consumer group or a share group. */
public record OffsetResetCaller(Function<ResetOffsetsRequest, ResetOffsetsResponse> call) {
    public List<OffsetReset> ofTopics(String group, List<String> topics, OffsetReset.Target target, boolean dryRun) {
        List<TopicPartitions> selected = topics.stream()
                .map(topic -> TopicPartitions.newBuilder().setTopic(topic).build())
                .toList();
        return reset(group, selected, target, dryRun);
    }

    public List<OffsetReset> ofPartitions(
            String group, Collection<TopicPartition> partitions, OffsetReset.Target target, boolean dryRun) {
        if (partitions.isEmpty()) {
            // An empty selection would reset every partition of the group.
            throw new IllegalArgumentException("partitions must not be empty");
        }
        Map<String, TopicPartitions.Builder> byTopic = new TreeMap<>();
        for (TopicPartition partition : new TreeSet<>(partitions)) {
            byTopic.computeIfAbsent(
                            partition.topic(),
                            topic -> TopicPartitions.newBuilder().setTopic(topic))
                    .addPartitions(partition.partition());
        }
        List<TopicPartitions> selected =
                byTopic.values().stream().map(TopicPartitions.Builder::build).toList();
        return reset(group, selected, target, dryRun);
    }

    private List<OffsetReset> reset(
            String group, List<TopicPartitions> selected, OffsetReset.Target target, boolean dryRun) {
        ResetOffsetsRequest.Builder request = ResetOffsetsRequest.newBuilder()
                .setGroup(group)
                .addAllPartitions(selected)
                .setDryRun(dryRun);
        switch (target) {
            case OffsetReset.Target.Offset offset -> request.setOffset(offset.offset());
            case OffsetReset.Target.Time time ->
                request.setTimestampMillis(time.time().toEpochMilli());
            case OffsetReset.Target.End.LATEST -> request.setLatest(true);
            case OffsetReset.Target.End.EARLIEST -> request.setEarliest(true);
        }
        return call.apply(request.build()).getOffsetsList().stream()
                .map(reset -> new OffsetReset(
                        new TopicPartition(reset.getTopic(), reset.getPartition()),
                        reset.hasBefore() ? OptionalLong.of(reset.getBefore()) : OptionalLong.empty(),
                        reset.getAfter()))
                .toList();
    }
}
