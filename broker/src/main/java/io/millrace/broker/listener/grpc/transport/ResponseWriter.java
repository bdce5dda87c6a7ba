package io.millrace.broker.listener.grpc.transport;

import akka.grpc.Trailers;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpResponse;
import akka.stream.ActorAttributes;
import akka.stream.javadsl.Sink;
import io.grpc.Status;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.dispatch.Tenant;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.common.net.ReceiveMemoryPool;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;
import org.slf4j.LoggerFactory;

/**
 * The response of one call: headers, messages and trailers.
 *
 * <p>The next message of a stream is requested when the previous one has been written to the socket. The service takes
 * that demand as the signal to release the message's memory. Only while the whole connection has little unsent data,
 * the next message is requested at once, so that small messages share a system call.
 *
 * <p>Confined to the connection's event loop, except for {@link #send}.
 */
final class ResponseWriter {
    private static final RateLimitedLog LOG = new RateLimitedLog(LoggerFactory.getLogger(ResponseWriter.class));

    private static final int READ_AHEAD_BYTES_MAX = 32 << 10;

    private final GrpcConnectionHandler connection;
    private final Http2Stream stream;
    private final ReceiveMemoryPool.Account account;
    private final GrpcTransport.Options options;
    private final Runnable onFinished;

    private @Nullable Subscription subscription;
    private @Nullable Throwable finalError;
    private boolean headersWritten;
    private boolean finished;
    private int pendingWrites;
    private long lastProgressNanos;

    /**
     * Creates a writer.
     *
     * @param onFinished called when the outcome of the call is decided, so that further requests are useless
     */
    ResponseWriter(
            GrpcConnectionHandler connection,
            Http2Stream stream,
            ReceiveMemoryPool.Account account,
            GrpcTransport.Options options,
            Runnable onFinished) {
        this.connection = connection;
        this.stream = stream;
        this.account = account;
        this.options = options;
        this.onFinished = onFinished;
    }

    /**
     * Sends a handler's response. A stream is started even if the call has ended, and is then cancelled, so that it
     * releases its resources. Thread-safe.
     *
     * @param reserved whether the service accounts for the response's memory
     */
    void send(HttpResponse response, boolean reserved, Tenant tenant) {
        Http2Headers headers = GrpcHeaders.headersOf(response);
        if (response.entity() instanceof HttpEntity.Strict strict) {
            Http2Headers trailers = GrpcHeaders.trailersOf(response);
            ResponseMessage message = ResponseMessage.of(strict.getData());
            connection.unsentBytes().addAndGet(message.queuedBytes());
            connection.executeLater(() -> {
                writeHeaders(headers);
                writeMessage(message, reserved, () -> {});
                finish(trailers);
            });
        } else {
            FileResponses files = response.getAttribute(FileResponses.KEY).orElseGet(FileResponses::new);
            connection.executeLater(() -> writeHeaders(headers));
            ((HttpEntity.Chunked) response.entity())
                    .getChunks()
                    .to(Sink.fromSubscriber(new ChunkSubscriber(reserved, files)))
                    .addAttributes(ActorAttributes.dispatcher(ClientDispatchers.REQUESTS))
                    .run(options.materializer().withNamePrefix(tenant.actorNamePrefix()));
        }
    }

    /** Ends a call that no handler has seen. */
    void reject(HttpResponseStatus httpStatus, Status status) {
        finish(httpStatus, GrpcHeaders.trailersOf(new Trailers(status)));
    }

    /** Ends the call with an error, after the messages that are already queued. */
    void fail(Throwable cause) {
        if (!finished) {
            finish(GrpcHeaders.trailersOf(options.errors().apply(cause)));
        }
    }

    /** Replaces the status of a streamed response with an error, when the service has sent its last message. */
    void failAtEnd(Throwable cause) {
        finalError = cause;
    }

    /** Returns whether a streamed response is in progress. */
    boolean isStreaming() {
        return subscription != null;
    }

    /** Ends the call with an error, and drops the messages that are queued. */
    void abort(Throwable cause) {
        if (connection.encoder().flowController().hasFlowControlled(stream)) {
            reset(Http2Error.ENHANCE_YOUR_CALM); // clients report this as RESOURCE_EXHAUSTED
        } else {
            fail(cause);
        }
    }

    /**
     * Resets the call if the client has stopped reading. A consumer may pause for a long time, so the short timeout
     * applies only while other clients need the memory.
     */
    void checkDeadline(long nowNanos) {
        if (pendingWrites == 0) {
            return;
        }
        ClientConnection client = connection.client();
        Duration timeout =
                options.responseMemoryScarce().getAsBoolean() ? client.receiveTimeout() : client.idleTimeout();
        if (nowNanos - lastProgressNanos >= timeout.toNanos()) {
            LOG.warn(
                    "Resetting a gRPC call from {}: it has read no response for {} ms",
                    client.id(),
                    timeout.toMillis());
            reset(Http2Error.ENHANCE_YOUR_CALM);
        }
    }

