package io.millrace.requests.produce;

import io.millrace.errors.ApiException;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.security.quota.Throttle;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.memory.RequestMemoryPool;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The operations that write records. {@link PartitionWrite} has their steps.
 *
 * <p>A write requires {@code WRITE} on the topic, and in a transaction also on the transactional id. An import that
 * preserves offsets also requires {@code ALTER} and {@code ALTER_CONFIGS} on the topic. Any method can fail with
 * {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}.
 *
 * <p>An invalid write fails with {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION}, {@code EMPTY_BATCH},
 * {@code MESSAGE_TOO_LARGE}, {@code CORRUPT_BATCH}, {@code COMPRESSION_NOT_ALLOWED} or {@code INVALID_REQUEST}, which
 * includes a failed schema validation. In the mode {@code PARTIAL}, the error of a single message becomes part of the
 * response instead.
 *
 * <p>A valid write can fail with {@code NO_LEADER}, {@code REPLICA_FAILED}, {@code NOT_ENOUGH_REPLICAS},
 * {@code DISK_FULL}, {@code OVERLOADED}, {@code QUOTA_EXCEEDED}, {@code STORAGE_QUOTA_EXCEEDED},
 * {@code REQUEST_TIMED_OUT}, or {@code COORDINATOR_UNAVAILABLE} if it needs the schema registry or a transaction
 * coordinator. After {@code OUTCOME_UNKNOWN}, the records may have been written.
 *
 * <p>An idempotent batch can also fail with {@code UNKNOWN_PRODUCER}, {@code PRODUCER_FENCED},
 * {@code OUT_OF_ORDER_SEQUENCE} or {@code DUPLICATE_TOO_OLD}. A write in a transaction can also fail with
 * {@code PRODUCER_FENCED}, {@code TRANSACTION_ABORTED}, {@code INVALID_TRANSACTION_STATE},
 * {@code UNKNOWN_TRANSACTIONAL_ID}, {@code CONCURRENT_TRANSACTIONS} or {@code TRANSACTION_LIMIT_REACHED}.
 */
public final class ProduceApi {
    private final WriteServices services;
    private final PartitionGateway gateway;
    private final RequestMemoryPool pending;
    private final ResponseMemoryPool responseMemory;
    private final RequestTimeouts timeouts;
    private final ExceptionMapper exceptionMapper;

    /**
     * Creates the API.
     *
     * @param pending accounts for records until their partition has responded
     */
    public ProduceApi(
            WriteServices services,
            PartitionGateway gateway,
            RequestMemoryPool pending,
            ResponseMemoryPool responseMemory,
            RequestTimeouts timeouts,
            ExceptionMapper exceptionMapper) {
        this.services = services;
        this.gateway = gateway;
        this.pending = pending;
        this.responseMemory = responseMemory;
        this.timeouts = timeouts;
        this.exceptionMapper = exceptionMapper;
    }

    /** Returns the number of records that schema validation has refused. */
    public long schemaRefusals() {
        return services.schemas().refusals();
    }

    /** Starts a sequence of writes, such as a stream or a connection. The caller must close the context. */
    public WriteContext open(RequestContext caller) {
        return open(caller, responseMemory.open(caller));
    }

    /** Starts a sequence of writes whose responses are charged to an account that the listener has opened. */
    public WriteContext open(RequestContext caller, ResponseMemoryPool.Account account) {
        return new WriteContext(
                caller, gateway.as(services.access().owner(caller), caller.listener()), pending, account);
    }

    /** Like {@link #open(RequestContext)}, for a listener that has already charged the records to the in-flight pool. */
    public WriteContext openPrepaid(RequestContext caller) {
        PartitionGateway view = gateway.as(services.access().owner(caller), caller.listener());
        return new WriteContext(caller, view.prepaid(), pending, responseMemory.open(caller));
    }

    /**
     * Writes one request to its partition's leader, on any broker, and completes when the records are committed. The
     * response is charged to the context's account until that is closed.
     */
    public CompletionStage<ProduceResponse> produce(ProduceRequest request, WriteContext context) {
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        return reservation.releaseOnFailure(
                () -> write(request, timeouts.timeoutMillis(context.caller()), context, reservation));
    }

