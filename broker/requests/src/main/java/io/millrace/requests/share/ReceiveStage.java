package io.millrace.requests.share;

import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.AsyncCallback;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.stream.stage.InHandler;
import akka.stream.stage.OutHandler;
import akka.stream.stage.TimerGraphStageLogic;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.ClusterError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.LeasedMessages;
import io.millrace.protocol.v1.QueueSubscribed;
import io.millrace.protocol.v1.QueueSubscription;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.protocol.v1.Settlement;
import io.millrace.requests.consume.OpenStreams;
import io.millrace.requests.memory.ResponseBacklog;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.request.RequestContext;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The stream stage of one {@code Receive} call. It has at most one heartbeat, one batch of settlements and one batch of
 * {@link LeaseRenewals} in flight, and the acquisitions of its {@link AcquisitionWindow}. It acquires messages only
 * while the client has credits and reads its responses. It outlives a broken stream until it has returned the messages
 * that it could not send.
 */
final class ReceiveStage extends GraphStage<FlowShape<ReceiveRequest, ReceiveResponse>> {
    /** The resolution of heartbeats, renewals and retry delays. */
    private static final Duration TICK = Duration.ofMillis(250);

    private static final int HEARTBEAT_TICKS = 12;

    /** How long a stream may last without a subscription, or with failing heartbeats. */
    private static final int TIMEOUT_TICKS = 60;

    /** How long a stopping broker waits for a stream to send its last response, or to leave its group. */
    private static final int STOP_TICKS = 4;

    private static final long REQUEST_TIMEOUT_MILLIS = 10_000;

    private final Inlet<ReceiveRequest> in = Inlet.create("requests");
    private final Outlet<ReceiveResponse> out = Outlet.create("responses");
    private final FlowShape<ReceiveRequest, ReceiveResponse> shape = FlowShape.of(in, out);
    private final ShareApi shares;
    private final RequestContext caller;
    private final ResponseMemoryPool.Account memory;
    private final ResponseBacklog backlog;
    private final OpenStreams streams;

    /** The group's {@code lease.ms} in the latest reply of its coordinator. */
    private final AtomicInteger groupLeaseMillis = new AtomicInteger();

    ReceiveStage(
            ShareApi shares,
            RequestContext caller,
            ResponseMemoryPool.Account memory,
            ResponseBacklog backlog,
            OpenStreams streams) {
        this.shares = shares.reportingLeaseMillis(groupLeaseMillis::set);
        this.caller = caller.withTimeoutMillis(REQUEST_TIMEOUT_MILLIS); // not the deadline of the whole stream
        this.memory = memory;
        this.backlog = backlog;
        this.streams = streams;
    }

    @Override
    public FlowShape<ReceiveRequest, ReceiveResponse> shape() {
        return shape;
    }

    @Override
    public GraphStageLogic createLogic(Attributes attributes) {
        return new Logic();
    }

    /** Returns whether the stream retries after an error. A heartbeat creates an unknown group again. */
    private static boolean isTransient(ApiError error) {
        return error instanceof GroupError.UnknownGroup
                || error instanceof RequestError.OutcomeUnknown
                || !error.describe().retryDelay().isZero();
    }

    private enum Phase {
        JOINING,
        /** The client has not been notified yet. */
        JOINED,
        ACTIVE,
        LEAVING,
        LEFT
    }

    private final class Logic extends TimerGraphStageLogic implements InHandler, OutHandler {
        private final CompletableFuture<Void> ended = new CompletableFuture<>();
        private final StateAllowance allowance = memory.newAllowance();
        private final SettlementQueue settlements = new SettlementQueue();

        /** Runs results inside the stage. Futures complete on other threads, and must not touch its fields. */
        private final AsyncCallback<Runnable> events = createAsyncCallback(event -> {
            event.run();
            advance();
        });

        /** Each message that it has acquired is either sent or returned to the group. */
        private final AcquisitionWindow window =
                new AcquisitionWindow(ThreadLocalRandom.current().nextLong());

        /** The memory of the messages in the latest response. */
        private ResponseMemoryPool.@Nullable Reservation sentMemory;

        /** Null until the client has subscribed. */
        private @Nullable ShareSubscriber subscriber;

        /** The part of the allowance that does not change after the subscription. */
        private long subscriptionBytes;

        /** Replaced when the client subscribes. */
        private LeaseRenewals renewals = new LeaseRenewals(0);

        private Phase phase = Phase.JOINING;

