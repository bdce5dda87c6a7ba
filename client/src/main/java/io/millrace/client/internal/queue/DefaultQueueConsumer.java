package io.millrace.client.internal.queue;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.Durations;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.queue.MessageHandler;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueConsumerStats;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.v1.LeasedMessages;
import io.millrace.protocol.v1.QueueSubscription;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.protocol.v1.Settlement;
import io.millrace.protocol.v1.Settlement.Action;
import io.millrace.protocol.v1.SettlementResult;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The implementation of {@link QueueConsumer}. An event changes the state under the lock and schedules {@link #flush},
 * so that events that are close together share one request. The application's futures complete outside the lock.
 *
 * <p>Invariant: the leased messages and the unused credits together never exceed {@link QueueSettings#inFlightMax}.
 */
public final class DefaultQueueConsumer implements QueueConsumer {
    private static final Logger LOG = LoggerFactory.getLogger(DefaultQueueConsumer.class);

    /** The resolution of renewals and timeouts. The timer runs only while messages are leased. */
    private static final Duration TICK = Duration.ofMillis(100);

    private static final int CREDITS_MAX = 1_000_000;

    /** The total capacity of the receive windows of one client. */
    private static final int CLIENT_BUFFER_BYTES = 16 << 20;

    private enum State {
        OPEN,
        /** Waiting for running handlers. */
        DRAINING,
        /** Waiting for confirmations, and then for the end of the stream. */
        LEAVING
    }

    private record Demand(int messagesMax, CompletableFuture<List<QueueMessage>> result) {}

    final Object lock = new Object();
    final ReceiveWindow window = new ReceiveWindow(CLIENT_BUFFER_BYTES);
    final ThrottledLog handlerFailures;
    final ThrottledLog leaseFailures;

    /** The number of messages that the application has received and still holds. */
    int inProgress;

    private final String group;
    private final QueueSettings settings;
    private final ClientSettings clientSettings;
    private final Executor executor;
    private final Timers timers;
    private final QueueConnection connection;
    private final SettlementQueue settlements;
    private final PrefetchSizer prefetch;
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private final CompletableFuture<Void> closing = new CompletableFuture<>();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private final Set<Delivery> leased = new LinkedHashSet<>();
    /** The leased messages that the application has not received. */
    private final Deque<Delivery> buffered = new ArrayDeque<>();

    /** The messages of key runs that wait for the acknowledgement of the previous one. They are not buffered yet. */
    private final Set<Delivery> blocked = new HashSet<>();

    private final Deque<Demand> demands = new ArrayDeque<>();
    /** The completions of the application's futures, which the next flush runs. */
    private final List<Runnable> completions = new ArrayList<>();

    /** The number of settlements that brokers have confirmed. */
    private final Map<Action, Long> confirmed = new EnumMap<>(Action.class);

    private long received;
    private State state = State.OPEN;

    /**
     * The part of the latest request that the application has not got. It may come back for these messages much later,
     * for example if it polls with a timeout of zero, so they do not count as prefetched.
     */
    private int unfilled;

    /** Whether the latest request has got no message. */
    private boolean isUnserved;

    /** Whether the application has taken messages since the last grant. A stalled application does not prefetch. */
    private boolean consumed;

    private boolean consumedSinceTick;
    private boolean hasEndedLinger;
    private boolean flushScheduled;
    private boolean tickScheduled;
    private volatile @Nullable HandlerPool handlers;
    private volatile @Nullable MillraceException failure;

    DefaultQueueConsumer(
            String group,
            QueueSettings settings,
            ClientSettings clientSettings,
            QueueConnection.Connector connector,
            Executor executor,
            Timers timers,
            RandomGenerator random) {
        this.group = group;
        this.settings = settings;
        this.clientSettings = clientSettings;
        this.executor = executor;
        this.timers = timers;
        this.handlerFailures = new ThrottledLog(Delivery.class, timers);
        this.leaseFailures = new ThrottledLog(Delivery.class, timers);
        IntFunction<Duration> backoff = failures -> clientSettings.retryPolicy().backoff(failures, random);
        this.settlements = new SettlementQueue(timers, backoff);
        this.prefetch = new PrefetchSizer(settings.prefetch(), settings.keyRuns(), timers.nanoTime());
        this.connection =
                new QueueConnection(lock, group, clientSettings, connector, timers, backoff, new StreamEvents());
        connection.connect();
    }

    /** Creates a consumer, which joins its group in the background. */
    public static DefaultQueueConsumer open(
            String group,
            List<String> topics,
            QueueSettings settings,
            ClientSettings clientSettings,
            RetryingCaller caller,
            Timers timers,
            RandomGenerator random) {
        if (group.isEmpty() || topics.isEmpty()) {
            throw new IllegalArgumentException("A queue consumer needs a group name and at least one topic");
        }
        QueueSubscription subscription = QueueSubscription.newBuilder()
                .setGroup(group)
                .addAllTopics(topics)
                .setAcceptsKeyRuns(settings.keyRuns())
                .build();
        QueueConnection.Connector connector = QueueConnection.connector(subscription, clientSettings, caller, timers);
        return new DefaultQueueConsumer(group, settings, clientSettings, connector, caller.executor(), timers, random);
    }

    /** Limits this consumer to an equal share of the client's buffer, so that a slow one cannot starve the others. */
    public void shareBuffer(int consumers) {
        synchronized (lock) {
            window.resize(CLIENT_BUFFER_BYTES / consumers);
            scheduleFlush();
        }
    }

    /** Runs the action once this consumer has started to close. Its handlers may still be running. */
    public void whenClosing(Runnable action) {
        var _ = closing.thenRun(action);
    }

    /** Runs the action once this consumer is closed. */
    public void whenClosed(Runnable action) {
        var _ = closed.thenRun(action);
    }

    @Override
    public CompletableFuture<Void> ready() {
        return ready.copy();
    }

    @Override
    public List<QueueMessage> receive(int messagesMax, Duration timeout) {
        CompletableFuture<List<QueueMessage>> result = receiveAsync(messagesMax, timeout.isPositive());
        try {
            return Futures.await(result.completeOnTimeout(
                    List.of(), Durations.bounded(timeout).toNanos(), TimeUnit.NANOSECONDS));
        } catch (MillraceException e) {
            // Messages that arrived together with an interrupt are still returned.
            if (result.cancel(false) || result.isCompletedExceptionally()) {
                throw e;
            }
            return result.join();
        }
    }

    @Override
    public CompletableFuture<List<QueueMessage>> receiveAsync(int messagesMax) {
        return receiveAsync(messagesMax, /* waits= */ true);
    }

    private CompletableFuture<List<QueueMessage>> receiveAsync(int messagesMax, boolean waits) {
        var onReceived = clientSettings.tracing().startReceive(group);
        CompletableFuture<List<QueueMessage>> result = request(messagesMax, waits);
        var _ = result.thenAccept(messages -> {
            if (!messages.isEmpty()) {
                onReceived.accept(messages.stream().map(QueueMessage::record).toList());
            }
        });
        return result; // Not the dependent stage, because cancelling must withdraw the request.
    }

    /** Like {@link #receiveAsync}, without a receive span. */
    CompletableFuture<List<QueueMessage>> request(int messagesMax) {
        return request(messagesMax, /* waits= */ true);
    }

    private CompletableFuture<List<QueueMessage>> request(int messagesMax, boolean waits) {
        if (messagesMax < 1) {
            throw new IllegalArgumentException("messagesMax is " + messagesMax + ", but must be at least 1");
        }
        synchronized (lock) {
            if (state != State.OPEN) {
                return CompletableFuture.failedFuture(closeCause());
            }
            prefetch.onRequest(waits ? 0 : messagesMax);
            unfilled = messagesMax;
            isUnserved = true;
            demands.removeIf(demand -> demand.result().isDone());
            List<Delivery> available = demands.isEmpty() ? take(messagesMax) : List.of();
            CompletableFuture<List<QueueMessage>> result = new CompletableFuture<>();
            if (available.isEmpty()) {
                demands.add(new Demand(messagesMax, result));
            } else {
                result.complete(List.copyOf(available));
            }
            scheduleFlush();
            return result;
        }
    }

    @Override
    public void process(MessageHandler handler) {
        CompletableFuture<Void> done = processAsync(handler);
        try {
            Futures.await(done);
        } finally {
            close();
        }
    }

    @Override
    public CompletableFuture<Void> processAsync(MessageHandler handler) {
        synchronized (lock) {
            if (handlers != null) {
                throw new IllegalStateException("This queue consumer already has a handler");
            }
            handlers = new HandlerPool(
                    settings.workers(),
                    this,
                    handler,
                    thrown -> fail(new MillraceException(
                            ErrorCode.INTERNAL_ERROR,
                            "a worker has failed: " + thrown,
                            Map.of(),
                            false,
                            null,
                            thrown)));
        }
        ClientThreads.keepJvmAliveUntil(closed);
        return closed.thenRun(() -> {
            if (failure != null) {
                throw failure;
            }
        });
    }

    @Override
    public QueueConsumerStats stats() {
        synchronized (lock) {
            return new QueueConsumerStats(
                    received,
                    confirmed.getOrDefault(Action.ACKNOWLEDGE, 0L),
                    confirmed.getOrDefault(Action.RELEASE, 0L),
                    confirmed.getOrDefault(Action.REJECT, 0L),
                    leased.size(),
                    confirmed.getOrDefault(Action.POSTPONE, 0L));
        }
    }

    @Override
    public CompletableFuture<Void> closeAsync() {
        return closeAsync(settings.shutdownTimeout());
    }

    @Override
    public CompletableFuture<Void> closeAsync(Duration timeout) {
        beginClose(CloseDeadline.after(timeout));
        return closed.copy();
    }

    @Override
    public void close() {
        close(settings.shutdownTimeout());
    }

    @Override
    public void close(Duration timeout) {
        close(CloseDeadline.after(timeout));
    }

    public void close(CloseDeadline deadline) {
        beginClose(deadline);
        if (!isInHandler() && !Futures.awaitDone(closed, deadline.remaining())) {
            abandon(); // The client may stop its timers next.
        }
    }

    /** Throws if a handler is the caller, because closing the client would drop its acknowledgement. */
    public void checkNotInHandler() {
        if (isInHandler()) {
            throw new IllegalStateException("A message handler cannot close the client. Close the queue consumer");
        }
    }

    private boolean isInHandler() {
        return handlers != null && handlers.ownsCurrentThread();
    }

    /** Starts to close this consumer. The earliest deadline of all calls applies. */
    public void beginClose(CloseDeadline deadline) {
        synchronized (lock) {
            timers.schedule(deadline.remainingForHandlers(), this::leave);
            timers.schedule(deadline.remaining(), this::abandon);
            if (state != State.OPEN) {
                scheduleFlush(); // The caller may be a callback that blocks the current flush.
                return;
            }
            state = State.DRAINING;
            MillraceException cause = closeCause();
            completions.add(() -> closing.complete(null));
            completions.add(() -> ready.completeExceptionally(cause));
            demands.forEach(demand -> completions.add(() -> demand.result().completeExceptionally(cause)));
            demands.clear();
            if (handlers == null) {
                leave();
            } else {
                var _ = handlers.stopped().thenRun(this::leave);
                scheduleFlush();
            }
        }
    }

    private void leave() {
        synchronized (lock) {
            if (state == State.LEAVING) {
                return;
            }
            state = State.LEAVING;
            MillraceException cause = closeCause();
            if (connection.stream() == null && failure == null) {
                // Without a stream, the consumer cannot leave the group. These settlements make it wait for the next
                // one.
                List.copyOf(buffered).forEach(delivery -> delivery.giveBack(cause));
            }
            List.copyOf(leased).forEach(delivery -> delivery.abandon(cause));
            buffered.clear();
            if (handlers != null && !handlers.stopped().isDone()) {
                LOG.warn("Interrupting the handlers of share group {}: {}", group, cause.getMessage());
                handlers.interrupt();
            }
            scheduleFlush();
        }
    }

    /** Ends the closing without waiting for the broker any longer. */
    private void abandon() {
        synchronized (lock) {
            leave();
            sendRequest();
            connection.close(clientSettings.attemptTimeout(), () -> {});
            settlements.onDisconnected();
            settlements.failOlderThan(Duration.ZERO, this::closeCause);
            completions.add(() -> closed.complete(null));
            scheduleFlush();
        }
    }

    private void fail(MillraceException cause) {
        synchronized (lock) {
            if (failure == null) {
                failure = cause;
                LOG.error("The consumer of share group {} has stopped: {}", group, cause.getMessage());
            }
            beginClose(CloseDeadline.after(settings.shutdownTimeout()));
        }
    }

    private MillraceException closeCause() {
        return failure != null
                ? failure
                : new MillraceException(ErrorCode.CLOSED, "the queue consumer is closed", Map.of());
    }

    Tracing.Processing startSpan(QueueMessage message) {
        return clientSettings.tracing().startProcess(group, List.of(message.record()), message.deliveryCount());
    }

    long nanoTime() {
        return timers.nanoTime();
    }

    /** Queues a settlement. The callback runs under the lock, before the returned future completes. */
    CompletableFuture<Void> submit(
            Settlement action, long offset, boolean mayLinger, Consumer<Optional<MillraceException>> onResult) {
        CompletableFuture<Void> result = new CompletableFuture<>();
        settlements.add(action, offset, mayLinger, error -> {
            if (error.isEmpty()) {
                confirmed.merge(action.getAction(), 1L, Long::sum);
            }
            onResult.accept(error);
            completions.add(() -> error.ifPresentOrElse(result::completeExceptionally, () -> result.complete(null)));
        });
        scheduleFlush();
        return result;
    }

    void forget(Delivery delivery) {
        leased.remove(delivery);
        blocked.remove(delivery);
        delivery.setInWindow(false);
    }

    /** Lets the application take the next message of a key run. */
    void unblock(Delivery successor) {
        if (blocked.remove(successor)) {
            buffered.add(successor);
        }
    }

    private List<Delivery> take(int messagesMax) {
        List<Delivery> taken = new ArrayList<>();
        long nowNanos = nanoTime();
        while (taken.size() < messagesMax && !buffered.isEmpty()) {
            Delivery next = buffered.removeFirst();
            if (next.startProcessing(nowNanos)) {
                taken.add(next);
                consumed = true;
                consumedSinceTick = true;
            }
        }
        if (!taken.isEmpty()) {
            unfilled = Math.max(0, unfilled - taken.size());
            isUnserved = false;
            prefetch.onTaken(taken.size(), nowNanos);
        }
        return taken;
    }

    private void reportLoad() {
        if (demands.isEmpty() && (isUnserved || (unfilled > 0 && inProgress == 0))) {
            prefetch.onPaused(nanoTime());
        } else {
            prefetch.onLoad(inProgress, demands.size(), nanoTime());
        }
    }

    private void scheduleFlush() {
        reportLoad();
        if (!flushScheduled) {
            flushScheduled = true;
            executor.execute(this::flush);
        }
    }

    /** Serves the waiting receivers, sends credits and settlements, and completes futures. */
    private void flush() {
        List<Runnable> due;
        synchronized (lock) {
            flushScheduled = false;
            serveDemands();
            sendRequest();
            reportLoad();
            if (state == State.LEAVING && settlements.isEmpty()) {
                completions.add(this::disconnect); // Last, so that closing completes after the confirmations.
            } else if (!tickScheduled && !(leased.isEmpty() && settlements.isEmpty())) {
                tickScheduled = true;
                timers.schedule(TICK, this::tick);
            }
            due = List.copyOf(completions);
            completions.clear();
        }
        due.forEach(Runnable::run);
    }

    private void disconnect() {
        synchronized (lock) {
            connection.close(clientSettings.attemptTimeout(), () -> executor.execute(() -> closed.complete(null)));
        }
    }

    private void serveDemands() {
        while (!demands.isEmpty() && !buffered.isEmpty()) {
            Demand demand = demands.getFirst();
            List<Delivery> taken = demand.result().isDone() ? List.of() : take(demand.messagesMax());
            if (!taken.isEmpty() || demand.result().isDone()) {
                demands.removeFirst();
                completions.add(() -> {
                    if (!demand.result().complete(List.copyOf(taken))) {
                        putBack(taken);
                    }
                });
            }
        }
    }

    /** Returns the messages of a request that was withdrawn just before it completed. */
    private void putBack(List<Delivery> taken) {
        synchronized (lock) {
            for (int i = taken.size() - 1; i >= 0; i--) {
                buffered.addFirst(taken.get(i));
                taken.get(i).putBack();
                unfilled++;
                isUnserved = true;
            }
            scheduleFlush();
        }
    }

    private void sendRequest() {
        var stream = connection.stream();
        if (stream == null) {
            return;
        }
        long nowNanos = nanoTime();
        boolean isOpen = state == State.OPEN;
        // The next delivery ends the linger, so the broker must be able to make it without a result.
        ReceiveRequest.Builder request = ReceiveRequest.newBuilder()
                .setMayLinger(isOpen && window.isOpen() && !prefetch.needsRoundTrip(nowNanos));
        boolean endsLinger = !isOpen && settlements.isLingering() && !hasEndedLinger;
        hasEndedLinger |= endsLinger;
        settlements.drainTo(request);
        if (window.addTo(request, takeNeed(nowNanos), endsLinger || request.getSettlementsCount() > 0)) {
            stream.send(request.build());
        }
    }

    private ReceiveWindow.Need takeNeed(long nowNanos) {
        boolean mayGrow = state == State.OPEN && !settlements.isRepeatingReturn() && (consumed || !demands.isEmpty());
        // A withdrawn request counts once. Otherwise, polling with a timeout of zero would never get a message.
        long demanded = demands.stream().mapToLong(Demand::messagesMax).sum();
        demands.removeIf(demand -> demand.result().isDone());
        consumed = false;
        // Blocked messages fill the prefetch, but an idle worker still asks for a message of another key.
        long wanted = demanded + Math.max(0, prefetch.size(nowNanos) - blocked.size()) - buffered.size();
        int allowed = Math.clamp(settings.inFlightMax() - leased.size(), 0, CREDITS_MAX);
        // After an empty poll, the application may pause, so this is the last chance to fill the prefetch.
        long awaited = isUnserved && prefetch.reserve() > 0 ? wanted : demanded - buffered.size();
        // While the latest request waits, its unfilled part is already in the demand.
        long accepted = demanded > 0 ? wanted : wanted + unfilled;
        return new ReceiveWindow.Need(
                mayGrow,
                Math.clamp(awaited, 0, allowed),
                Math.clamp(wanted, 0, allowed),
                Math.clamp(accepted, 0, allowed));
    }

    private void tick() {
        synchronized (lock) {
            tickScheduled = false;
            long nowNanos = nanoTime();
            if (consumedSinceTick) {
                buffered.forEach(delivery -> delivery.restartTimeout(nowNanos));
                blocked.forEach(delivery -> delivery.restartTimeout(nowNanos));
                consumedSinceTick = false;
            }
            List.copyOf(leased).forEach(delivery -> delivery.onTick(nowNanos, settings.processingTimeout()));
            returnOverdue(nowNanos);
            buffered.removeIf(delivery -> !delivery.isHeld());
            expireSettlements();
            var stream = connection.stream();
            if (stream != null && settlements.isOverdue(clientSettings.attemptTimeout())) {
                stream.cancel("Timed out waiting for the result of a settlement");
            }
            scheduleFlush();
        }
    }

    /** Returns the prefetched messages that wait because the application has become slower. */
    private void returnOverdue(long nowNanos) {
        List<Delivery> overdue = buffered.stream()
                .skip((long) unfilled + prefetch.reserve())
                .filter(delivery -> prefetch.isOverdue(delivery.bufferedAtNanos(), nowNanos))
                .toList();
        if (!overdue.isEmpty()) {
            var cause = new MillraceException(
                    ErrorCode.LEASE_EXPIRED, "the prefetched message has returned to its group", Map.of());
            overdue.forEach(delivery -> delivery.giveBack(cause));
        }
    }

    private void expireSettlements() {
        Duration timeout = clientSettings.timeout();
        settlements.failOlderThan(
                timeout,
                () -> new MillraceException(
                        ErrorCode.REQUEST_TIMED_OUT,
                        "no broker confirmed the settlement within " + timeout.toMillis() + " ms",
                        Map.of()));
    }

    private final class StreamEvents implements QueueConnection.Listener {
        @Override
        public void onConnected(ReceiveResponse firstResponse) {
            prefetch.setHasSpareRetry(firstResponse.getHasSpareRetry());
            completions.add(() -> ready.complete(null));
            scheduleFlush();
        }

        @Override
        public void onResponse(ReceiveResponse response) {
            if (response.hasHasSpareRetry()) {
                prefetch.setHasSpareRetry(response.getHasSpareRetry());
            }
            for (SettlementResult result : response.getResultsList()) {
                settlements.onResult(result).ifPresent(nanos -> prefetch.onRoundTrip(nanos, nanoTime()));
            }
            for (LeasedMessages messages : response.getMessagesList()) {
                settlements.onLeased(messages);
                if (state != State.LEAVING) {
                    List<Delivery> deliveries = Delivery.listOf(DefaultQueueConsumer.this, messages);
                    received += deliveries.size();
                    leased.addAll(deliveries);
                    int available = messages.getIsKeyRun() ? 1 : deliveries.size();
                    buffered.addAll(deliveries.subList(0, available));
                    blocked.addAll(deliveries.subList(available, deliveries.size()));
                    for (Delivery delivery : deliveries) {
                        window.onReceived(delivery.sizeBytes());
                        delivery.setInWindow(true);
                    }
                }
            }
            scheduleFlush();
        }

        @Override
        public void onDisconnected() {
            window.onDisconnected();
            settlements.onDisconnected();
            expireSettlements();
        }

        @Override
        public void onFailed(MillraceException cause) {
            fail(cause);
            leave();
            settlements.failOlderThan(Duration.ZERO, () -> cause);
            scheduleFlush();
        }
    }
}
