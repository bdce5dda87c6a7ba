package io.millrace.client.internal.network;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.millrace.client.internal.util.ClientThreads;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A stream transport over a dedicated connection that uses the native protocol instead of HTTP/2. Thread-safe.
 *
 * <p>One thread reads the socket and one writes it, so a caller never blocks on a broker that has stopped reading. The
 * send queue holds only requests that are pending in a {@link RequestStream}. If one of them times out before it is
 * written, the stream cancels this transport.
 */
final class NativeTransport<OutT extends MessageLite, InT> implements StreamTransport<OutT> {
    private static final Logger LOG = LoggerFactory.getLogger(NativeTransport.class);
    private static final ThreadFactory READERS = ClientThreads.named("millrace-client-native-reader");
    private static final ThreadFactory WRITERS = ClientThreads.named("millrace-client-native-writer");

    private final NativeSocket socket;
    private final Parser<InT> parser;
    private final StreamObserver<InT> responses;
    private final Queue<OutT> sendQueue = new ConcurrentLinkedQueue<>();
    private final Thread writer = WRITERS.newThread(this::writeRequests);
    private volatile boolean closed;

    /**
     * Creates a transport.
     *
     * @param socket a socket that has completed its handshake
     * @param responses receives the responses and the end of the stream, on the reader thread
     */
    NativeTransport(NativeSocket socket, Parser<InT> parser, StreamObserver<InT> responses) {
        this.socket = socket;
        this.parser = parser;
        this.responses = responses;
    }

    /** Starts the threads. The reader runs {@code onClosed} when the connection has ended. */
    void start(Runnable onClosed) {
        writer.start();
        READERS.newThread(() -> readResponses(onClosed)).start();
    }

    private void readResponses(Runnable onClosed) {
        Runnable reportEnd = responses::onCompleted;
        try {
            while (!closed) {
                responses.onNext(socket.read(parser, TransportFactory.RESPONSE_BYTES_MAX));
            }
        } catch (ProtocolException | RuntimeException | OutOfMemoryError e) {
            reportEnd = () -> responses.onError(Status.INTERNAL.withCause(e).asException());
        } catch (IOException e) {
            LOG.debug("A native connection has ended: {}", e.toString());
        } finally {
            close();
            onClosed.run();
            reportEnd.run();
        }
    }

    /** Requests that arrive during a write share the next one. */
    private void writeRequests() {
        try {
            while (!closed) {
                for (OutT request = sendQueue.poll(); request != null; request = sendQueue.poll()) {
                    socket.write(request);
                }
                socket.flush();
                if (sendQueue.isEmpty() && !closed) {
                    LockSupport.park(this);
                }
            }
        } catch (IOException e) {
            LOG.debug("Failed to write to a native connection: {}", e.toString());
        } finally {
            close();
        }
    }

    @Override
    public void add(OutT message) {
        sendQueue.add(message);
    }

    @Override
    public void flush() {
        LockSupport.unpark(writer);
    }

    @Override
    public boolean isSent() {
        return true;
    }

    @Override
    public void cancel(String reason) {
        close();
    }

    /** Closes the connection and ends both threads. Idempotent. */
    void close() {
        closed = true;
        socket.close();
        sendQueue.clear();
        LockSupport.unpark(writer);
    }
}