    void onStreamClosed() {
        markFinished();
    }

    private void writeHeaders(Http2Headers headers) {
        if (!finished) {
            headersWritten = true;
            var _ = connection
                    .encoder()
                    .writeHeaders(connection.context(), stream.id(), headers, 0, false, newWrite(() -> {}));
            connection.flushSoon();
        }
    }

    /** Writes a message that has been added to the connection's unsent bytes. */
    private void writeMessage(ResponseMessage message, boolean reserved, Runnable onWritten) {
        long bytes = message.queuedBytes();
        if (finished || (!reserved && !account.charge(bytes))) {
            message.release();
            connection.unsentBytes().addAndGet(-bytes);
            if (!finished) {
                reset(Http2Error.ENHANCE_YOUR_CALM); // another thread has just evicted the call
            }
            return;
        }
        ChannelPromise written = newWrite(() -> {
            connection.unsentBytes().addAndGet(-bytes);
            if (!reserved) {
                account.release(bytes);
            }
            onWritten.run();
        });
        connection
                .encoder()
                .flowController()
                .addFlowControlled(stream, new QueuedResponse(connection, stream.id(), message, written));
        connection.flushSoon();
    }

    private void finish(Http2Headers trailers) {
        finish(HttpResponseStatus.OK, trailers);
    }

    private void finish(HttpResponseStatus httpStatus, Http2Headers trailers) {
        if (finished) {
            return;
        }
        markFinished();
        Http2Headers last = headersWritten
                ? trailers
                : GrpcHeaders.responseHeaders(httpStatus).add(trailers);
        ChannelPromise written = newWrite(() -> {
            if (stream.state().remoteSideOpen()) {
                // Ask the client to stop sending (RFC 9113, section 8.1).
                connection.executeLater(() -> reset(Http2Error.NO_ERROR));
            }
        });
        var _ = connection.encoder().writeHeaders(connection.context(), stream.id(), last, 0, true, written);
        connection.flushSoon();
    }

    private void reset(Http2Error error) {
        if (stream.state() != Http2Stream.State.CLOSED) {
            var _ = connection.resetStream(
                    connection.context(),
                    stream.id(),
                    error.code(),
                    connection.context().newPromise());
            // Netty would keep the queued messages until the reset is written, which the client can prevent.
            stream.close();
            connection.flushSoon();
        }
    }

    private void markFinished() {
        finished = true;
        onFinished.run();
        if (subscription != null) {
            subscription.cancel();
            subscription = null;
        }
    }

    /** Returns the promise for a write. The action runs when the write has succeeded or failed. */
    private ChannelPromise newWrite(Runnable action) {
        if (pendingWrites++ == 0) {
            lastProgressNanos = connection.nowNanos();
        }
        return connection.context().newPromise().addListener(done -> {
            pendingWrites--;
            if (!done.isSuccess()) {
                markFinished();
                connection.executeLater(() -> reset(Http2Error.INTERNAL_ERROR)); // unless the stream is already closed
            }
            lastProgressNanos = connection.nowNanos();
            action.run();
        });
    }

    /** Receives the chunks of a streamed response on Akka's threads. Each chunk is one message, or the trailers. */
    private final class ChunkSubscriber implements Subscriber<HttpEntity.ChunkStreamPart> {
        private final boolean reserved;
        private final FileResponses files;
        private @Nullable Subscription demand;

        ChunkSubscriber(boolean reserved, FileResponses files) {
            this.files = files;
            this.reserved = reserved;
        }

        @Override
        public void onSubscribe(Subscription started) {
            demand = started;
            connection.executeLater(() -> {
                if (finished) {
                    started.cancel();
                } else {
                    subscription = started;
                    started.request(1);
                }
            });
        }

        @Override
        public void onNext(HttpEntity.ChunkStreamPart chunk) {
            if (chunk.isLastChunk()) {
                Http2Headers trailers = GrpcHeaders.trailersOf(chunk.getTrailerHeaders());
                connection.executeLater(() -> {
                    if (finalError == null) {
                        finish(trailers);
                    } else {
                        fail(finalError);
                    }
                });
                return;
            }
            Subscription source = Objects.requireNonNull(demand);
            ResponseMessage message =
                    files.take().map(ResponseMessage::open).orElseGet(() -> ResponseMessage.of(chunk.data()));
            boolean readAhead = connection.unsentBytes().addAndGet(message.queuedBytes()) <= READ_AHEAD_BYTES_MAX;
            connection.executeLater(
                    () -> writeMessage(message, reserved, readAhead ? () -> {} : () -> source.request(1)));
            if (readAhead) {
                source.request(1);
            }
        }

        @Override
        public void onError(Throwable cause) {
            connection.executeLater(() -> fail(cause));
        }

        @Override
        public void onComplete() {
            connection.executeLater(() -> {
                if (!finished) {
                    fail(new IllegalStateException("The response ended without a status"));
                }
            });
        }
    }
}
