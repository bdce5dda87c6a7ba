package io.millrace.requests.produce;

import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.ApiException;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.ExpansionMemory;
import io.millrace.node.routing.PartitionCall;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.raft.model.Payload;
import io.millrace.requests.memory.RequestMemoryPool;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The writes of one client call. It keeps them within the connection's request and response memory. Thread-safe. */
public final class WriteContext {
    /** The {@link WriteRequest#work} of the requests that outlive their client. */
    final AtomicLong abandonedWork = new AtomicLong();

    private final WriteSequencer sequencer = new WriteSequencer();
    private final RequestContext caller;
    private final PartitionGateway gateway;
    private final RequestMemoryPool pending;
    private final ResponseMemoryPool.Account responseMemory;
    private final Set<PartitionCall> inFlight = ConcurrentHashMap.newKeySet();
    private final SequenceGaps sequenceGaps;
    private final TransactionNumbers transactionNumbers;

    /** The latest write that had to wait for a quota, until a later write finds that it has started. */
    volatile ThrottledWrite.@Nullable Waiting lastWaiting;

    /**
     * Creates a context.
     *
     * @param pending accounts for records until their partition has responded
     */
    WriteContext(
            RequestContext caller,
            PartitionGateway gateway,
            RequestMemoryPool pending,
            ResponseMemoryPool.Account responseMemory) {
        this.caller = caller;
        this.gateway = gateway;
        this.pending = pending;
        this.responseMemory = responseMemory;
        this.transactionNumbers = new TransactionNumbers(gateway::nowMillis, responseMemory.state());
        this.sequenceGaps = new SequenceGaps(responseMemory.state());
    }

    RequestContext caller() {
        return caller;
    }

    /** Returns the current time on the clock that deadlines use. */
    long nowMillis() {
        return gateway.nowMillis();
    }

    Owner owner() {
        return gateway.owner();
    }

    WriteSequencer sequencer() {
        return sequencer;
    }

    /** Counts a request that waits for its validation against the limits, until the returned action runs. */
    Runnable hold(ProduceRequest request) {
        int bytes = request.getSerializedSize();
        Runnable stopWaiting = reserveWaiting(Math.toIntExact(ThrottledWrite.heapBytes(request)), bytes);
        return () -> {
            stopWaiting.run();
            pending.release(responseMemory.connection(), bytes);
        };
    }

    /** Records that the listener has refused a batch itself, with an error that its producer retries. */
    public void onBatchRefused() {
        sequenceGaps.onUntrackedFailure();
    }

    SequenceGaps sequenceGaps() {
        return sequenceGaps;
    }

    boolean isClosed() {
        return responseMemory.isClosed();
    }

    /** See {@link PartitionGateway#openExpansion}. */
    ExpansionMemory.Charge openExpansion() {
        return gateway.openExpansion();
    }

    /** Returns whether the listener has charged the records, at the size that they have in their request. */
    boolean isPrepaid() {
        return gateway.isPrepaid();
    }

    /** Creates a reservation for one response. */
    ResponseMemoryPool.Reservation newReservation() {
        return responseMemory.newReservation();
    }

    /**
     * Sends a produce request to its partition.
     *
     * @param requiredLeader if present, only this broker may serve it
     * @throws io.millrace.errors.ApiException OVERLOADED if the connection has too many bytes in flight
     */
    CompletionStage<PartitionReply> send(
            PartitionTarget target, PartitionRequest.Produce produce, long deadlineMillis, OptionalInt requiredLeader) {
        int bytes = produce.sizeBytes();
        pending.reserve(responseMemory.connection(), bytes);
        return dispatch(target, produce, deadlineMillis, requiredLeader)
                .whenComplete((reply, thrown) -> pending.release(responseMemory.connection(), bytes));
    }

    /**
     * Sends a transactional produce request once its transaction number is known. The records count against the
     * connection's and the broker's limits while they wait.
     *
     * @param coordinator requests the number from the coordinator
     */
    CompletionStage<PartitionReply> sendInTransaction(
            PartitionTarget target,
            PartitionRequest.Produce produce,
            long deadlineMillis,
            OptionalInt requiredLeader,
            TransactionalWrite transaction,
            ProducerIdentity producer,
            Supplier<CompletionStage<Long>> coordinator) {
        int bytes = produce.sizeBytes();
        Runnable stopWaiting = reserveWaiting(bytes, bytes);
        return transactionNumbers
                .write(new TransactionNumbers.Key(transaction, target.key()), producer, coordinator, number -> {
                    stopWaiting.run();
                    if (isClosed()) {
                        throw new CancellationException("the call has ended");
                    }
                    PartitionRequest.Produce numbered = new PartitionRequest.Produce(
                                    produce.batches(), produce.recordCount(), Payload.EMPTY, number)
                            .with(produce.sequencePolicy());
                    return dispatch(target, numbered, deadlineMillis, requiredLeader);
                })
                .whenComplete((reply, thrown) -> {
                    stopWaiting.run();
                    pending.release(responseMemory.connection(), bytes);
                });
    }

    /** Returns the action that releases the broker's bytes. The caller releases those of the connection. */
    private Runnable reserveWaiting(int brokerBytes, int connectionBytes) {
        Runnable stopWaiting = gateway.hold(brokerBytes);
        try {
            pending.reserve(responseMemory.connection(), connectionBytes);
        } catch (ApiException full) {
            stopWaiting.run();
            throw full;
        }
        return stopWaiting;
    }

    private CompletionStage<PartitionReply> dispatch(
            PartitionTarget target, PartitionRequest.Produce produce, long deadlineMillis, OptionalInt requiredLeader) {
        PartitionCall call = gateway.send(target, produce, deadlineMillis, requiredLeader);
        inFlight.add(call);
        return call.response().whenComplete((reply, thrown) -> inFlight.remove(call));
    }

    /** Releases the memory and cancels all requests in flight, because the call has ended. */
    public void close() {
        responseMemory.close();
        Set.copyOf(inFlight).forEach(PartitionCall::cancel);
    }
}
