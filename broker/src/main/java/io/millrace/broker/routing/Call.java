package io.millrace.broker.routing;

import akka.actor.typed.ActorRef;
import io.millrace.broker.Failure;
import io.millrace.partition.replica.PartitionReply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A request in flight. Its response is a {@link PartitionReply.Produced}, {@link PartitionReply.Fetched},
 * {@link PartitionReply.Offsets} or {@link PartitionReply.Coordinated}, depending on the request. It may instead fail
 * with an {@link io.millrace.broker.FailureException}.
 */
public final class Call {
    private final PartitionTarget target;
    private final Request request;
    private final long deadlineMillis;
    private final ActorRef<RequestRouter.Command> router;
    private final CompletableFuture<PartitionReply> answer = new CompletableFuture<>();
    private volatile boolean cancelled;

    Call(PartitionTarget target, Request request, long deadlineMillis, ActorRef<RequestRouter.Command> router) {
        this.target = target;
        this.request = request;
        this.deadlineMillis = deadlineMillis;
        this.router = router;
    }

    public CompletionStage<PartitionReply> answer() {
        return answer;
    }

    /**
     * Cancels the call and releases its resources. The request may still take effect. A write ends, and stops being
     * accounted for, only when the router completes it, because its records cannot be removed from mailboxes and
     * queues.
     */
    public void cancel() {
        if (!answer.isDone()) {
            cancelled = true;
            if (!hasRecords()) {
                drop();
            }
            router.tell(new RequestRouter.Cancel(this));
        }
    }

    boolean hasRecords() {
        return request instanceof Request.Produce;
    }

    /** Ends the call without a response. */
    void drop() {
        answer.cancel(false);
    }

    PartitionTarget target() {
        return target;
    }

    public Request request() {
        return request;
    }

    /** Returns the deadline on the router's clock. */
    long deadlineMillis() {
        return deadlineMillis;
    }

    boolean isCancelled() {
        return cancelled;
    }

    void succeed(PartitionReply reply) {
        answer.complete(reply);
    }

    void fail(Failure failure) {
        answer.completeExceptionally(failure.asException());
    }
}
