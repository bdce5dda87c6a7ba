package io.millrace.broker.grpc;

import io.millrace.broker.routing.Call;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** What one call of a client writes: within the room that its connection has for records and for answers. For any thread. */
final class ClientWrites {
    private final PartitionGateway gateway;
    private final RequestMemory pending;
    private final AnswerMemory.Account answers;
    private final Set<Call> open = ConcurrentHashMap.newKeySet();

    /** @param pending counts records until their partitions have answered */
    ClientWrites(PartitionGateway gateway, RequestMemory pending, AnswerMemory.Account answers) {
        this.gateway = gateway;
        this.pending = pending;
        this.answers = answers;
    }

    /** For one answer. */
    AnswerMemory.Room room() {
        return answers.room();
    }

    /** @throws io.millrace.broker.FailureException OVERLOADED, if too much of this connection waits for partitions */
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

    /** Nobody waits for what was asked. */
    void end() {
        answers.close();
        Set.copyOf(open).forEach(Call::cancel);
    }
}
