package io.millrace.requests.group;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import io.millrace.coordinator.group.GroupCoordinatorClient.ResetTarget;
import io.millrace.errors.RequestError;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.v1.OffsetReset;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.request.NamedPartition;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Function;

/** The interpretation of a request to reset the offsets of a consumer group or a share group. */
final class ResetRequests {
    private ResetRequests() {}

    /** Returns the partitions that a request names, either directly or in its plan. */
    static List<TopicPartitions> partitions(ResetOffsetsRequest request) {
        if (!request.hasPlan()) {
            return request.getPartitionsList();
        }
        return planByTopic(request, OffsetReset::getPartition).entrySet().stream()
                .map(topic -> TopicPartitions.newBuilder()
                        .setTopic(topic.getKey())
                        .addAllPartitions(topic.getValue())
                        .build())
                .toList();
    }

    /** Returns the rule that picks each partition's new offset. Throws {@code INVALID_REQUEST}. */
    static ResetTarget target(ResetOffsetsRequest request) {
        OptionalLong none = OptionalLong.empty();
        return switch (request.getToCase()) {
            case EARLIEST -> new ResetTarget(none, (partition, log) -> log.logStartOffset());
            case LATEST -> new ResetTarget(none, (partition, log) -> log.highWatermark());
            case TIMESTAMP_MILLIS ->
                new ResetTarget(
                        OptionalLong.of(request.getTimestampMillis()),
                        (partition, log) ->
                                log.atTimestamp().map(at -> at.offset()).orElse(log.highWatermark()));
            case OFFSET -> {
                check(request.getOffset() >= 0, "offset", "must not be negative");
                yield new ResetTarget(none, (partition, log) -> clamp(request.getOffset(), log));
            }
            case PLAN -> {
                Map<NamedPartition, Long> planned = plannedOffsets(request);
                yield new ResetTarget(none, (partition, log) -> {
                    Long offset = planned.get(new NamedPartition(partition.topic(), partition.partition()));
                    return clamp(Objects.requireNonNull(offset), log);
                });
            }
            case TO_NOT_SET ->
                throw new RequestError.InvalidRequest(
                                "to", "must be one of earliest, latest, timestamp_millis, offset, plan")
                        .asException();
        };
    }

    static Map<String, Object> auditDetails(ResetOffsetsRequest request) {
        String to = switch (request.getToCase()) {
            case OFFSET -> "offset " + request.getOffset();
            case TIMESTAMP_MILLIS -> "timestamp " + request.getTimestampMillis();
            case PLAN -> "offsets " + planByTopic(request, OffsetReset::getAfter);
            case EARLIEST, LATEST, TO_NOT_SET -> request.getToCase().name().toLowerCase(Locale.ROOT);
        };
        List<String> partitions = partitions(request).stream()
                .map(of -> of.getTopic() + " " + of.getPartitionsList())
                .toList();
        return Map.of("to", to, "partitions", partitions);
    }

    private static <T> Map<String, List<T>> planByTopic(ResetOffsetsRequest request, Function<OffsetReset, T> field) {
        return request.getPlan().getOffsetsList().stream()
                .collect(groupingBy(OffsetReset::getTopic, TreeMap::new, mapping(field, toList())));
    }

    private static Map<NamedPartition, Long> plannedOffsets(ResetOffsetsRequest request) {
        check(request.getPartitionsCount() == 0, "partitions", "must be empty if plan is set");
        check(request.getPlan().getOffsetsCount() > 0, "plan", "must have at least one offset");
        Map<NamedPartition, Long> planned = new HashMap<>();
        for (OffsetReset entry : request.getPlan().getOffsetsList()) {
            check(entry.getAfter() >= 0, "plan", "must not have a negative offset");
            Long earlier = planned.put(new NamedPartition(entry.getTopic(), entry.getPartition()), entry.getAfter());
            check(earlier == null, "plan", "must not name a partition twice");
        }
        return planned;
    }

    private static long clamp(long offset, PartitionReply.Offsets log) {
        return Math.max(log.logStartOffset(), Math.min(offset, log.highWatermark()));
    }
}
