package io.millrace.client.internal.scheduler;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.client.scheduler.Scheduler;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CommitMessageRequest;
import io.millrace.protocol.v1.PollMessageChecksRequest;
import io.millrace.protocol.v1.PollMessageChecksRequest.UndecidedCheck;
import io.millrace.protocol.v1.PollMessageChecksResponse;
import io.millrace.protocol.v1.PrepareMessageRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The implementation of {@link HalfMessageProducer}. Thread-safe.
 *
 * <p>A check that a poll has taken is hidden for its interval, so the producer takes one at a time and runs it at once.
 * When none is due, it waits with a poll that takes nothing. Closing can abandon that poll, and it needs no thread.
 */
final class DefaultHalfMessageProducer implements HalfMessageProducer {
    private static final Logger LOG = LoggerFactory.getLogger(DefaultHalfMessageProducer.class);
    private static final Duration POLL_WAIT = Duration.ofSeconds(1);

    private static final Duration POLL_BACKOFF = Duration.ofSeconds(1);

    private final PrepareMessageRequest template;
    private final Checker checker;
    private final Scheduler scheduler;
    private final RetryingCaller caller;
    private final Timers timers;
    private final ClientSettings settings;
    private final Consumer<DefaultHalfMessageProducer> onClosed;
    private final ThrottledLog pollLog;
    private final ThrottledLog checkLog;
    private final ThrottledLog lateLog;

    // Guarded by this object's lock.
    private final List<UndecidedCheck> undecided = new ArrayList<>();
    private State state = State.OPEN;
    private boolean pollFailed;
    private @Nullable Thread checkingThread;

    /** Whether a check is being taken or run. */
    private boolean busy;

    private enum State {
        OPEN,
        /** The current check may finish, but no other is taken. */
        CLOSING,
        /** The current check has exceeded the shutdown timeout, and its decision is ignored. */
        ABANDONED
    }

    DefaultHalfMessageProducer(
            PrepareMessageRequest template,
            Checker checker,
            Scheduler scheduler,
            ClientSettings settings,
            RetryingCaller caller,
            Timers timers,
            Consumer<DefaultHalfMessageProducer> onClosed) {
        this.template = template;
        this.checker = checker;
        this.scheduler = scheduler;
        this.caller = caller;
        this.timers = timers;
        this.settings = settings;
        this.onClosed = onClosed;
        this.pollLog = new ThrottledLog(DefaultHalfMessageProducer.class, timers);
        this.checkLog = new ThrottledLog(DefaultHalfMessageProducer.class, timers);
        this.lateLog = new ThrottledLog(DefaultHalfMessageProducer.class, timers);
    }

