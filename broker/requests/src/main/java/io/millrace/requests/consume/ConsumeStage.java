package io.millrace.requests.consume;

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
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.LeaveGroupResponse;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.requests.fetch.FetchApi;
import io.millrace.requests.fetch.ReadContext;
import io.millrace.requests.group.GroupApi;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.memory.ResponseBacklog;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.RequestContext;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The stream stage that runs a {@link ConsumeSession}. It outlives a failed or cancelled stream until the session has
 * finished its commits and left the group. Demand for a response is taken as the sign that the previous one was sent.
 */
final class ConsumeStage extends GraphStage<FlowShape<ConsumeRequest, ConsumeResponse>> {
    /** The resolution of the session's deadlines and retry delays. */
    private static final Duration TICK = Duration.ofMillis(250);

    private static final long SUBSCRIBE_TIMEOUT_MILLIS = 30_000;

    private final Inlet<ConsumeRequest> in = Inlet.create("requests");
    private final Outlet<ConsumeResponse> out = Outlet.create("responses");
    private final FlowShape<ConsumeRequest, ConsumeResponse> shape = FlowShape.of(in, out);

    private final GroupApi groups;
    private final FetchApi fetchApi;
    private final ExceptionMapper errors;
    private final RequestContext caller;
    private final ResponseMemoryPool.Account memory;
    private final ResponseBacklog backlog;
    private final OpenStreams streams;

    ConsumeStage(
            GroupApi groups,
            FetchApi fetchApi,
            ExceptionMapper errors,
            RequestContext caller,
            ResponseMemoryPool.Account memory,
            ResponseBacklog backlog,
            OpenStreams streams) {
        this.groups = groups;
        this.fetchApi = fetchApi;
        this.errors = errors;
        this.caller = caller.withTimeoutMillis(ConsumeBackend.TIMEOUT_MILLIS); // not the deadline of the whole stream
        this.memory = memory;
        this.backlog = backlog;
        this.streams = streams;
    }

    @Override
    public FlowShape<ConsumeRequest, ConsumeResponse> shape() {
        return shape;
    }

