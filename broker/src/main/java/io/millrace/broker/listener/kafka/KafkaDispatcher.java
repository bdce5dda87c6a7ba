package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.kafka.request.ConnectionResources;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.sasl.KafkaAuthenticator;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.FrameWriter;
import io.millrace.broker.listener.net.ResponseFrame;
import io.millrace.common.net.ClientText;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.errors.ApiError;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.metrics.KafkaApiMeters;
import io.millrace.shaded.kafka.common.message.DescribeUserScramCredentialsRequestData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import io.millrace.shaded.kafka.common.message.ProduceResponseData.TopicProduceResponse;
import io.millrace.shaded.kafka.common.message.RequestHeaderData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.requests.AbstractRequest;
import io.millrace.shaded.kafka.common.requests.AbstractResponse;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The part of a connection that runs off the event loop. It parses each request, starts its handler and encodes the
 * response. Every request ends in exactly one frame for the writer, even if nothing is sent.
 *
 * <p>{@link #dispatch} is called sequentially. The other methods are thread-safe.
 */
final class KafkaDispatcher {
    private static final RateLimitedLog FAILURES = new RateLimitedLog(LoggerFactory.getLogger(KafkaDispatcher.class));

    /** The heap of a request in progress, apart from its frame and its fields. */
    private static final int REQUEST_OVERHEAD_BYTES = 1 << 10;

    /**
     * Longer client ids are truncated, because connections and handlers keep them. The limit is one character above the
     * longest name in a quota, so a truncated id cannot match another client's quota.
     */
    private static final int CLIENT_ID_LENGTH_MAX = Principal.NAME_LENGTH_MAX + 1;

    /** Smaller responses are covered by the writer's estimate. */
    private static final int CHARGED_RESPONSE_BYTES_MIN = 1 << 10;

    /**
     * The requests of consumers and transactional producers to their coordinators. Some clients treat REQUEST_TIMED_OUT
     * as fatal in them. Their handlers avoid that code, but a request without memory never reaches its handler.
     */
    private static final Set<ApiKeys> COORDINATOR_APIS = Set.of(
            ApiKeys.JOIN_GROUP,
            ApiKeys.SYNC_GROUP,
            ApiKeys.HEARTBEAT,
            ApiKeys.LEAVE_GROUP,
            ApiKeys.CONSUMER_GROUP_HEARTBEAT,
            ApiKeys.SHARE_GROUP_HEARTBEAT,
            ApiKeys.OFFSET_COMMIT,
            ApiKeys.OFFSET_FETCH,
            ApiKeys.INIT_PRODUCER_ID,
            ApiKeys.ADD_PARTITIONS_TO_TXN,
            ApiKeys.ADD_OFFSETS_TO_TXN,
            ApiKeys.TXN_OFFSET_COMMIT,
            ApiKeys.END_TXN);

    private final KafkaService service;
    private final BatchWindow batches;
    private final ClientConnection connection;
    private final KafkaAuthenticator authenticator;
    private final ReceiveMemoryPool.Account memory;
    private final ResponseSequencer responses;
    private final ConnectionResources resources;
    private final ConnectionThrottle throttle;

    /** The SASL APIs, which need this connection's state, and ApiVersions, which advertises them too. */
    private final KafkaHandlers connectionHandlers = new KafkaHandlers();

    /** The number of unfinished requests, plus one while the connection is open. */
    private final AtomicInteger references = new AtomicInteger(1);

    /**
     * Set when the broker ends the connection. A client expects its responses in request order, so none may follow one
     * that is missing.
     */
    private volatile boolean failed;

    /** Set when the channel has closed. Unless {@link #failed} is set too, queued produce requests can still start. */
    private volatile boolean disconnected;

    /** Whether a produce request with acks has started after the disconnect. Only {@link #dispatch} uses it. */
    private boolean hasUnsendableResponse;

    /** The produce request that waits for memory, if any. Only {@link #dispatch} uses it. */
    private @Nullable Postponed postponed;

    /** It is parsed again when it has its memory, because the parsed fields are a part of that. */
    private record Postponed(ResponseSequencer.Slot slot, long callBytes) {}

    /** Creates a dispatcher that charges large responses to {@code memory}. */
    KafkaDispatcher(
            KafkaService service,
            ClientConnection connection,
            KafkaAuthenticator authenticator,
            ReceiveMemoryPool.Account memory,
            FrameWriter writer,
            BatchWindow batches) {
        this.batches = batches;
        this.service = service;
        this.connection = connection;
        this.authenticator = authenticator;
        this.memory = memory;
        this.responses = new ResponseSequencer(response -> {
            if (failed) {
                response.release(); // An earlier response may be missing.
            } else {
                writer.send(response);
            }
        });
        this.resources = new ConnectionResources(service.resources(), connection.contextOf(authenticator.session()));
        this.throttle = new ConnectionThrottle(service.quotas(), authenticator.session());
        authenticator.register(connectionHandlers);
        VersionNegotiation.register(connectionHandlers, service.handlers(), service.identity());
    }

    /** Returns the heap that is charged with a frame for its parsed fields. Few requests need more. */
    static int parsingAllowance(int frameBytes) {
        return (4 << 10) + frameBytes / 16;
    }

    ConnectionThrottle throttle() {
        return throttle;
    }

    /** Announces a request that will be dispatched. */
    void retain() {
        references.incrementAndGet();
    }

    /** Closing the writes cancels those in flight, so it waits for both the disconnect and the last request. */
    void release() {
        if (references.decrementAndGet() == 0) {
            resources.closeWrites();
        }
    }

    void shortenFetchWait() {
        resources.shortenFetchWait();
    }

    /** Cancels the reads and drops the queued requests. A producer with acks=0 does not wait, so its writes continue. */
    void onDisconnected() {
        disconnected = true;
        resources.closeReads();
        release();
    }

    /** Closes the connection, and drops the requests that have not started. */
    void fail(CloseCause cause, String detail) {
        failed = true;
        connection.close(cause, detail);
    }

    void onUnexpected(Throwable cause) {
        FAILURES.warn("Closing the client connection from {} after an unexpected error", connection.id(), cause);
        fail(CloseCause.INTERNAL_ERROR, "a Kafka request failed unexpectedly");
    }

    /**
     * Handles a raw SASL token, or a request of at least {@link KafkaConnection#HEADER_BYTES_MIN} bytes. Does not
     * throw.
     *
     * @param charge holds the frame and its {@link #parsingAllowance}; it is closed when the request has ended
     * @return false if the request waits for memory. The next call must then have the same request
     */
    boolean dispatch(ByteBuffer frame, RequestBudget.Charge charge) {
        Postponed waiting = postponed;
        if (waiting != null && !failed && mustWait(charge, waiting.callBytes())) {
            return false;
        }
        postponed = null;
        dispatch(frame, charge, waiting == null ? responses.reserve() : waiting.slot());
        return postponed == null;
    }

    /** A write waits instead of failing, as in Kafka. With acks=0, its client would not send it again. */
    private static boolean mustWait(RequestBudget.Charge charge, long callBytes) {
        return !charge.tryReserveCalls(callBytes) && charge.mayReserveCallsLater(callBytes);
    }

    private void dispatch(ByteBuffer frame, RequestBudget.Charge charge, ResponseSequencer.Slot slot) {
        if (authenticator.expectsRawToken()) {
            var _ = authenticator.onRawToken(frame).whenComplete((token, thrown) -> {
                if (thrown != null) {
                    failed = true; // The authenticator closes the connection.
                }
                send(slot, thrown == null ? ResponseEncoder.Encoded.of(ByteBuffer.wrap(token)) : null, charge::close);
            });
            return;
        }
        short keyId = frame.getShort(0);
        short version = frame.getShort(Short.BYTES);
        if (failed || (disconnected && keyId != ApiKeys.PRODUCE.id)) {
            send(slot, null, charge::close);
            return;
        }
        Runnable start;
        try {
            start = parse(frame, keyId, version, slot, charge);
        } catch (RuntimeException e) {
            // Each API has its own error response, which is built from the parsed request. As in Kafka, a request that
            // cannot be parsed therefore closes the connection.
            String name = ApiKeys.hasId(keyId) ? ApiKeys.forId(keyId).name : "API key " + keyId;
            String problem = Objects.requireNonNullElse(e.getMessage(), "it is truncated");
            fail(
                    CloseCause.PROTOCOL_ERROR,
                    "it sent an invalid Kafka request (" + name + ", version " + version + "): "
                            + ClientText.escape(problem, 200));
            send(slot, null, charge::close);
            return;
        }
        start.run();
    }

    /** Returns the action that completes the slot, or postpones the request. Like Kafka, it ignores bytes after the last field. */
    private Runnable parse(
            ByteBuffer frame, short keyId, short version, ResponseSequencer.Slot slot, RequestBudget.Charge charge) {
        KafkaHandlers.Entry api = find(keyId);
        ApiKeys key = api.key();
        int correlationId = frame.getInt(2 * Short.BYTES);
        // A client sends ApiVersions before it knows the broker's versions, so a newer one is not a protocol error.
        if (key == ApiKeys.API_VERSIONS && !api.serves(version)) {
            return () -> send(slot, VersionNegotiation.rejectApiVersions(correlationId, api), charge::close);
        }
        boolean isOldProduce = key == ApiKeys.PRODUCE && version >= 0 && version < key.oldestVersion();
        if (!isOldProduce && !key.isVersionSupported(version)) {
            throw new IllegalArgumentException(
                    "the supported versions are " + api.minVersion() + " to " + api.maxVersion());
        }
        RequestReader reader = new RequestReader(frame.duplicate());
        RequestHeaderData header = new RequestHeaderData(reader, key.requestHeaderVersion(version));
        if (header.clientId() != null && header.clientId().length() > CLIENT_ID_LENGTH_MAX) {
            header.setClientId(header.clientId().substring(0, CLIENT_ID_LENGTH_MAX));
        }
        if (isOldProduce) {
            ResponseEncoder.Encoded rejection = VersionNegotiation.rejectOldProduce(correlationId, version, reader);
            return () -> send(slot, rejection, charge::close);
        }
        AbstractRequest body = reader.readRequest(key, version);
        long growth = REQUEST_OVERHEAD_BYTES + reader.parsedBytes() - parsingAllowance(frame.remaining());
        if (!(body.data() instanceof ProduceRequestData produce)) {
            return () -> start(api, header, body, charge, charge.tryAdd(growth) ? 0 : growth, slot);
        }

        batches.onParsed(produce);
        // The allowance covers a request for one partition.
        long callBytes = growth
                + produce.topicData().stream()
                        .mapToLong(topic -> (long) PartitionGateway.CALL_BYTES
                                * topic.partitionData().size())
                        .sum();
        if (mustWait(charge, callBytes)) {
            return () -> postponed = new Postponed(slot, callBytes);
        }
        if (disconnected && produce.acks() != 0) {
            // Kafka writes the request, and stops reading when it cannot send the response.
            if (hasUnsendableResponse) {
                return () -> send(slot, null, charge::close);
            }
            hasUnsendableResponse = true;
        }
        return () -> start(api, header, body, charge, charge.tryReserveCalls(callBytes) ? 0 : callBytes, slot);
    }

    private KafkaHandlers.Entry find(short keyId) {
        if (ApiKeys.hasId(keyId)) {
            ApiKeys key = ApiKeys.forId(keyId);
            KafkaHandlers.Entry shared = service.handlers().find(key);
            KafkaHandlers.Entry api = shared == null ? connectionHandlers.find(key) : shared;
            if (api != null) {
                return api;
            }
        }
        throw new IllegalArgumentException("the API is not supported");
    }

    /** @param missingBytes the memory that the request needs but did not get, in which case it fails */
    private void start(
            KafkaHandlers.Entry api,
            RequestHeaderData header,
            AbstractRequest body,
            RequestBudget.Charge charge,
            long missingBytes,
            ResponseSequencer.Slot slot) {
        long startNanos = System.nanoTime();
        KafkaApiMeters meters = service.meters().apply(api.key());
        Function<Throwable, ApiError> errors = thrown -> {
            meters.recordError();
            return service.errors().toApiError(thrown);
        };
        KafkaRequest request =
                new KafkaRequest(header, resources, charge, errors, reason -> fail(CloseCause.REQUEST_FAILED, reason));
        throttle.onRequest(request);
        request.onResponseWritten(charge::close);
        CompletionStage<? extends ApiMessage> result;
        try {
            if (missingBytes > 0) {
                if (api.key() == ApiKeys.PRODUCE) {
                    request.writes().onBatchRefused();
                }
                throw charge.refusal(missingBytes).asException();
            }
            result = api.serves(request.version())
                    ? api.handler().handle(body.data(), request)
                    : CompletableFuture.completedFuture(errorResponse(body, Errors.UNSUPPORTED_VERSION.exception()));
        } catch (RuntimeException e) {
            result = CompletableFuture.failedFuture(e);
        }
        var _ = result.whenComplete((response, thrown) -> {
            // Every path must complete the slot. Otherwise the request would never release its memory.
            ResponseEncoder.Encoded encoded = null;
            try {
                ApiMessage message = thrown == null ? response : errorResponse(body, request.error(thrown));
                throttle.onResponse(api.key(), request, message);
                if (!request.isResponseOmitted() && !failed && !disconnected) {
                    encoded = ResponseEncoder.encode(
                            header.correlationId(),
                            Objects.requireNonNull(message),
                            request.version(),
                            this::chargeResponse);
                }
            } catch (RuntimeException | OutOfMemoryError e) {
                onUnexpected(e);
            }
            charge.releaseCalls(); // A client that does not read its responses must not hold up other writes.
            meters.recordRequest(System.nanoTime() - startNanos);
            sendCharged(slot, encoded, request::markResponseWritten);
        });
    }

    private @Nullable ApiMessage errorResponse(AbstractRequest body, ApiError error) {
        Errors code = KafkaErrors.of(error);
        if (code == Errors.REQUEST_TIMED_OUT && COORDINATOR_APIS.contains(body.apiKey())) {
            code = Errors.NOT_COORDINATOR;
        }
        return errorResponse(body, code.exception(KafkaErrors.message(error)));
    }

    /** Closes the connection and returns null if the request cannot have a response, as with acks=0. */
    private @Nullable ApiMessage errorResponse(AbstractRequest body, Throwable error) {
        if (body.data() instanceof ProduceRequestData produce && produce.acks() != 0) {
            return failedProduce(produce, error);
        }
        if (body.data() instanceof DescribeUserScramCredentialsRequestData describe && describe.users() == null) {
            describe.setUsers(List.of()); // Kafka's error response fails on a request for all users.
        }
        AbstractResponse response = body.getErrorResponse(error);
        if (response == null) {
            fail(CloseCause.REQUEST_FAILED, "its request with acks=0 failed: " + error.getMessage());
            return null;
        }
        return response.data();
    }

    /** Replaces Kafka's error response, which searches the topics for each partition and fails on null records. */
    private static ProduceResponseData failedProduce(ProduceRequestData produce, Throwable error) {
        short code = Errors.forException(error).code();
        ProduceResponseData response = new ProduceResponseData();
        for (var topic : produce.topicData()) {
            var results = new TopicProduceResponse().setName(topic.name()).setTopicId(topic.topicId());
            for (var partition : topic.partitionData()) {
                var result = new PartitionProduceResponse()
                        .setIndex(partition.index())
                        .setBaseOffset(-1);
                results.partitionResponses().add(result.setErrorCode(code).setErrorMessage(error.getMessage()));
            }
            response.responses().add(results);
        }
        return response;
    }

    private void send(ResponseSequencer.Slot slot, ResponseEncoder.@Nullable Encoded response, Runnable onWritten) {
        sendCharged(slot, response != null && chargeResponse(response.copiedBytes()) ? response : null, onWritten);
    }

    /** Only copied bytes are charged here, because the API has reserved memory for fetched records. */
    private boolean chargeResponse(int copiedBytes) {
        return copiedBytes < CHARGED_RESPONSE_BYTES_MIN || charge(copiedBytes);
    }

    /**
     * Completes a slot. A null response becomes a frame without bytes, so that the connection still counts the request
     * as finished.
     */
    private void sendCharged(
            ResponseSequencer.Slot slot, ResponseEncoder.@Nullable Encoded response, Runnable onWritten) {
        int charged =
                response == null || response.copiedBytes() < CHARGED_RESPONSE_BYTES_MIN ? 0 : response.copiedBytes();
        Runnable onRelease = () -> {
            if (charged > 0) {
                memory.release(charged);
            }
            onWritten.run();
            release();
        };
        slot.complete(
                response == null ? ResponseFrame.omitted(onRelease) : ResponseFrame.of(response.parts(), onRelease));
    }

    /** Returns false if the connection is closed or was evicted. */
    boolean charge(long bytes) {
        if (memory.charge(bytes)) {
            return true;
        }
        onEvicted();
        return false;
    }

    void onEvicted() {
        if (!disconnected) {
            fail(CloseCause.MEMORY_LIMIT, "it has large requests or responses waiting, and receive_bytes is used up");
        }
    }
}
