package io.millrace.api.share;

import akka.NotUsed;
import akka.stream.javadsl.Source;
import io.millrace.api.consume.OpenStreams;
import io.millrace.api.memory.ResponseBacklog;
import io.millrace.api.memory.ResponseMemoryPool;
import io.millrace.api.request.AccessControl;
import io.millrace.api.request.RequestContext;
import io.millrace.node.capacity.Capacity;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;

/** The implementation of {@code QueueService.Receive}. Thread-safe. */
public final class ReceiveApi {
    /** The heap per stream, which is several times what an idle one needs. */
    private static final int HEAP_BYTES_PER_STREAM = 128 << 10;

    private final ShareApi shares;
    private final OpenStreams streams;

    ReceiveApi(AccessControl access, ShareApi shares) {
        this.shares = shares;
        this.streams = new OpenStreams(
                "receive_streams", Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_STREAM, access::owner);
    }

    /**
     * Serves one stream. The responses fail with an {@code ApiException}, or with the failure of the requests.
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

    /** Fails all current and future streams with a retriable error. Their consumers keep their leases. */
    public void stop() {
        var unused = streams.stop();
    }

    public Capacity capacity() {
        return streams.capacity();
    }
}
