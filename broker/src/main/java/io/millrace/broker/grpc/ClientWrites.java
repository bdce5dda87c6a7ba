package io.millrace.broker.grpc;

import io.millrace.broker.routing.Call;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** The writes of one client call. It keeps them within the connection's request and response memory. Thread-safe. */
final class ClientWrites {
    private final PartitionGateway gateway;
    private final RequestMemory pending;
    private final AnswerMemory.Account answers;
    private final Set<Call> open = ConcurrentHashMap.newKeySet();

    /**
     * Creates a context.
     *
     * @param pending accounts for records until their partition has responded
     */
    ClientWrites(PartitionGateway gateway, RequestMemory pending, AnswerMemory.Account answers) {
        this.gateway = gateway;
        this.pending = pending;
        this.answers = answers;
    }

    /** Creates a reservation for one response. */
    AnswerMemory.Room room() {
        return answers.room();
    }

    /**
     * Sends a produce request to its partition.
     *
     * @throws io.millrace.broker.FailureException OVERLOADED if the connection has too many bytes in flight
     */
    CompletionStage<PartitionReply> send(PartitionTarget target, Request.Produce produce, long deadlineMillis) {
        RequestMemory.Hold hold = pending.open(answers.connection());
        hold.begins(produce.sizeBytes());
        Call call = gateway.send(target, produce, deadlineMillis);
        open.add(call);
        return call.answer().whenComplete((reply, thrown) -> {
            open.remove(call);
            hold.ended();
        });
    }

    /** Releases the memory and cancels all requests in flight, because the call has ended. */
    void end() {
        answers.close();
        Set.copyOf(open).forEach(Call::cancel);
    }
}
