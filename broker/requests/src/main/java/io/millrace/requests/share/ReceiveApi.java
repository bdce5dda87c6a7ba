package io.millrace.requests.share;

import akka.NotUsed;
import akka.stream.javadsl.Source;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.requests.consume.OpenStreams;
import io.millrace.requests.memory.ResponseBacklog;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletionStage;

/** The implementation of {@code QueueService.Receive}. Thread-safe. */
public final class ReceiveApi {
    private final ShareApi shares;
    private final OpenStreams streams = new OpenStreams();

    ReceiveApi(ShareApi shares) {
        this.shares = shares;
    }

    /**
     * Serves one stream of a consumer in a share group. Requires {@code READ} on the group and on the subscribed
     * topics.
     *
     * <p>The stream retries temporary errors, and ends with one only if its heartbeats have failed for 15 seconds or if
     * it cannot leave the group. It also ends with the other errors of {@link ShareApi#heartbeat}, with
     * {@code UNKNOWN_TOPIC}, with {@code OVERLOADED} if there is no memory for the stream or for the leases that it
     * renews, with {@code BROKER_NOT_READY} at shutdown, or with the failure of the requests.
     *
     * @param memory the account for the records, which the listener closes when it holds no more responses
     * @param backlog accounts for waiting settlements and their unsent results
     */
    public Source<ReceiveResponse, NotUsed> receive(
            Source<ReceiveRequest, NotUsed> requests,
            RequestContext caller,
            ResponseMemoryPool.Account memory,
            ResponseBacklog backlog) {
        return requests.via(new ReceiveStage(shares, caller, memory, backlog, streams));
    }

    /**
     * Fails all current and future streams with {@code BROKER_NOT_READY}. Their consumers keep their leases. The stage
     * completes when the current ones have ended.
     */
    public CompletionStage<Void> stop() {
        return streams.stop();
    }
}
