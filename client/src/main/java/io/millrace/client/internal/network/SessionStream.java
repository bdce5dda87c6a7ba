package io.millrace.client.internal.network;

import java.util.concurrent.CompletableFuture;

/** A long-lived bidirectional stream whose first request was accepted. The caller must not use it concurrently. */
public interface SessionStream<ReqT, RespT> {
    /** Returns the response to the first request. */
    RespT firstResponse();

    /** Sends a request without blocking. It is dropped if the stream has ended. */
    void send(ReqT request);

    /** Closes the request side. */
    void halfClose();

    void cancel(String reason);

    /** Returns a future that completes after the last response, or fails with the error that ended the stream. */
    CompletableFuture<Void> ended();
}
