package io.millrace.broker.listener.stream;

import io.millrace.protocol.net.FrameTail;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** The service behind the native protocol. Thread-safe. */
public interface NativeService {
    /**
     * Opens a session for a new connection.
     *
     * @param method the method name from the client's first frame
     * @param client the client's address
     * @return the session, or null if the method is unknown
     */
    @Nullable Session open(String method, String client);

    /** The handler for the requests of one connection. */
    interface Session {
        /**
         * Returns whether a request of this size is admitted, before any of it is buffered. Runs on the event loop
         * thread, so it must be fast.
         */
        boolean admits(int bytes);

        /** Returns the error response for the last request that was not admitted. */
        Reply rejection(ByteBuffer start);

        /**
         * Handles an admitted request. Called sequentially, in request order.
         *
         * @return the response; the stage never fails
         * @throws RuntimeException if the request is malformed, which closes the connection
         */
        CompletionStage<Reply> handle(ByteBuffer request);

        /** Rejects all further requests. */
        void stop();

        /**
         * Returns whether a stopping broker should finish the requests in flight. Otherwise clients retry on another
         * broker.
         */
        boolean drainsOnShutdown();

        /** Releases all resources, because the connection is closed. Called once. */
        void close();
    }

    /**
     * A response.
     *
     * @param message the buffers to send, which must not change afterwards
     * @param tail file contents to send after the buffers, or null
     * @param onSent called when the response has been written
     */
    record Reply(List<ByteBuffer> message, @Nullable FrameTail tail, Runnable onSent) {}
}
