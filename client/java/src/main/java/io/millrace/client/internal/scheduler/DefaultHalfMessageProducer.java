package io.millrace.client.internal.scheduler;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.client.scheduler.Scheduler;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.v1.CommitMessageRequest;
import io.millrace.protocol.v1.PollMessageChecksRequest;
import io.millrace.protocol.v1.PollMessageChecksResponse;
import io.millrace.protocol.v1.PrepareMessageRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The implementation of {@link HalfMessageProducer}. It alternates between a long poll for checks and running them, so
 * it holds at most one response, and needs no thread while it is idle. Thread-safe.
 */
final class DefaultHalfMessageProducer implements HalfMessageProducer {
    private static final Logger LOG = LoggerFactory.getLogger(DefaultHalfMessageProducer.class);
    /** Short, because a check that the last poll of a closed producer receives stays unanswered. */
    private static final Duration POLL_WAIT = Duration.ofSeconds(1);

    private static final Duration POLL_BACKOFF = Duration.ofSeconds(1);

    private final PrepareMessageRequest template;
    private final Checker checker;
    private final Scheduler scheduler;
    private final RetryingCaller caller;
    private final Timers timers;
    private final Tracing tracing;
    private final RetryingCaller.Request<PollMessageChecksRequest, PollMessageChecksResponse> poll;
    /** Held while a check runs. It is fair, so that closing does not wait for the following checks. */
    private final ReentrantLock checking = new ReentrantLock(true);

    private volatile boolean closed;
    private volatile @Nullable ErrorCode lastPollError;

    DefaultHalfMessageProducer(
            PrepareMessageRequest template,
            Checker checker,
            Scheduler scheduler,
            ClientSettings settings,
            RetryingCaller caller,
            Timers timers) {
        this.template = template;
        this.checker = checker;
        this.scheduler = scheduler;
        this.caller = caller;
        this.timers = timers;
        this.tracing = settings.tracing();
        // The call has time for only one full attempt, so that its retries end soon after the producer is closed.
        Duration timeout = settings.attemptTimeout().plus(POLL_WAIT);
        this.poll = new RetryingCaller.Request<>(
                SchedulerServiceGrpc.getPollMessageChecksMethod(),
                PollMessageChecksRequest.newBuilder()
                        .setTopic(template.getTopic())
                        .setProducerGroup(template.getProducerGroup())
                        .setMaxWaitMillis((int) POLL_WAIT.toMillis())
                        .build(),
                RetryingCaller.Route.AnyBroker.ANY,
                true,
                timeout,
                timeout);
    }

    @Override
    public String prepare(ProducerRecord record) {
        if (closed) {
            throw new IllegalStateException("The producer is closed");
        }
        if (!record.topic().equals(template.getTopic())) {
            throw new IllegalArgumentException(
                    "The record has the topic " + record.topic() + ", but the producer has " + template.getTopic());
        }
        TracedRecords traced = new TracedRecords(tracing, "prepare");
        PrepareMessageRequest.Builder request = template.toBuilder()
                .setRecord(traced.add(record))
                .setRequestId(UUID.randomUUID().toString());
        Optional.ofNullable(record.partition()).ifPresent(request::setPartition);
        return Futures.await(
                        traced.endAfter(caller.read(SchedulerServiceGrpc.getPrepareMessageMethod(), request.build())))
                .getId();
    }

    @Override
    public boolean commit(String id) {
        var request = CommitMessageRequest.newBuilder().setId(id).build();
        var response = Futures.await(caller.read(SchedulerServiceGrpc.getCommitMessageMethod(), request));
        return switch (SchedulerConversions.state(response.getState())) {
            case PENDING, DELIVERING, DELIVERED -> true;
            case PREPARED, CANCELLED, DEAD_LETTER, LOST, UNKNOWN -> false;
        };
    }

    @Override
    public boolean rollback(String id) {
        return scheduler.cancel(id) == ScheduledMessage.State.CANCELLED;
    }

    /** Polls for checks until the producer or the client is closed. */
    void poll() {
        if (!closed) {
            Futures.onComplete(
                    caller.call(poll),
                    reply -> caller.executor().execute(() -> onChecks(reply.message())),
                    this::onPollFailed);
        }
    }

    private void onChecks(PollMessageChecksResponse response) {
        lastPollError = null;
        response.getMessagesList().forEach(message -> check(SchedulerConversions.message(message)));
        poll();
    }

    private void onPollFailed(MillraceException failure) {
        if (closed || failure.errorCode() == ErrorCode.CLOSED) {
            return;
        }
        if (failure.errorCode() != lastPollError) {
            LOG.warn(
                    "Cannot poll the checks of group {}, retrying: {}",
                    template.getProducerGroup(),
                    failure.getMessage());
        }
        lastPollError = failure.errorCode();
        timers.schedule(POLL_BACKOFF, this::poll);
    }

    private void check(ScheduledMessage message) {
        checking.lock();
        try {
            if (closed || message.record().isEmpty()) {
                return;
            }
            Decision decision = checker.check(message.id(), message.record().get());
            boolean inTime =
                    switch (decision) {
                        case COMMIT -> commit(message.id());
                        case ROLLBACK -> rollback(message.id());
                        case UNKNOWN -> true;
                    };
            if (!inTime) {
                LOG.warn("The decision {} for half message {} came too late", decision, message.id());
            }
        } catch (Exception | Error e) { // The other messages must still be checked.
            LOG.warn("Check {} of half message {} failed", message.checks(), message.id(), e);
        } finally {
            checking.unlock();
        }
    }

    @Override
    public void close() {
        checking.lock();
        try {
            closed = true;
        } finally {
            checking.unlock();
        }
    }
}
