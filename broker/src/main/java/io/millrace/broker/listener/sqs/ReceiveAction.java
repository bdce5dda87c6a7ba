package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.common.dispatch.TaskLoop;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.requests.share.PollRequest;
import io.millrace.requests.share.PollResult;
import io.millrace.requests.share.ShareApi;
import io.millrace.requests.share.SharedPartition;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The action ReceiveMessage, which is a poll of the queue's share group. */
final class ReceiveAction {
    private static final int MESSAGES_MAX = 10;

    /** The limit for the records of a response. The first record may exceed it. */
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    /** @param attributeNames the older name of {@code MessageSystemAttributeNames} */
    record Request(
            @Nullable String queueUrl,
            @Nullable Integer maxNumberOfMessages,
            @Nullable Integer visibilityTimeout,
            @Nullable Integer waitTimeSeconds,
            @Nullable String receiveRequestAttemptId,
            List<String> attributeNames,
            List<String> messageSystemAttributeNames,
            List<String> messageAttributeNames) {}

    /** SQS omits an empty list, and many programs test whether the member is present. */
    record Response(
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Received> messages) {}

    record Received(
            String messageId,
            String receiptHandle,
            String body,
            @JsonProperty("MD5OfBody") String bodyMd5,
            @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> attributes,
            @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, MessageAttribute> messageAttributes,

            @JsonProperty("MD5OfMessageAttributes") @Nullable String attributesMd5) {}

    private final ShareApi shares;
    private final QueueResolver queues;

    ReceiveAction(ShareApi shares, QueueResolver queues) {
        this.shares = shares;
        this.queues = queues;
    }

    SqsAction<?> action() {
        return SqsAction.change("ReceiveMessage", Request.class, this::receiveMessage);
    }

    private CompletionStage<Response> receiveMessage(Request request, SqsCall call) {
        AttributeSelection system = AttributeSelection.of(
                Stream.concat(request.attributeNames().stream(), request.messageSystemAttributeNames().stream())
                        .toList());
        AttributeSelection custom = AttributeSelection.of(request.messageAttributeNames());
        return queues.byUrl(request.queueUrl(), call).thenCompose(queue -> {
            PollRequest poll = toPoll(request, queue);
            return shares.poll(
                            poll,
                            call.isDisconnected(),
                            call.caller().withGrpcClientId("sqs"),
                            call.memory().newReservation())
                    .thenApply(result -> {
                        if (result.isAtLeaseLimit() && poll.waitMillis() == 0 && !queue.isFifo()) {
                            throw SqsError.OVER_LIMIT.exception("The queue '" + queue.name() + "' has reached its limit"
                                    + " of messages in flight. Delete each message when it is processed.");
                        }
                        List<PollResult.Message> messages =
                                queue.isFifo() ? retriesLast(result.messages()) : result.messages();
                        TaskLoop.leaveIfLarge(messages.stream()
                                .mapToLong(leased -> bytesOf(leased.record()))
                                .sum());
                        return new Response(messages.stream()
                                .map(leased ->
                                        toReceived(leased, result.member().memberId(), system, custom))
                                .toList());
                    });
        });
    }

    /** As in SQS, the message groups with a retry follow the others, which a failing job then does not delay. */
    private static List<PollResult.Message> retriesLast(List<PollResult.Message> messages) {
        Set<@Nullable Bytes> retriedKeys = new HashSet<>();
        messages.stream()
                .filter(leased -> leased.deliveryCount() > 1)
                .forEach(leased -> retriedKeys.add(leased.record().key()));
        return messages.stream()
                .sorted(Comparator.comparing(
                        leased -> retriedKeys.contains(leased.record().key())))
                .toList();
    }

    private static long bytesOf(StoredRecord record) {
        long bytes = bytesOf(record.key()) + bytesOf(record.value());
        for (var header : record.headers()) {
            bytes += header.key().length() + bytesOf(header.value());
        }
        return bytes;
    }