    /**
     * Handles one request of a stream. Calls must be sequential, so that each partition's requests stay in order. The
     * stage never fails: an error becomes part of the response.
     */
    public CompletionStage<OutboundResponse<ProduceStreamResponse>> produceOne(
            ProduceStreamRequest request, WriteContext context) {
        long id = request.getCorrelationId(); // retain only the id, not the request, while waiting for the response
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        try {
            return write(
                            request.getRequest(),
                            timeouts.timeoutMillisOf(request.getTimeoutMillis()),
                            context,
                            reservation)
                    .handle((response, thrown) -> thrown == null
                            ? streamResponse(id).setResponse(response).build()
                            : rejection(id, thrown, reservation))
                    .thenApply(streamResponse -> new OutboundResponse<>(streamResponse, reservation::release));
        } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(
                    new OutboundResponse<>(rejection(id, e, reservation), reservation::release));
        }
    }

    private CompletionStage<ProduceResponse> write(
            ProduceRequest records,
            long timeoutMillis,
            WriteContext context,
            ResponseMemoryPool.Reservation reservation) {
        var request = new WriteRequest(
                WriteRequest.Protocol.MILLRACE, context, context.caller().clientId(), timeoutMillis, new AtomicLong());
        Optional<TransactionalWrite> transaction = records.hasTransaction()
                ? Optional.of(new TransactionalWrite(records.getTransaction().getTransactionalId(), true))
                : Optional.empty();
        return new PartitionWrite(
                        services, request, records, transaction, SequencePolicy.STRICT, reservation, millis -> {})
                .start();
    }

    /**
     * Starts a Kafka request, whose partitions share a deadline and a limit on the work of codecs and schemas.
     *
     * @param isAbandoned whether its client has disconnected. All such requests of a context share one limit.
     */
    public WriteRequest startKafkaRequest(RequestContext caller, WriteContext context, boolean isAbandoned) {
        AtomicLong work = isAbandoned ? context.abandonedWork : new AtomicLong();
        return new WriteRequest(
                WriteRequest.Protocol.KAFKA, context, caller.clientId(), timeouts.timeoutMillis(caller), work);
    }

    /**
     * Writes encoded batches for a client that finds leaders itself. Calls with the same context must be sequential.
     * Never throws: an error fails the stage. Compared with {@link #produce(ProduceRequest, WriteContext)}:
     *
     * <ul>
     *   <li>It fails with NO_LEADER unless this broker leads the partition.
     *   <li>A wrong maximum timestamp in a batch header is corrected.
     *   <li>A batch that follows a temporarily rejected batch gets the same error; see {@link SequenceGaps}.
     * </ul>
     *
     * @param batches the caller must not use these bytes afterwards
     * @param transaction present exactly if the batch is transactional
     */
    public CompletionStage<Written> produceAsLeader(
            WriteRequest request,
            String topic,
            int partition,
            Bytes batches,
            Optional<TransactionalWrite> transaction) {
        ProduceRequest records = ProduceRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setRecordBatches(ByteStrings.wrap(batches))
                .build();
        ResponseMemoryPool.Reservation reservation = request.context.newReservation();
        boolean startsAtZero =
                transaction.filter(TransactionalWrite::addPartition).isPresent();
        // The callbacks must not refer to the batches. If the broker compresses them, only the smaller copy counts
        // against the memory limits while the write waits for its commit.
        AtomicLong logAppendTime = new AtomicLong(RecordBatch.NO_TIMESTAMP);
        return request.context
                .sequenceGaps()
                .track(new NamedPartition(topic, partition), batches, allowed -> {
                    SequencePolicy policy = startsAtZero ? SequencePolicy.KAFKA_FROM_ZERO : allowed;
                    return new PartitionWrite(
                                    services, request, records, transaction, policy, reservation, logAppendTime::set)
                            .start();
                })
                .whenComplete((response, thrown) -> reservation.release())
                .thenApply(response -> new Written(
                        response, response.getDuplicate() ? RecordBatch.NO_TIMESTAMP : logAppendTime.get()));
    }

    /**
     * The result of {@link #produceAsLeader}.
     *
     * @param logAppendTimeMillis -1 if the records keep their own timestamps, or if an earlier attempt wrote them
     */
    public record Written(ProduceResponse response, long logAppendTimeMillis) {}

    /** Returns how long the caller's next write would have to wait for its quota, in milliseconds. */
    public long quotaWaitMillis(RequestContext caller) {
        Throttle throttle = services.quota().of(caller.principal(), caller.clientId());
        return throttle == null ? 0 : throttle.expectedWaitMillis();
    }

    /**
     * Builds the error response for a request that has failed. Returns OVERLOADED instead if there is no memory for
     * its list of invalid messages.
     */
    private ProduceStreamResponse rejection(long id, Throwable cause, ResponseMemoryPool.Reservation reservation) {
        reservation.release();
        ProduceStreamResponse rejection = failed(id, cause);
        try {
            PartitionWrite.reserveIfLarge(
                    reservation,
                    ValidationResults.ERROR_BYTES
                            * rejection.getError().getRejections().getFirstCount());
            return rejection;
        } catch (ApiException full) {
            return failed(id, full);
        }
    }

    private ProduceStreamResponse failed(long id, Throwable thrown) {
        return streamResponse(id)
                .setError(exceptionMapper.toApiError(thrown).toProto())
                .build();
    }

    private static ProduceStreamResponse.Builder streamResponse(long id) {
        return ProduceStreamResponse.newBuilder().setCorrelationId(id);
    }
}
