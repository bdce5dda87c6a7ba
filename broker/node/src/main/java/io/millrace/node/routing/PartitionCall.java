package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.ApiError;
import io.millrace.partition.replica.api.PartitionReply;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * A request in flight. Its response is the {@link PartitionReply.Result} that matches the request. It may instead fail
 * with an {@link io.millrace.errors.ApiException}.
 */
public final class PartitionCall {

    private final Tenant tenant = Tenant.current();
    private final Executor executor;
    private final PartitionTarget target;
    private final PartitionRequest request;
    private final long deadlineMillis;
    private final OptionalInt requiredLeader;
    private final String clientListener;
    private final ActorRef<RequestRouter.Command> router;
    private final CompletableFuture<PartitionReply> response = new CompletableFuture<>();
    private volatile boolean cancelled;

    PartitionCall(
            PartitionTarget target,
            PartitionRequest request,
            long deadlineMillis,
            OptionalInt requiredLeader,
            String clientListener,
            ActorRef<RequestRouter.Command> router,
            Executor executor) {
        this.executor = executor;
        this.target = target;
        this.request = request;
        this.deadlineMillis = deadlineMillis;
        this.requiredLeader = requiredLeader;
        this.clientListener = clientListener;
        this.router = router;
    }

    /** Returns the response. Dependent stages run as the tenant that sent the request. */
    public CompletionStage<PartitionReply> response() {
        return response;
    }

    /**
     * Cancels the call and releases its resources. The request may still take effect. A write ends, and stops being
     * accounted for, only when the router completes it, because its records cannot be removed from mailboxes and
     * queues.
     */
    public void cancel() {
        if (!response.isDone()) {
            cancelled = true;
            if (!hasRecords()) {
                drop();
            }
            router.tell(new RequestRouter.Cancel(this));
        }
    }

    boolean hasRecords() {
        return request instanceof PartitionRequest.Produce;
    }

    /** Ends the call without a response. */
    void drop() {
        response.cancel(false);
    }

    PartitionTarget target() {
        return target;
    }

    public PartitionRequest request() {
        return request;
    }

    /** Returns the deadline on the router's clock. */
    long deadlineMillis() {
        return deadlineMillis;
    }

    /** Returns the only broker that may serve the call, or empty if the call follows the leader. */
    OptionalInt requiredLeader() {
        return requiredLeader;
    }

    String clientListener() {
        return clientListener;
    }

    boolean isCancelled() {
        return cancelled;
    }

    void succeed(PartitionReply.Result reply) {
        resume(() -> response.complete(reply));
    }

    void fail(ApiError error) {
        resume(() -> response.completeExceptionally(error.asException()));
    }

    /** A router shares its threads with Raft. Only produce and fetch are known to continue cheaply there. */
    private void resume(Runnable completion) {
        if (!hasRecords() && !(request instanceof PartitionRequest.Fetch)) {
            tenant.on(executor).execute(completion);
        } else {
            tenant.run(completion);
        }
    }
}
