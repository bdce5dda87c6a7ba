package io.millrace.client.internal.scheduler;

import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.scheduler.ScheduleReceipt;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.client.scheduler.Scheduler;
import io.millrace.protocol.v1.CancelScheduledMessageRequest;
import io.millrace.protocol.v1.DelayedMessage;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.ListScheduledMessagesResponse;
import io.millrace.protocol.v1.PrepareMessageRequest;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The implementation of {@link Scheduler}. Every request is idempotent, by its nature or by its request id, so all are
 * retried like reads. Thread-safe.
 */
public final class DefaultScheduler implements Scheduler {
    private static final int PAGE_SIZE_MAX = 1_000;

    private final ClientSettings settings;
    private final RetryingCaller caller;
    private final Timers timers;
    private final Set<DefaultHalfMessageProducer> producers = ConcurrentHashMap.newKeySet();

    public DefaultScheduler(ClientSettings settings, RetryingCaller caller, Timers timers) {
        this.settings = settings;
        this.caller = caller;
        this.timers = timers;
    }

    @Override
    public CompletableFuture<List<ScheduleReceipt>> schedule(List<ProducerRecord> records, Duration delay) {
        return send(
                records,
                DelayedMessage.newBuilder().setDelayMillis(millis(delay)).build());
    }

    @Override
    public CompletableFuture<List<ScheduleReceipt>> schedule(List<ProducerRecord> records, Instant deliverAt) {
        long epochMillis = Math.max(0, millis(Duration.between(Instant.EPOCH, deliverAt)));
        return send(
                records,
                DelayedMessage.newBuilder().setDeliverAtMillis(epochMillis).build());
    }

    /** Rounds up, so that a message is never early. Saturates instead of overflowing. */
    private static long millis(Duration duration) {
        long millis = TimeUnit.MILLISECONDS.convert(duration);
        return millis < Long.MAX_VALUE && duration.compareTo(Duration.ofMillis(millis)) > 0 ? millis + 1 : millis;
    }

    private CompletableFuture<List<ScheduleReceipt>> send(List<ProducerRecord> records, DelayedMessage time) {
        List<String> topics =
                records.stream().map(ProducerRecord::topic).distinct().toList();
        if (topics.size() != 1) {
            throw new IllegalArgumentException("The records have the topics " + topics + ", but must have exactly one");
        }
        ScheduleMessagesRequest.Builder request = ScheduleMessagesRequest.newBuilder()
                .setTopic(topics.get(0))
                .setRequestId(UUID.randomUUID().toString());
        TracedRecords traced = new TracedRecords(settings.tracing(), "schedule");
        for (ProducerRecord record : records) {
            DelayedMessage.Builder message = time.toBuilder().setRecord(traced.add(record));
            Optional.ofNullable(record.partition()).ifPresent(message::setPartition);
            request.addMessages(message);
        }
        return traced.endAfter(caller.read(SchedulerServiceGrpc.getScheduleMessagesMethod(), request.build()))
                .thenApply(response -> response.getReceiptsList().stream()
                        .map(receipt -> new ScheduleReceipt(
                                receipt.getId(), Instant.ofEpochMilli(receipt.getDeliverAtMillis())))
                        .toList());
    }

    @Override
    public ScheduledMessage.State cancel(String id) {
        var request = CancelScheduledMessageRequest.newBuilder().setId(id).build();
        var response = Futures.await(caller.read(SchedulerServiceGrpc.getCancelScheduledMessageMethod(), request));
        return SchedulerConversions.state(response.getState());
    }

    @Override
    public ScheduledMessage describe(String id, boolean includeRecord) {
        var request = DescribeScheduledMessageRequest.newBuilder().setId(id).setIncludeRecord(includeRecord);
        return SchedulerConversions.message(
                Futures.await(caller.read(SchedulerServiceGrpc.getDescribeScheduledMessageMethod(), request.build())));
    }

    @Override
    public List<ScheduledMessage> list(String topic, int limit) {
        List<ScheduledMessage> messages = new ArrayList<>();
        var request = ListScheduledMessagesRequest.newBuilder().setTopic(topic);
        while (messages.size() < limit) {
            request.setPageSize(Math.min(PAGE_SIZE_MAX, limit - messages.size()));
            ListScheduledMessagesResponse page =
                    Futures.await(caller.read(SchedulerServiceGrpc.getListScheduledMessagesMethod(), request.build()));
            page.getMessagesList().forEach(message -> messages.add(SchedulerConversions.message(message)));
            if (page.getNextPageToken().isEmpty()) {
                break;
            }
            request.setPageToken(page.getNextPageToken());
        }
        return List.copyOf(messages);
    }

    @Override
    public HalfMessageProducer halfMessageProducer(
            String topic, String group, Duration checkInterval, HalfMessageProducer.Checker checker) {
        long intervalMillis = millis(checkInterval);
        if (intervalMillis < 100 || intervalMillis > TimeUnit.DAYS.toMillis(1)) {
            throw new IllegalArgumentException(
                    "checkInterval is " + intervalMillis + " ms, but must be from 100 ms to 24 hours");
        }
        PrepareMessageRequest template = PrepareMessageRequest.newBuilder()
                .setTopic(topic)
                .setProducerGroup(group)
                .setCheckIntervalMillis((int) intervalMillis)
                .build();
        var producer =
                new DefaultHalfMessageProducer(template, checker, this, settings, caller, timers, producers::remove);
        producers.add(producer);
        producer.awaitChecks();
        return producer;
    }

    /** Makes the producers of half messages take no more checks. */
    public void stopChecks() {
        producers.forEach(DefaultHalfMessageProducer::beginClose);
    }

    /** Closes the producers of half messages. */
    public void closeProducers(CloseDeadline deadline) {
        producers.forEach(producer -> producer.close(deadline));
    }
}