        /** Whether the settlements in flight may be waiting for the group's next commit. */
        private boolean isLingering;

        /** The value in the latest reply to a heartbeat. */
        private boolean hasSpareRetry;

        /** The value that the client has, from the first response on. */
        private boolean sentHasSpareRetry;

        private boolean keepsLeases;
        private boolean heartbeatInFlight;
        private long ticks;
        private long lastHeartbeatTick;
        private long nextHeartbeatTick;
        private long nextAcquireTick;

        /** When the stream ends at the latest, if the broker is stopping. */
        private long stopAtTick = Long.MAX_VALUE;

        /**
         * Whether the latest tick found unsent messages. They are then sent even if an older acquisition is still in
         * flight. That one may be waiting at the coordinator, for example because a failover has changed their order.
         */
        private boolean isOverdue;

        Logic() {
            super(shape);
            setHandler(in, this);
            setHandler(out, this);
        }

        @Override
        public void preStart() {
            // An acquisition can complete after both ports have closed, and its leases must be returned.
            setKeepGoing(true);
            try {
                streams.add(
                        allowance,
                        ended,
                        () -> events.invoke(() -> stopAtTick = Math.min(stopAtTick, ticks + STOP_TICKS)));
            } catch (ApiException full) {
                failStage(full);
                return;
            }
            scheduleWithFixedDelay("tick", TICK, TICK);
            pull(in);
        }

        @Override
        public void onPush() {
            ReceiveRequest request = grab(in);
            try {
                if (request.hasSubscribe() != (subscriber == null)) {
                    throw invalidSubscription("must be set in the first request, and only there");
                } else if (request.hasSubscribe()) {
                    QueueSubscription given = request.getSubscribe();
                    subscriptionBytes = OpenStreams.STREAM_BYTES
                            + given.getSerializedSize()
                            + StateAllowance.heapBytesOf(given.getTopicsList());
                    allowance.resize(subscriptionBytes);
                    renewals = new LeaseRenewals(Integer.toUnsignedLong(given.getAutoRenewMillis()));
                    String id =
                            given.getMemberId().isEmpty() ? UUID.randomUUID().toString() : given.getMemberId();
                    subscriber = new ShareSubscriber(
                            given.getGroup(),
                            id,
                            given.getClientId(),
                            given.getTopicsList(),
                            0,
                            given.getAcceptsKeyRuns());
                }
                keepsLeases = request.getKeepLeases();
                window.onRequest(request);
                settlements.add(request);
                if (!request.getMayLinger()) {
                    endLinger();
                }
                renewals.onSettling(request.getSettlementsList(), nowMillis());
            } catch (ApiException e) {
                abort(e);
            }
            advance();
        }

        @Override
        public void onUpstreamFinish() {
            if (subscriber == null) {
                abort(invalidSubscription("is missing; send it in the first request"));
            }
            endLinger();
            advance();
        }

        @Override
        public void onUpstreamFailure(Throwable cause) {
            abort(cause);
            advance();
        }

        @Override
        public void onPull() {
            if (sentMemory != null) {
                sentMemory.release(); // demand shows that the previous response was sent
                sentMemory = null;
            }
            advance();
        }

        @Override
        public void onDownstreamFinish(Throwable cause) {
            abort(cause);
            advance();
        }

        @Override
        public void onTimer(Object key) {
            ticks++;
            isOverdue = window.hasUnsent();
            if (subscriber == null && ticks >= TIMEOUT_TICKS) {
                abort(invalidSubscription(
                        "did not arrive within " + TICK.toMillis() * TIMEOUT_TICKS + " ms; send it first"));
            } else if (subscriber != null && !isClosed(in)) {
                renewLeases(subscriber);
            }
            advance();
        }

        @Override
        public void postStop() {
            ended.complete(null);
        }

        private ApiException invalidSubscription(String problem) {
            return new RequestError.InvalidRequest("subscribe", problem).asException();
        }

        /** The coordinator applies the lingering acknowledgements of a member at its next heartbeat. */
        private void endLinger() {
            if (isLingering) {
                isLingering = false;
                nextHeartbeatTick = ticks;
            }
        }

        /** Ends the stream without leaving the group, so that the client can settle its leases on a new stream. */
        private void abort(Throwable cause) {
            if (!isClosed(out)) {
                fail(out, cause);
            }
            cancel(in);
        }

