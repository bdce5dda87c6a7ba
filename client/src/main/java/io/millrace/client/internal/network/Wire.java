package io.millrace.client.internal.network;

/**
 * What carries the messages of one stream to a broker, and its answers back to whoever opened it.
 *
 * @param <M> messages
 */
interface Wire<M> {
    /** Puts a message in line. Does not block. */
    void add(M message);

    /** Sends what is in line. Does not block; nothing is sent without it. */
    void flush();

    /** Whether anything may have reached the broker. */
    boolean isSent();

    /** Nobody waits for answers any more. */
    void cancel(String why);
}
