package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResult;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.requests.Apis;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The actions SendMessage and SendMessageBatch. The undelayed messages of a call take one write for each partition, and
 * the delayed ones one request to the scheduler. The messages of a group therefore keep their order.
 */
final class SendActions {
    /** The destination of the delayed messages, in place of a partition. */
    private static final int SCHEDULER = -1;

    /** The destination of messages without a key. The request layer chooses their partition. */
    private static final int ANY_PARTITION = -2;

    record BatchRequest(@Nullable String queueUrl, List<OutgoingMessage.Request> entries) {}

    /** The response of SendMessage, or the result of an entry. */
    record Sent(
            @Nullable String id,
            String messageId,
            @JsonProperty("MD5OfMessageBody") String bodyMd5,

            @JsonProperty("MD5OfMessageAttributes") @Nullable String attributesMd5,

            @JsonProperty("MD5OfMessageSystemAttributes") @Nullable String systemAttributesMd5,

            @Nullable String sequenceNumber) {}

    /** Where a message was stored: its partition and offset, or {@link #SCHEDULER} and its number there. */
    private record Position(int partition, long offset) {}

    private record PendingRecord(Record record, int delaySeconds, CompletableFuture<Position> stored) {}

    private final Apis apis;
    private final QueueResolver queues;

    SendActions(Apis apis, QueueResolver queues) {
        this.apis = apis;
        this.queues = queues;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                SqsAction.change("SendMessage", OutgoingMessage.Request.class, this::sendMessage),
                SqsAction.change("SendMessageBatch", BatchRequest.class, this::sendMessageBatch));
    }

    private CompletionStage<Sent> sendMessage(OutgoingMessage.Request request, SqsCall call) {
        return queues.byUrl(request.queueUrl(), call).thenCompose(queue -> {
            Writes writes = new Writes(queue, call);
            CompletionStage<Sent> sent = writes.add(request);
            writes.start();
            return sent;
        });
    }

    private CompletionStage<SqsBatch.Response<Sent>> sendMessageBatch(BatchRequest request, SqsCall call) {
        return queues.byUrl(request.queueUrl(), call).thenCompose(queue -> {
            SqsBatch.check(request.entries());
            if (queue.isFifo()) {
                request.entries().forEach(entry -> OutgoingMessage.requireFifoIds(entry, queue));
            }
            long sizeBytes = request.entries().stream()
                    .mapToLong(OutgoingMessage.Request::sizeBytes)
                    .sum();
            if (sizeBytes > SqsQueue.MESSAGE_BYTES_MAX) {
                throw SqsError.BATCH_REQUEST_TOO_LONG.exception("The messages of the batch have " + sizeBytes
                        + " bytes, but the limit is " + SqsQueue.MESSAGE_BYTES_MAX + ". Send smaller batches.");
            }
            Writes writes = new Writes(queue, call);
            var response = SqsBatch.run(request.entries(), writes::add, apis.errors());
            writes.start();
            return response;
        });
    }

    /** The messages of one call, by destination. */
    private final class Writes {
        private final SqsQueue queue;
        private final SqsCall call;
        private final Map<Integer, List<PendingRecord>> byDestination = new TreeMap<>();

        Writes(SqsQueue queue, SqsCall call) {
            this.queue = queue;
            this.call = call;
        }

        /** Validates a message. The stage completes after {@link #start}, when the message is stored. */
        CompletionStage<Sent> add(OutgoingMessage.Request request) {
            String sender =
                    apis.authenticator().isEnabled() ? call.caller().principal().name() : null;
            OutgoingMessage outgoing =
                    OutgoingMessage.of(request, queue, sender, call.traceId(), System.currentTimeMillis());
            SqsMessage message = outgoing.message();
            PendingRecord pending = new PendingRecord(
                    MessageCodec.encode(message, queue.topicId()), outgoing.delaySeconds(), new CompletableFuture<>());
            byDestination
                    .computeIfAbsent(destinationOf(outgoing), destination -> new ArrayList<>())
                    .add(pending);

            // The checksums are computed here, because a thread of the partitions completes the stage.
            String bodyMd5 = MessageText.md5(message.body());
            String attributesMd5 = MessageAttribute.md5(message.attributes());
            String systemAttributesMd5 = MessageAttribute.md5(request.messageSystemAttributes());
            return pending.stored()
                    .thenApply(position -> new Sent(
                            request.id(),
                            Objects.requireNonNullElseGet(
                                    message.id(),
                                    () -> MessageIds.at(queue.topicId(), position.partition(), position.offset())),
                            bodyMd5,
                            attributesMd5,
                            systemAttributesMd5,
                            queue.isFifo() ? MessageCodec.sequenceNumber(position.offset()) : null));
        }

        private int destinationOf(OutgoingMessage outgoing) {
            String group = outgoing.message().groupId();
            if (outgoing.delaySeconds() > 0) {
                return SCHEDULER;
            }
            return group == null ? ANY_PARTITION : KeyPartitioner.forKey(Bytes.utf8(group), queue.partitions());
        }

        void start() {
            byDestination.forEach((destination, records) -> {
                var _ = CompletableFuture.completedFuture(records)
                        .thenCompose(all -> destination == SCHEDULER ? schedule(all) : produce(destination, all))
                        .exceptionally(thrown -> {
                            records.forEach(pending -> pending.stored().completeExceptionally(thrown));
                            return null;
                        });
            });
        }

        private CompletionStage<Void> produce(int partition, List<PendingRecord> records) {
            ProduceRequest.Builder request =
                    ProduceRequest.newBuilder().setTopic(queue.name()).setMode(ProduceRequest.Mode.PARTIAL);
            if (partition != ANY_PARTITION) {
                request.setPartition(partition);
            }
            records.forEach(pending -> request.getRecordsBuilder().addRecords(pending.record()));
            return apis.produce()
                    .produce(request.build(), apis.produce().open(call.caller(), call.memory()))
                    .thenAccept(response -> {
                        for (int i = 0; i < records.size(); i++) {
                            ProduceResult result = response.getResults(i);
                            CompletableFuture<Position> stored = records.get(i).stored();
                            if (result.hasError()) {
                                stored.completeExceptionally(
                                        SqsParameters.invalid(result.getError().getMessage()));
                            } else {
                                stored.complete(new Position(
                                        response.getPartition(),
                                        result.getWritten().getOffset()));
                            }
                        }
                    });
        }

        private CompletionStage<Void> schedule(List<PendingRecord> records) {
            ScheduleMessagesRequest.Builder request =
                    ScheduleMessagesRequest.newBuilder().setTopic(queue.name());
            records.forEach(pending -> request.addMessagesBuilder()
                    .setRecord(pending.record())
                    .setDelayMillis(TimeUnit.SECONDS.toMillis(pending.delaySeconds())));
            return apis.scheduler()
                    .scheduleMessages(request.build(), call.caller())
                    .thenAccept(response -> {
                        for (int i = 0; i < records.size(); i++) {
                            String id = response.getReceipts(i).getId(); // TOPIC:NUMBER
                            long number = Long.parseLong(id.substring(id.lastIndexOf(':') + 1));
                            records.get(i).stored().complete(new Position(SCHEDULER, number));
                        }
                    });
        }
    }
}
