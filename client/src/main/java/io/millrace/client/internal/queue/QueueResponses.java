package io.millrace.client.internal.queue;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.queue.DeadLetter;
import io.millrace.client.queue.ShareGroupDescription;
import io.millrace.client.queue.ShareGroupTotals;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.v1.ShareGroupPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The conversions from the responses of the queue service to the client's types. */
final class QueueResponses {
    private QueueResponses() {}

    static ConsumerRecord record(TopicPartition partition, io.millrace.protocol.v1.Record record) {
        List<Header> headers = new ArrayList<>(record.getHeadersCount());
        for (var header : record.getHeadersList()) {
            headers.add(new Header(header.getKey(), header.hasValue() ? ByteStrings.toBytes(header.getValue()) : null));
        }
        return new ConsumerRecord(
                partition,
                record.getOffset(),
                record.getTimestampMillis(),
                record.hasKey() ? ByteStrings.toBytes(record.getKey()) : null,
                record.hasValue() ? ByteStrings.toBytes(record.getValue()) : null,
                headers);
    }

    static DeadLetter deadLetter(String topic, io.millrace.protocol.v1.DeadLetter letter) {
        // A broker of release 4.0.0 reports neither the topic nor the deliveries.
        boolean isOldBroker = letter.getDeadLetterTopic().isEmpty();
        String holder = isOldBroker ? topic + ".dlq" : letter.getDeadLetterTopic();
        return new DeadLetter(
                record(new TopicPartition(holder, letter.getPartition()), letter.getRecord()),
                letter.getGroup(),
                letter.getOriginalPartition(),
                letter.getOriginalOffset(),
                letter.getFailureReason(),
                letter.getRetryCount(),
                isOldBroker && !letter.getGroup().isEmpty() ? letter.getRetryCount() + 1 : letter.getDeliveryCount(),
                letter.getLastConsumer());
    }

    static ShareGroupDescription description(io.millrace.protocol.v1.ShareGroupDescription group) {
        return new ShareGroupDescription(
                group.getGroup(),
                sorted(group.getSettingsMap()),
                group.getPaused(),
                group.getCoordinator(),
                group.getMembersList().stream()
                        .map(member -> new ShareGroupDescription.Member(
                                member.getMemberId(),
                                member.getClientId(),
                                List.copyOf(member.getTopicsList()),
                                member.getLeased(),
                                member.getClientHost()))
                        .toList(),
                group.getPartitionsList().stream()
                        .map(partition -> new ShareGroupDescription.Progress(
                                new TopicPartition(partition.getTopic(), partition.getPartition()),
                                partition.getStartOffset(),
                                partition.getBacklog(),
                                partition.getLeased(),
                                partition.getDelayed(),
                                partition.getDeadLettered(),
                                partition.getLost()))
                        .toList(),
                group.getLevelsList().stream()
                        .map(level -> new ShareGroupDescription.LevelBacklog(
                                level.getLevel(), level.getBacklog(), Duration.ofMillis(level.getOldestAgeMillis())))
                        .toList(),
                group.getLargestKeysList().stream()
                        .map(key -> new ShareGroupDescription.KeyBacklog(
                                key.getKey(),
                                key.getBacklog(),
                                key.getLeased(),
                                Duration.ofMillis(key.getOldestAgeMillis())))
                        .toList(),
                group.getUnscanned(),
                group.getMemoryFull(),
                group.getExpressionFailuresList().stream()
                        .map(failures -> new ShareGroupDescription.ExpressionFailures(
                                failures.getSetting(),
                                failures.getCount(),
                                failures.getLastError(),
                                new TopicPartition(failures.getTopic(), failures.getPartition()),
                                failures.getOffset()))
                        .toList());
    }

    static ShareGroupTotals totals(io.millrace.protocol.v1.ShareGroupDescription group) {
        List<ShareGroupPartition> partitions = new ArrayList<>(group.getPartitionsList());
        partitions.addAll(group.getUnreadPartitionsList());
        return new ShareGroupTotals(
                partitions.stream().mapToLong(ShareGroupPartition::getBacklog).sum(),
                Optional.of(Duration.ofMillis(group.getOldestAgeMillis())).filter(it -> group.hasOldestAgeMillis()),
                group.getOldestAgeIsLowerBound(),
                partitions.stream()
                        .mapToLong(ShareGroupPartition::getDeadLettered)
                        .sum(),
                group.getTopicsList().stream()
                        .map(topic -> new ShareGroupTotals.TopicCounts(
                                topic.getTopic(),
                                topic.getCounts().getVisible(),
                                topic.getCounts().getInFlight(),
                                topic.getCounts().getDelayed(),
                                topic.getCounts().getBlocked(),
                                topic.getDeletesFinishedRecords()))
                        .toList(),
                // During a rolling upgrade, a broker may report no counts.
                group.getCountsAreLowerBounds() || !group.hasCounts());
    }

    static Map<String, String> sorted(Map<String, String> settings) {
        return Collections.unmodifiableMap(new TreeMap<>(settings));
    }
}
