package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.PartitionCommand.GetStatus;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.runtime.RaftCommand;
import java.util.ArrayList;
import java.util.List;

/** Coalesces concurrent status requests to a replica into a single request to its Raft actor. */
public final class PendingStatusRequests {
    /** The Raft actor does not respond while its disk hangs. The senders of older requests have given up. */
    private static final int WAITING_MAX = 256;

    private final ActorRef<RaftCommand> raft;
    private final ActorRef<RaftStatus> statusReceiver;
    private final List<GetStatus> waiting = new ArrayList<>();

    /**
     * Creates an empty set of pending requests.
     *
     * @param statusReceiver receives the Raft status and must then call {@link #respond}
     */
    public PendingStatusRequests(ActorRef<RaftCommand> raft, ActorRef<RaftStatus> statusReceiver) {
        this.raft = raft;
        this.statusReceiver = statusReceiver;
    }

    /** Adds a request, to be completed later. */
    public void add(GetStatus request) {
        if (waiting.isEmpty()) {
            raft.tell(new RaftCommand.GetStatus(statusReceiver));
        }
        if (waiting.size() == WAITING_MAX) {
            waiting.remove(0);
        }
        waiting.add(request);
    }

    /** Responds to all pending requests. */
    public void respond(PartitionStatus status) {
        waiting.forEach(request -> respond(request, status));
        waiting.clear();
    }

    public static void respond(GetStatus request, PartitionStatus status) {
        request.replyTo().tell(new PartitionReply.Status(request.requestId(), status));
    }
}