    private static long bytesOf(@Nullable Bytes bytes) {
        return bytes == null ? 0 : bytes.size();
    }

    private static PollRequest toPoll(Request request, SqsQueue queue) {
        int count = Objects.requireNonNullElse(request.maxNumberOfMessages(), 1);
        int waitSeconds = Objects.requireNonNullElse(request.waitTimeSeconds(), queue.receiveWaitSeconds());
        Integer visibilityTimeout = request.visibilityTimeout();
        return new PollRequest(
                queue.name(),
                queue.name(),
                SqsParameters.inRange("MaxNumberOfMessages", count, 1, MESSAGES_MAX),
                RESPONSE_BYTES_MAX,
                TimeUnit.SECONDS.toMillis(
                        SqsParameters.inRange("WaitTimeSeconds", waitSeconds, 0, SqsQueue.WAIT_SECONDS_MAX)),
                visibilityTimeout == null
                        ? OptionalInt.empty()
                        : OptionalInt.of(SettleActions.leaseMillis(visibilityTimeout)),
                QueueGroups.defaults(queue.name()),
                Optional.ofNullable(request.receiveRequestAttemptId()).filter(id -> queue.isFifo() && !id.isEmpty()));
    }

    private static Received toReceived(
            PollResult.Message leased, String memberId, AttributeSelection system, AttributeSelection custom) {
        SharedPartition source = leased.partition();
        StoredRecord record = leased.record();
        SqsMessage message = MessageCodec.decode(record, source.topicId(), source.partition());
        var handle = new ReceiptHandle(
                UUID.fromString(memberId),
                source.topicId(),
                source.partition(),
                record.offset(),
                leased.deliveryCount());

        Map<String, String> systemAttributes = new TreeMap<>();
        if (!system.isEmpty()) {
            systemAttributesOf(leased, message).forEach((name, value) -> {
                if (value != null && system.includes(name)) {
                    systemAttributes.put(name, value.toString());
                }
            });
        }
        // Without the marker, a consumer could not distinguish Base64 from the text that a producer sent.
        Map<String, MessageAttribute> attributes = new TreeMap<>(message.attributes());
        attributes.keySet().removeIf(name -> !custom.includes(name) && !name.equals(MessageCodec.ENCODING_ATTRIBUTE));
        return new Received(
                Objects.requireNonNull(message.id()),
                handle.encode(),
                message.body(),
                MessageText.md5(message.body()),
                systemAttributes,
                attributes,
                MessageAttribute.md5(attributes));
    }

    /** The value of an attribute that the message does not have is null. */
    private static Map<String, @Nullable Object> systemAttributesOf(PollResult.Message leased, SqsMessage message) {
        Map<String, @Nullable Object> all = new TreeMap<>();
        all.put("ApproximateFirstReceiveTimestamp", leased.firstPollMillis());
        all.put(
                "ApproximateReceiveCount",
                (long) MessageCodec.earlierDeliveries(leased.record()) + leased.deliveryCount());
        all.put("AWSTraceHeader", message.traceHeader());
        all.put(
                "DeadLetterQueueSourceArn",
                MessageCodec.deadLetterSource(leased.record())
                        .map(SqsQueue::arn)
                        .orElse(null));
        all.put("MessageGroupId", message.groupId());
        all.put("SenderId", message.senderId());
        all.put("SentTimestamp", message.sentMillis());
        if (SqsQueue.isFifo(leased.partition().topic())) {
            // Workers rely on these. A record without a key has no order, like the only message of a group.
            all.put("MessageGroupId", Objects.requireNonNullElse(message.groupId(), message.id()));
            all.put("MessageDeduplicationId", Objects.requireNonNullElse(message.deduplicationId(), message.id()));
            all.put(
                    "SequenceNumber",
                    MessageCodec.sequenceNumber(leased.record().offset()));
        }
        return all;
    }
}
