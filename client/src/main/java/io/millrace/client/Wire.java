package io.millrace.client;

import java.util.concurrent.Executor;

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

    /**
     * Who may tell the application of the answer that this thread has just brought.
     *
     * @param usual who does otherwise
     */
    default Executor callbacks(Executor usual) {
        return usual;
    }

    /** Nobody waits for answers any more. */
    void cancel(String why);
}
