package io.millrace.broker.grpc;

import io.millrace.broker.routing.Call;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The reads of one client call. It keeps them within the call's response memory, and cancels them when the call ends.
 * Thread-safe.
 */
final class ClientReads {
    private final PartitionGateway gateway;
    private final LogEnds ends;
    private final AnswerMemory.Account memory;
    private final boolean takesSlices;
    private final Set<Call> open = ConcurrentHashMap.newKeySet();

    /**
     * Creates a context.
     *
     * @param zeroCopy whether batches may stay in files until they are sent
     */
    ClientReads(PartitionGateway gateway, LogEnds ends, AnswerMemory.Account memory, boolean takesSlices) {
        this.gateway = gateway;
        this.ends = ends;
        this.memory = memory;
        this.takesSlices = takesSlices;
    }

    boolean takesSlices() {
        return takesSlices;
    }

    /** Creates a reservation for one response, which may cover several reads. */
    AnswerMemory.Room room() {
        return memory.room();
    }

    /** Fetches records. If there are too few and the fetch may wait, waits for more. */
    CompletionStage<PartitionReply.Fetched> fetch(
            PartitionTarget target, Request.Fetch fetch, long deadlineMillis, AnswerMemory.Room room) {
        if (fetch.waitUntilMillis() <= gateway.nowMillis() || ends.known(target.key()) >= 0) {
            return fetched(send(target, fetch, deadlineMillis, room));
        }
        // Hold memory only while reading the available records. A waiting fetch needs none yet.
        int reserved = room.reserve(fetch.maxBytes());
        return fetched(send(target, fetch.withoutWait().ofAtMost(reserved), deadlineMillis))
                .thenCompose(found -> {
                    if (found.batches().sizeBytes() >= fetch.minBytes()) {
                        return CompletableFuture.completedFuture(found);
                    }
                    room.giveBack(reserved);
                    // the other callback that records this may run later
                    ends.note(target.key(), found.highWatermark());
                    return fetched(send(target, fetch, deadlineMillis, room));
                });
    }

    private static CompletionStage<PartitionReply.Fetched> fetched(Call call) {
        return call.answer().thenApply(PartitionReply.Fetched.class::cast);
    }

    /** Sends a fetch. A fetch at the end of the log reserves no memory until records arrive. */
    Call send(PartitionTarget target, Request.Fetch fetch, long deadlineMillis, AnswerMemory.Room room) {
        long end = ends.known(target.key());
        boolean hasRecords = end < 0 || fetch.offset() < end;
        Request.Fetch within = hasRecords ? fetch.ofAtMost(room.reserve(fetch.maxBytes())) : fetch;
        return send(target, within, deadlineMillis);
    }

    Call send(PartitionTarget target, Request request, long deadlineMillis) {
        Call call = gateway.send(target, request, deadlineMillis);
        open.add(call);
        var unused = call.answer().whenComplete((reply, thrown) -> {
            open.remove(call);
            if (reply instanceof PartitionReply.Fetched fetched) {
                ends.note(target.key(), fetched.highWatermark());
            } else if (reply instanceof PartitionReply.Offsets offsets) {
                ends.note(target.key(), offsets.highWatermark());
            }
        });
        return call;
    }

    /** Releases the memory and cancels all requests in flight, because the call has ended. */
    void end() {
        memory.close();
        Set.copyOf(open).forEach(Call::cancel);
    }
}