        /** Does whatever the current state allows. Every event ends with it. */
        private void advance() {
            // A failure can discard a response that is not sent yet, and demand shows that there is none.
            boolean mayStop = stopAtTick != Long.MAX_VALUE && isAvailable(out) && !isClosed(in);
            if (mayStop || ticks >= stopAtTick) {
                abort(ClusterError.BrokerNotReady.STOPPING.asException());
            }

            ShareSubscriber member = subscriber;
            if (member != null && window.hasUnsent()) {
                for (AcquisitionWindow.Slot unsent : window.removeStale(isClosed(in) ? Long.MAX_VALUE : nowMillis())) {
                    shares.unsentLeases(member, unsent.limits.requestId(), caller)
                            .returnAll(unsent.deliveries());
                    unsent.memory.release();
                }
            }

            if (isClosed(out)) {
                if (window.isEmpty()) {
                    completeStage();
                }
            } else if (member != null) {
                respond(member);
                startRequests(member);
                backlog.setCount((int) (settlements.heapBytes() >> 10)); // the backlog charges 1 KiB per entry
                if (phase == Phase.LEFT && !settlements.hasResults()) {
                    complete(out);
                    advance();
                } else if (!isClosed(in) && !hasBeenPulled(in) && !settlements.isFull()) {
                    pull(in);
                }
            }
        }

        private void respond(ShareSubscriber member) {
            if (!isAvailable(out)) {
                return;
            }
            Optional<AcquisitionWindow.Slot> acquired = window.poll(/* inOrder= */ !isOverdue);
            isOverdue &= window.hasUnsent();
            boolean reportsGroup =
                    phase == Phase.JOINED || (phase == Phase.ACTIVE && hasSpareRetry != sentHasSpareRetry);
            if (!reportsGroup && acquired.isEmpty() && !settlements.hasResults()) {
                return;
            }

            ReceiveResponse.Builder response = ReceiveResponse.newBuilder().addAllResults(settlements.takeResults());
            if (reportsGroup) {
                response.setHasSpareRetry(hasSpareRetry);
                sentHasSpareRetry = hasSpareRetry;
            }
            if (phase == Phase.JOINED) {
                response.setSubscribed(QueueSubscribed.newBuilder().setMemberId(member.memberId()));
                phase = Phase.ACTIVE;
            }
            acquired.ifPresent(slot -> {
                for (Delivery delivery : slot.deliveries()) {
                    LeasedMessages messages = ShareConversions.toProto(delivery, slot.limits.requestId());
                    response.addMessages(messages);
                    renewals.onSent(delivery, nowMillis());
                    messages.getRecordsList().forEach(record -> window.onSent(record.getSerializedSize()));
                }
                var _ = shares.unsentLeases(member, slot.limits.requestId(), caller)
                        .start(slot.deliveries());
                sentMemory = slot.memory;
            });
            shares.remoteCoordinator(member.group(), caller).ifPresent(response::setCoordinator);
            push(out, response.build());
        }

        private void startRequests(ShareSubscriber member) {
            boolean isMember = phase == Phase.JOINING || !isClosed(in) || !settlements.isSettled();
            if (isMember && !heartbeatInFlight && ticks >= nextHeartbeatTick) {
                heartbeat(member);
            }
            if (phase != Phase.ACTIVE) {
                return;
            }
            List<Settlement> batch = settlements.nextBatch();
            if (!batch.isEmpty()) {
                settle(member, batch);
            }

            if (!isClosed(in)) {
                for (var limits = nextLimits(member); limits.isPresent(); limits = nextLimits(member)) {
                    AcquisitionWindow.Slot slot = window.add(limits.get(), memory.newReservation());
                    acquire(slot, () -> shares.acquire(member, slot.limits, caller, slot.memory));
                }
            } else if (settlements.isSettled() && !heartbeatInFlight) {
                // Leaving earlier would return the leases that are being settled, or let a late heartbeat rejoin.
                phase = Phase.LEAVING;
                send(
                        () -> keepsLeases
                                ? CompletableFuture.completedFuture(true)
                                : shares.leave(member.group(), member.memberId(), /* keepsLeases= */ false, caller)
                                        .thenApply(_ -> true),
                        left -> phase = Phase.LEFT,
                        this::abort);
            }
        }

