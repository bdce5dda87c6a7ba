package io.millrace.client.internal.admin;

import io.millrace.client.admin.MessageTrace;
import io.millrace.client.internal.queue.QueueResponses;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.MessagePosition;
import io.millrace.protocol.v1.ShareMessage;
import java.util.List;
import java.util.Optional;

/** The conversions from the responses of the trace service to the client's types. */
final class TraceResponses {
    private TraceResponses() {}

    static MessageTrace trace(io.millrace.protocol.v1.MessageTrace trace) {
        TopicPartition partition = new TopicPartition(trace.getTopic(), trace.getPartition());
        return new MessageTrace(
                trace.getStatus().name(),
                trace.getSummary(),
                partition,
                trace.getOffset(),
                trace.hasRecord()
                        ? Optional.of(new MessageTrace.Message(
                                QueueResponses.record(partition, trace.getRecord()),
                                trace.getRecordTruncated(),
                                trace.getValueBytes(),
                                trace.getTerm(),
                                trace.getTransaction().name()))
                        : Optional.empty(),
                trace.getReplicasList().stream()
                        .map(replica -> new MessageTrace.Replica(
                                replica.getBrokerId(),
                                replica.getLeader(),
                                replica.getState().name()))
                        .toList(),
                trace.getConsumerGroupsList().stream()
                        .map(group -> new MessageTrace.ConsumerGroup(
                                group.getGroup(), group.getPassed(), group.getCommittedOffset(), group.getSummary()))
                        .toList(),
                trace.getShareGroupsList().stream()
                        .map(TraceResponses::shareGroup)
                        .toList(),
                List.copyOf(trace.getWarningsList()));
    }

    private static MessageTrace.ShareGroup shareGroup(ShareMessage message) {
        return new MessageTrace.ShareGroup(
                message.getGroup(),
                message.getState().name(),
                message.getSummary(),
                message.getDeliveryCount(),
                message.getMemberId(),
                message.getClientId(),
                message.getDeadlineMillis(),
                position(message.getBlockedBy()),
                position(message.getDeadLetter()),
                message.getFailureReason());
    }

    private static Optional<MessageTrace.Position> position(MessagePosition at) {
        return at.getTopic().isEmpty()
                ? Optional.empty()
                : Optional.of(new MessageTrace.Position(
                        new TopicPartition(at.getTopic(), at.getPartition()), at.getOffset()));
    }
}
