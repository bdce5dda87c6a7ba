package io.millrace.broker.api.produce;

import io.millrace.broker.api.memory.RequestMemoryPool;
import io.millrace.broker.api.memory.ResponseMemoryPool;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.routing.PartitionCall;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionRequest;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** The writes of one client call. It keeps them within the connection's request and response memory. Thread-safe. */
public final class WriteContext {
    private final RequestContext caller;
    private final PartitionGateway gateway;
    private final RequestMemoryPool pending;
    private final ResponseMemoryPool.Account responseMemory;
    private final Set<PartitionCall> inFlight = ConcurrentHashMap.newKeySet();
    private final SequenceGaps sequenceGaps = new SequenceGaps();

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
    }

    RequestContext caller() {
        return caller;
    }

    SequenceGaps sequenceGaps() {
        return sequenceGaps;
    }

    boolean isClosed() {
        return responseMemory.isClosed();
    }

    /** Creates a reservation for one response. */
    ResponseMemoryPool.Reservation newReservation() {
        return responseMemory.newReservation();
    }

    /**
     * Sends a produce request to its partition.
     *
     * @throws io.millrace.broker.error.ApiException OVERLOADED if the connection has too many bytes in flight
     */
    CompletionStage<PartitionReply> send(
            PartitionTarget target, PartitionRequest.Produce produce, long deadlineMillis) {
        return send(target, produce, deadlineMillis, OptionalInt.empty());
    }

    /** Sends a produce request that only the given broker may serve, if there is one. */
    CompletionStage<PartitionReply> send(
            PartitionTarget target, PartitionRequest.Produce produce, long deadlineMillis, OptionalInt requiredLeader) {
        int bytes = produce.sizeBytes();
        pending.reserve(responseMemory.connection(), bytes);
        PartitionCall call = gateway.send(target, produce, deadlineMillis, requiredLeader);
        inFlight.add(call);
        return call.response().whenComplete((reply, thrown) -> {
            inFlight.remove(call);
            pending.release(responseMemory.connection(), bytes);
        });
    }

    /** Releases the memory and cancels all requests in flight, because the call has ended. */
    public void close() {
        responseMemory.close();
        Set.copyOf(inFlight).forEach(PartitionCall::cancel);
    }
}