    @Override
    public String prepare(ProducerRecord record) {
        if (state() != State.OPEN) {
            throw new IllegalStateException("The producer is closed");
        }
        if (!record.topic().equals(template.getTopic())) {
            throw new IllegalArgumentException(
                    "The record has the topic " + record.topic() + ", but the producer has " + template.getTopic());
        }
        TracedRecords traced = new TracedRecords(settings.tracing(), "prepare");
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

    private synchronized State state() {
        return state;
    }

    /** Starts the loop that waits for checks, takes them and runs them, until the producer is closed. */
    void awaitChecks() {
        poll(false);
    }

    private void poll(boolean takes) {
        var request = PollMessageChecksRequest.newBuilder()
                .setTopic(template.getTopic())
                .setProducerGroup(template.getProducerGroup())
                .setMaxMessages(takes ? 1 : 0)
                .setMaxWaitMillis(takes ? 0 : (int) POLL_WAIT.toMillis());
        synchronized (this) {
            setBusy(takes && state == State.OPEN);
            if (state != State.OPEN) {
                return;
            }
            request.addAllUndecided(undecided);
        }
        // The call has time for only one full attempt, so that its retries end soon after the producer is closed.
        Duration timeout = settings.attemptTimeout().plus(POLL_WAIT);
        var call = new RetryingCaller.Request<>(
                SchedulerServiceGrpc.getPollMessageChecksMethod(),
                request.build(),
                RetryingCaller.Route.AnyBroker.ANY,
                true,
                timeout,
                timeout);
        Futures.onComplete(
                caller.call(call),
                reply -> caller.executor().execute(() -> onPolled(reply.message(), takes)),
                this::onPollFailed);
    }

    private void onPolled(PollMessageChecksResponse response, boolean took) {
        synchronized (this) {
            if (state == State.ABANDONED || (state == State.CLOSING && !took)) {
                return;
            }
            if (pollFailed) {
                LOG.info(
                        "Producer group {} polls the checks of topic {} again",
                        template.getProducerGroup(),
                        template.getTopic());
            }
            pollFailed = false;
            undecided.clear();
            checkingThread = Thread.currentThread();
            setBusy(true);
        }
        try {
            response.getMessagesList().forEach(message -> check(SchedulerConversions.message(message)));
        } finally {
            synchronized (this) {
                checkingThread = null;
            }
            poll(!took || response.getMessagesCount() > 0);
        }
    }

    private void onPollFailed(MillraceException failure) {
        synchronized (this) {
            setBusy(false);
            if (state != State.OPEN || failure.errorCode() == ErrorCode.CLOSED) {
                return;
            }
            pollFailed |= pollLog.warn(
                    "Producer group {} cannot poll the checks of topic {}, retrying: {}",
                    template.getProducerGroup(),
                    template.getTopic(),
                    failure.getMessage());
        }
        timers.schedule(POLL_BACKOFF, this::awaitChecks);
    }

    private synchronized void setBusy(boolean isBusy) {
        busy = isBusy;
        notifyAll();
    }

    private void check(ScheduledMessage message) {
        if (state() == State.ABANDONED || message.record().isEmpty()) {
            return;
        }
        Decision decision = runChecker(message, message.record().get());
        // An interrupt that the checker has left behind would fail the next call.
        var _ = Thread.interrupted();
        synchronized (this) {
            if (state == State.ABANDONED) {
                return;
            } else if (decision == Decision.UNKNOWN) {
                undecided.add(UndecidedCheck.newBuilder()
                        .setId(message.id())
                        .setChecks(message.checks())
                        .build());
                return;
            }
        }
        try {
            boolean inTime = decision == Decision.COMMIT ? commit(message.id()) : rollback(message.id());
            if (!inTime) {
                lateLog.warn("The decision {} for half message {} came too late", decision, message.id());
            }
        } catch (MillraceException e) { // The check is not reported as undecided, so the broker repeats it.
            checkLog.warn(
                    "Cannot send the decision {} for half message {}: {}", decision, message.id(), e.getMessage());
        }
    }

    private Decision runChecker(ScheduledMessage message, ProducerRecord record) {
        // The message has no offset or timestamp before its delivery.
        var traced = new ConsumerRecord(
                new TopicPartition(message.topic(), message.partition()),
                -1,
                -1,
                record.key(),
                record.value(),
                record.headers());
        try (Tracing.Processing span =
                settings.tracing().startProcess(template.getProducerGroup(), List.of(traced), message.checks())) {
            try {
                return Objects.requireNonNull(checker.check(message.id(), record), "The checker returned null");
            } catch (Exception | Error e) { // The other messages must still be checked.
                span.fail(e);
                checkLog.warn("Check {} of half message {} failed", message.checks(), message.id(), e);
                return Decision.UNKNOWN;
            }
        }
    }

    /** Stops taking checks. */
    synchronized void beginClose() {
        if (state == State.OPEN) {
            state = State.CLOSING;
        }
    }

    @Override
    public void close() {
        close(settings.shutdownTimeout());
    }

    @Override
    public void close(Duration timeout) {
        close(CloseDeadline.after(timeout));
    }

    synchronized void close(CloseDeadline deadline) {
        beginClose();
        if (!Thread.currentThread().equals(checkingThread)) { // A checker cannot wait for itself.
            awaitCheckEnd(deadline);
        }
        onClosed.accept(this);
    }

    private synchronized void awaitCheckEnd(CloseDeadline deadline) {
        try {
            while (busy
                    && state == State.CLOSING
                    && !deadline.remainingForHandlers().isZero()) {
                TimeUnit.NANOSECONDS.timedWait(
                        this, deadline.remainingForHandlers().toNanos());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (busy && state == State.CLOSING) {
            state = State.ABANDONED;
            LOG.warn(
                    "Interrupting a check of producer group {} to close it (shutdownTimeout)",
                    template.getProducerGroup());
            if (checkingThread != null) {
                checkingThread.interrupt();
            }
        }
    }
}