    @Override
    public GraphStageLogic createLogic(Attributes attributes) {
        return new Logic();
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    private final class Logic extends TimerGraphStageLogic implements InHandler, OutHandler, ConsumeBackend {
        private final long subscribeByMillis = nowMillis() + SUBSCRIBE_TIMEOUT_MILLIS;
        private final CompletableFuture<Void> ended = new CompletableFuture<>();
        private final StateAllowance allowance = memory.newAllowance();
        private final ReadContext reads = fetchApi.open(callerWaiting(OwnedPartition.FETCH_WAIT_MILLIS), memory);
        private final AsyncCallback<Runnable> events = createAsyncCallback(event -> {
            event.run();
            advance();
        });

        /** Null until the client has subscribed. */
        private @Nullable ConsumeSession session;

        /** The heap size of the stream and its subscription, without the assigned partitions. */
        private long fixedBytes;

        Logic() {
            super(shape);
            setHandler(in, this);
            setHandler(out, this);
        }

        @Override
        public void preStart() {
            setKeepGoing(true);
            try {
                streams.add(
                        allowance,
                        ended,
                        () -> events.invoke(() -> abort(ClusterError.BrokerNotReady.STOPPING.asException())));
            } catch (ApiException full) {
                failStage(full);
                return;
            }
            scheduleWithFixedDelay("tick", TICK, TICK);
            pull(in);
        }

        @Override
        public void onPush() {
            ConsumeRequest request = grab(in);
            try {
                if (session == null && request.hasSubscribe()) {
                    ConsumeSubscription subscription = request.getSubscribe();
                    groups.authorizeMember(subscription.getGroup(), subscription.getTopicsList(), caller);
                    fixedBytes = OpenStreams.STREAM_BYTES
                            + subscription.getSerializedSize()
                            + StateAllowance.heapBytesOf(subscription.getTopicsList());
                    allowance.resize(fixedBytes);
                    session = new ConsumeSession(
                            ConsumeOptions.of(subscription),
                            this,
                            ConsumeStage::nowMillis,
                            () -> UUID.randomUUID().toString());
                } else if (session != null && request.hasCommit()) {
                    session.onCommit(request.getCommit());
                } else {
                    abort(invalid("request", "must be subscribe in the first message, and commit in all later ones"));
                }
            } catch (ApiException e) {
                abort(e);
            }
            advance();
        }

        @Override
        public void onUpstreamFinish() {
            if (session == null) {
                abort(invalid("subscribe", "is missing; send it as the first message"));
            } else {
                session.close();
            }
            advance();
        }

        @Override
        public void onUpstreamFailure(Throwable cause) {
            abort(cause);
            advance();
        }

        @Override
        public void onPull() {
            advance();
        }

        @Override
        public void onDownstreamFinish(Throwable cause) {
            abort(cause);
            advance();
        }

        @Override
        public void onTimer(Object key) {
            if (session == null && nowMillis() >= subscribeByMillis) {
                abort(invalid("subscribe", "did not arrive within " + SUBSCRIBE_TIMEOUT_MILLIS + " ms; send it first"));
            }
            advance();
        }

        @Override
        public void postStop() {
            reads.cancelRequests();
            ended.complete(null);
        }

        private ApiException invalid(String field, String problem) {
            return new RequestError.InvalidRequest(field, problem).asException();
        }

        /** Ends the stream for the client at once. The session closes in the background. */
        private void abort(Throwable cause) {
            if (!isClosed(out)) {
                fail(out, cause);
            }
            cancel(in);
            if (session != null) {
                session.close();
            }
            reads.cancelRequests();
        }

        /** Ends a stream whose partitions do not fit, before it reads them. A stream that has ended only shrinks. */
        private void chargePartitions(ConsumeSession current) {
            if (!isClosed(out)) {
                try {
                    allowance.resize(fixedBytes + current.partitionsHeapBytes());
                } catch (ApiException full) {
                    abort(full);
                }
            }
        }

        private void advance() {
            ConsumeSession current = session;
            if (current == null) {
                if (isClosed(out)) {
                    completeStage();
                }
                return;
            }
            chargePartitions(current);
            current.advance();
            ApiError failure = current.failure();
            if (failure != null && !isClosed(out)) {
                abort(failure.asException());
            }
            ConsumeResponse response = isAvailable(out) ? current.poll() : null;
            if (response != null) {
                push(out, response);
                current.advance(); // fetches the next records while these are sent
            }
            backlog.setCount(current.unsentResults());
            if (current.isClosed() && (isClosed(out) || isAvailable(out))) {
                completeStage();
            } else if (current.acceptsRequests() && !isClosed(in) && !hasBeenPulled(in)) {
                pull(in);
            }
        }

        @Override
        public void heartbeat(HeartbeatRequest request, RequestCallback<HeartbeatResponse> callback) {
            send(() -> groups.heartbeat(request, callerWaiting(request.getMaxWaitMillis())), callback);
        }

        @Override
        public void leave(LeaveGroupRequest request, RequestCallback<LeaveGroupResponse> callback) {
            send(() -> groups.leaveUnchecked(request, caller), callback);
        }

        @Override
        public void commit(CommitOffsetsRequest request, RequestCallback<CommitOffsetsResponse> callback) {
            send(() -> groups.commitOffsets(request, caller), callback);
        }

        @Override
        public void fetchOffsets(FetchOffsetsRequest request, RequestCallback<FetchOffsetsResponse> callback) {
            send(() -> groups.fetchOffsets(request, caller), callback);
        }

        @Override
        public void listOffsets(ListOffsetsRequest request, RequestCallback<ListOffsetsResponse> callback) {
            send(() -> fetchApi.listOffsets(request, caller), callback);
        }

        @Override
        public void fetch(FetchRequest request, RequestCallback<OutboundResponse<FetchResponse>> callback) {
            send(() -> fetchApi.fetchReserved(request, reads), callback);
        }

        private RequestContext callerWaiting(long waitMillis) {
            return caller.withTimeoutMillis(TIMEOUT_MILLIS + waitMillis);
        }

        private <R> void send(Supplier<CompletionStage<R>> request, RequestCallback<R> callback) {
            CompletionStage<R> response;
            try {
                response = request.get();
            } catch (RuntimeException e) {
                response = CompletableFuture.failedFuture(e);
            }
            var _ = response.whenComplete((result, thrown) -> events.invoke(() -> {
                if (thrown == null) {
                    callback.onResponse().accept(result);
                } else if (ApiException.unwrap(thrown) instanceof ApiException expected) {
                    callback.onError().accept(expected.error()); // not counted, because the client may never see it
                } else {
                    callback.onError().accept(errors.toApiError(thrown));
                }
            }));
        }
    }
}
