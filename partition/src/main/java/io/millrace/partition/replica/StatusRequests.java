package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import io.millrace.partition.raft.RaftStatus;
import io.millrace.partition.replica.PartitionCommand.GetStatus;
import java.util.ArrayList;
import java.util.List;

/** Coalesces concurrent status requests to a replica into a single request to its Raft actor. */
public final class StatusRequests {
    private final ActorRef<RaftCommand> raft;
    private final ActorRef<RaftStatus> answered;
    private final List<GetStatus> waiting = new ArrayList<>();

    /**
     * Creates an empty set of pending requests.
     *
     * @param statusReceiver receives the Raft status and must then call {@link #answer}
     */
    public StatusRequests(ActorRef<RaftCommand> raft, ActorRef<RaftStatus> answered) {
        this.raft = raft;
        this.answered = answered;
    }

    /** Adds a request, to be completed later. */
    public void add(GetStatus request) {
        if (waiting.isEmpty()) {
            raft.tell(new RaftCommand.GetStatus(answered));
        }
        waiting.add(request);
    }

    /** Responds to all pending requests. */
    public void answer(PartitionStatus status) {
        waiting.forEach(request -> answer(request, status));
        waiting.clear();
    }

    public static void answer(GetStatus request, PartitionStatus status) {
        request.replyTo().tell(new PartitionReply.Status(request.requestId(), status));
    }
}
