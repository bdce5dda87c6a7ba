package io.millrace.client.internal.network;

/**
 * The transport of one request stream. It carries messages to a broker and delivers the responses to the observer that
 * opened it.
 *
 * @param <OutT> the type of outgoing messages
 */
interface StreamTransport<OutT> {
    /** Queues a message without blocking. */
    void add(OutT message);

    /** Sends the queued messages without blocking. Messages may stay queued until this is called. */
    void flush();

    /** Returns whether any message may have reached the broker. */
    boolean isSent();

    /** Aborts the stream because no more responses are wanted. */
    void cancel(String reason);
}
