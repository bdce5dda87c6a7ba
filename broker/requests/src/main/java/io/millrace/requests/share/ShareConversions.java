package io.millrace.requests.share;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.MessageReader;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.Header;
import io.millrace.protocol.v1.LeasedMessages;
import io.millrace.protocol.v1.Record;
import java.util.Optional;

/** The conversion of topics, leased messages and dead letters to protobuf messages. It does not copy payloads. */
final class ShareConversions {
    private ShareConversions() {}

    static ShareCommand.SubscribedTopic.Builder toSubscribed(TopicMetadata topic) {
        return ShareCommand.SubscribedTopic.newBuilder()
                .setName(topic.name())
                .setId(topic.id())
                .setPartitions(topic.partitionCount());
    }

    static LeasedMessages toProto(Delivery delivery, long requestId) {
        LeasedMessages.Builder messages = LeasedMessages.newBuilder()
                .setTopic(delivery.partition().topic())
                .setTopicId(delivery.partition().topicId())
                .setPartition(delivery.partition().partition())
                .setLeaseMillis(delivery.leaseMillis())
                .setLeaseId(requestId)
                .setIsKeyRun(delivery.isKeyRun());
        delivery.leases().forEach(lease -> messages.addDeliveryCounts(lease.deliveryCount()));
        delivery.contents().forEach(content -> messages.addRecords(toRecord(((MessageReader.Found) content).record())));
        return messages.build();
    }

    /** A record without the headers of a dead letter has only its position and content. */
    static DeadLetter.Builder toDeadLetter(TopicMetadata topic, int partition, StoredRecord record) {
        DeadLetter.Builder letter = DeadLetter.newBuilder()
                .setDeadLetterTopic(topic.name())
                .setPartition(partition)
                .setRecord(toRecord(record));
        Optional<DeadLetterHeaders> own = DeadLetterHeaders.parse(record);
        if (own.isEmpty()) {
            letter.setMessageId(MessageIds.of(record, topic.id(), partition));
        }
        own.or(() -> DeadLetterHeaders.parseKafkaFormat(record))
                .ifPresent(headers -> letter.setGroup(headers.group())
                        .setOriginalTopic(headers.topic())
                        .setOriginalPartition(headers.partition())
                        .setOriginalOffset(headers.offset())
                        .setFailureReason(headers.reason())
                        .setRetryCount(headers.retryCount())
                        .setDeliveryCount(headers.deliveryCount())
                        .setLastConsumer(headers.deliveries()
                                .map(ShareEffect.Deliveries::lastConsumer)
                                .orElse("")));
        return letter;
    }

    private static Record toRecord(StoredRecord stored) {
        Record.Builder record = Record.newBuilder()
                .setOffset(stored.offset())
                .setTimestampMillis(Math.max(0, stored.timestampMillis()));
        if (stored.key() != null) {
            record.setKey(ByteStrings.wrap(stored.key()));
        }
        if (stored.value() != null) {
            record.setValue(ByteStrings.wrap(stored.value()));
        }
        for (var header : stored.headers()) {
            Header.Builder converted = Header.newBuilder().setKey(header.key());
            if (header.value() != null) {
                converted.setValue(ByteStrings.wrap(header.value()));
            }
            record.addHeaders(converted);
        }
        return record.build();
    }
}