        private void heartbeat(ShareSubscriber member) {
            heartbeatInFlight = true;
            send(
                    () -> {
                        shares.requireAnyTopic(member, caller);
                        return shares.heartbeat(member, caller);
                    },
                    joined -> {
                        boolean ready = joined.getReady();
                        hasSpareRetry = joined.getHasSpareRetry();
                        heartbeatInFlight = false;
                        nextHeartbeatTick = ticks + (ready ? HEARTBEAT_TICKS : 1);
                        lastHeartbeatTick = ticks;
                        phase = ready && phase == Phase.JOINING ? Phase.JOINED : phase;
                    },
                    thrown -> {
                        heartbeatInFlight = false;
                        nextHeartbeatTick = ticks + 1;
                        if (ticks - lastHeartbeatTick >= TIMEOUT_TICKS) {
                            abort(thrown); // another broker may be able to reach the coordinator
                        } else {
                            abortUnlessTransient(thrown);
                        }
                    });
        }

        private Optional<AcquireLimits> nextLimits(ShareSubscriber member) {
            boolean mayAcquire = !isClosed(in) && isAvailable(out) && ticks >= nextAcquireTick;
            return mayAcquire
                    ? window.nextLimits().filter(limits -> window.isEmpty() || !shares.isThrottled(member, caller))
                    : Optional.empty();
        }

        /**
         * Sends settlements together with the next acquisition, so that a job takes one commit. If a request is already
         * waiting, the coordinator serves that one in the commit of the settlements.
         */
        private void settle(ShareSubscriber member, List<Settlement> batch) {
            Optional<AcquireLimits> limits = window.isEmpty() ? nextLimits(member) : Optional.empty();
            if (limits.isEmpty()) {
                boolean mayLinger = settlements.mayLinger() && !isClosed(in);
                isLingering = mayLinger;
                send(
                        () -> mayLinger
                                ? shares.settleLingering(member, batch, caller)
                                : shares.settle(member.group(), member.memberId(), batch, /* kafka= */ false, caller),
                        errors -> onSettled(batch, errors),
                        this::abort);
                return;
            }

            AcquisitionWindow.Slot slot = window.add(limits.get(), memory.newReservation());
            CompletionStage<ShareApi.Exchange> exchange = CompletableFuture.completedFuture(shares)
                    .thenApply(api ->
                            api.settleAndAcquire(member, batch, /* kafka= */ false, slot.limits, caller, slot.memory));
            send(
                    () -> exchange.thenCompose(ShareApi.Exchange::settled),
                    errors -> onSettled(batch, errors),
                    this::abort);
            acquire(slot, () -> exchange.thenCompose(ShareApi.Exchange::acquired));
        }

        private void onSettled(List<Settlement> batch, List<SettlementError> errors) {
            isLingering = false;
            settlements.complete(errors);
            renewals.onSettled(batch, errors, groupLeaseMillis.get(), nowMillis());
        }

        /**
         * Charges the memory of the renewals, and sends those that are due. They do not wait behind the client's
         * settlements, and their order does not matter, because a renewal cannot bring back a lease that has ended.
         */
        private void renewLeases(ShareSubscriber member) {
            try {
                allowance.resize(subscriptionBytes + renewals.heapBytes());
            } catch (ApiException full) {
                abort(full);
                return;
            }
            List<Settlement> batch = renewals.nextBatch(nowMillis());
            if (!batch.isEmpty()) {
                send(
                        () -> shares.settle(member.group(), member.memberId(), batch, /* kafka= */ false, caller),
                        errors -> renewals.complete(errors, ReceiveStage::isTransient),
                        this::abort);
            }
        }

        private void acquire(AcquisitionWindow.Slot slot, Supplier<CompletionStage<List<Delivery>>> request) {
            send(
                    request,
                    deliveries -> {
                        window.complete(slot, deliveries, nowMillis());
                        if (deliveries.isEmpty()) {
                            slot.memory.release();
                        }
                    },
                    thrown -> {
                        window.complete(slot, List.of(), nowMillis());
                        nextAcquireTick = ticks + 1;
                        nextHeartbeatTick = ticks; // the coordinator may have changed
                        abortUnlessTransient(thrown);
                    });
        }

        private long nowMillis() {
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
        }

        private void abortUnlessTransient(Throwable thrown) {
            if (!(thrown instanceof ApiException known && isTransient(known.error()))) {
                abort(thrown);
            }
        }

        private <R> void send(Supplier<CompletionStage<R>> request, Consumer<R> onResult, Consumer<Throwable> onError) {
            var _ = CompletableFuture.completedFuture(request)
                    .thenCompose(Supplier::get)
                    .whenComplete((result, thrown) -> events.invoke(() -> {
                        if (thrown == null) {
                            onResult.accept(result);
                        } else {
                            onError.accept(ApiException.unwrap(thrown));
                        }
                    }));
        }
    }
}
