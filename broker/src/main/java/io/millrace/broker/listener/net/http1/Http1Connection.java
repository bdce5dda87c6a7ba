package io.millrace.broker.listener.net.http1;

import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.FrameWriter;
import io.millrace.broker.listener.net.ResponseFrame;
import io.millrace.broker.listener.net.http1.Http1Handler.Admission;
import io.millrace.common.net.EventLoops;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.common.net.ReadControl;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.Principal;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * One HTTP/1.1 connection. It decodes a request only when the previous response has been sent, so responses keep their
 * order, and a client that does not read holds one of them.
 *
 * <p>A client may close its output after its last request, as netcat does. The connection then ends as soon as it would
 * need more input.
 *
 * <p>What the connection holds between two events counts as receive memory. A small request that arrives in one read
 * is therefore never charged. The connection is idle until a head is complete, so the idle timeout also ends a slow
 * head. Confined to the event loop, except for {@link #stop}.
 */
final class Http1Connection extends ChannelInboundHandlerAdapter {
    private static final RateLimitedLog LOG = new RateLimitedLog(LoggerFactory.getLogger(Http1Connection.class));

    /** A connection reads this far beyond its current request, because only a read shows a disconnect. */
    private static final int READ_AHEAD_BYTES = 8 << 10;

    /** The {@link FrameWriter} takes this much at once, and charges it if the socket is full. */
    private static final int UNCHARGED_RESPONSE_BYTES = 4 << 10;

    private sealed interface State {}

    private record ReadingHead(Http1Decoder decoder) implements State {}

    private record Admitting(Http1Decoder decoder, Http1Request request, CompletableFuture<Admission> admission)
            implements State {}

    private record ReadingBody(Http1Decoder decoder, Http1Request request, Admission admission, BodyBuffer body)
            implements State {}

    private enum Phase implements State {
        /** The handler has the request, or the response is being sent. */
        RESPONDING,
        /** The last response is being sent, or the connection has ended. All input is discarded. */
        CLOSING
    }

    private final Channel channel;
    private final ClientConnection client;
    private final Http1Handler handler;
    private final Duration bodyTimeout;
    private final FrameWriter writer;
    private final ReadControl reads;
    private final ReceiveMemoryPool.Account account;
    private final ReceiveMemoryPool.Sender sender = new ReceiveMemoryPool.Sender();

    /** The principal or address that the memory is charged to. */
    private volatile Object holder;

    private State state = new ReadingHead(new Http1Decoder());

    /** The input that was read but not decoded. A copy, so that no pooled buffer is held. */
    private ByteBuf backlog = Unpooled.EMPTY_BUFFER;

    private int responseBytes;
    private long chargedBytes;
    private boolean stopping;
    private @Nullable Future<?> timer;
    private long deadlineNanos;

    Http1Connection(Channel channel, ClientConnection client, Http1Handler handler, Duration bodyTimeout) {
        this.channel = channel;
        this.client = client;
        this.handler = handler;
        this.bodyTimeout = bodyTimeout;
        this.holder = client.remoteAddress().getAddress();
        channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        this.writer = new FrameWriter(channel, client, written -> {});
        this.account = client.receiveMemory().open(() -> holder, this::onEvicted);
        this.reads = ReadControl.install(
                channel,
                client.receiveMemory(),
                () -> state instanceof ReadingBody reading ? reading.body().admittedBytes() : 0,
                bytes -> {
                    if (state instanceof ReadingBody reading) {
                        reading.body().onProgress(bytes);
                    }
                });
    }

    // Requests

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf in = (ByteBuf) message;
        try {
            if (backlog.isReadable()) {
                decode(backlog.discardReadBytes().writeBytes(in));
            } else {
                decode(in);
                backlog = state == Phase.CLOSING ? Unpooled.EMPTY_BUFFER : Unpooled.copiedBuffer(in);
            }
        } finally {
            in.release();
        }
        afterEvent();
    }

    private void decode(ByteBuf in) {
        try {
            for (State before = null; !state.equals(before) && channel.isOpen(); ) {
                before = state;
                switch (state) {
                    case ReadingHead reading -> readHead(reading.decoder(), in);
                    case Admitting admitting -> checkAdmission(admitting, in);
                    case ReadingBody reading -> readBody(reading, in);
                    case Phase _ -> {}
                }
            }
        } catch (HttpException e) {
            abandonRequest(e);
        }
    }

    private void readHead(Http1Decoder decoder, ByteBuf in) {
        Http1Request request = decoder.readHead(in);
        if (request != null) {
            client.requestStarted();
            var admission = CompletableFuture.completedFuture(request).thenCompose(head -> handler.admit(head, client));
            state = new Admitting(decoder, request, admission);
            if (!admission.isDone()) {
                var _ = admission.whenComplete((admitted, thrown) -> later(() -> decode(backlog)));
            }
        }
    }

    private void checkAdmission(Admitting admitting, ByteBuf in) {
        Http1Request request = admitting.request();
        long length = request.bodyLength();
        if (admitting.admission().isCompletedExceptionally()) {
            boolean hasArrived = length >= 0 && length <= in.readableBytes();
            in.skipBytes(hasArrived ? (int) length : 0);
            send(request, errorResponse(request, admitting.admission().exceptionNow()), hasArrived);
        } else if (admitting.admission().isDone()) {
            Admission admission = admitting.admission().resultNow();
            if (length > admission.bodyBytesMax()) {
                throw bodyTooLarge(admission);
            } else if (!admission.payer().equals(Principal.ANONYMOUS)) {
                holder = Owner.of(admission.payer(), false);
            }
            var body = new BodyBuffer(length < 0 ? admission.bodyBytesMax() : (int) length, this::openBodyAccount);
            state = new ReadingBody(admitting.decoder(), request, admission, body);
            if (request.expectsContinue()) {
                writer.send(ResponseFrame.unprefixed(Http1Encoder.proceed(), () -> {}));
            }
        }
    }

    private ReceiveMemoryPool.Account openBodyAccount() {
        return client.receiveMemory().openForFrames(() -> holder, sender, this::onEvicted, () -> later(() -> {}));
    }

    private void readBody(ReadingBody reading, ByteBuf in) {
        BodyBuffer body = reading.body();
        for (HttpContent part; (part = reading.decoder().readBody(in)) != null; ) {
            boolean isLast = part instanceof LastHttpContent;
            try {
                if (!body.hasSpaceFor(part.content())) {
                    throw bodyTooLarge(reading.admission());
                } else if (!body.append(part.content(), isLast) || !state.equals(reading)) {
                    return; // The body's charge can also evict the head of its own request.
                }
            } finally {
                part.release();
            }
            if (isLast) {
                handle(reading.request(), body.complete(), reading.admission());
                return;
            }
        }
        if (timer == null) {
            startTimer(bodyTimeout, () -> abandonRequest(bodyTooSlow()));
        }
    }

    private static HttpException bodyTooLarge(Admission admission) {
        return new HttpException(
                413, "BODY_TOO_LARGE", "the request body exceeds the limit of " + admission.bodyBytesMax() + " bytes");
    }

    private HttpException bodyTooSlow() {
        return new HttpException(
                408, "BODY_TOO_SLOW", "the request body did not arrive within " + bodyTimeout.toMillis() + " ms");
    }

    private void handle(Http1Request request, byte[] body, Admission admission) {
        enter(Phase.RESPONDING);
        var _ = CompletableFuture.completedFuture(body)
                .thenCompose(complete -> admission.handler().apply(request, complete))
                .whenComplete((response, thrown) ->
                        later(() -> send(request, thrown == null ? response : errorResponse(request, thrown), true)));
    }

    /** Ends a request that is not read completely. The connection cannot find the start of the next one. */
    private void abandonRequest(Throwable failure) {
        Http1Request request = unfinishedRequest();
        send(request, errorResponse(request, failure), false);
    }

    private @Nullable Http1Request unfinishedRequest() {
        return switch (state) {
            case Admitting admitting -> admitting.request();
            case ReadingBody reading -> reading.request();
            case ReadingHead _, Phase _ -> null;
        };
    }

    // Responses

    private Http1Response errorResponse(@Nullable Http1Request request, Throwable failure) {
        return handler.errorResponse(request, ApiException.unwrap(failure));
    }

    private void send(@Nullable Http1Request request, Http1Response response, boolean isRequestRead) {
        Http1Encoder encoder = Http1Encoder.of(request, response, isRequestRead && !stopping);
        enter(encoder.keepsAlive() && channel.isOpen() ? Phase.RESPONDING : Phase.CLOSING);
        switch (response.body()) {
            case Http1Response.Owned(ByteBuffer content) ->
                write(encoder.whole(response, content), content.remaining(), this::onSent);
            case Http1Response.Shared(ByteBuffer content) -> write(encoder.whole(response, content), 0, this::onSent);
            case Http1Response.Reserved(ByteBuffer content, Runnable release, Duration timeout) -> {
                startTimer(
                        timeout,
                        () -> client.close(
                                CloseCause.SEND_TIMEOUT,
                                "it has not read a response within " + timeout.toMillis() + " ms"));
                writer.send(ResponseFrame.unprefixed(encoder.whole(response, content), () -> {
                    release.run();
                    runIfOpen(this::onSent);
                }));
            }
            case Http1Response.Streamed(Iterator<CompletionStage<byte[]>> pieces) ->
                write(
                        encoder.startOfStream(response),
                        0,
                        encoder.sendsBody() ? () -> sendNextPiece(encoder, pieces) : this::onSent);
        }
    }

    private void sendNextPiece(Http1Encoder encoder, Iterator<CompletionStage<byte[]>> pieces) {
        if (!pieces.hasNext()) {
            write(encoder.piece(new byte[0]), 0, this::onSent);
            return;
        }
        var _ = pieces.next()
                .whenComplete((piece, thrown) -> later(() -> {
                    if (thrown != null) {
                        client.close(CloseCause.REQUEST_FAILED, "its response could not be completed");
                    } else {
                        List<ByteBuffer> parts = piece.length == 0 ? List.of() : encoder.piece(piece);
                        write(parts, piece.length, () -> sendNextPiece(encoder, pieces));
                    }
                }));
    }

    private void write(List<ByteBuffer> parts, int ownedBytes, Runnable onWritten) {
        responseBytes = ownedBytes > UNCHARGED_RESPONSE_BYTES ? ownedBytes : 0;
        writer.send(ResponseFrame.unprefixed(
                parts,
                () -> runIfOpen(() -> {
                    responseBytes = 0;
                    onWritten.run();
                })));
    }

    /**
     * A close with unread input would reset the connection, and the client could lose the last response (RFC 9112,
     * section 9.6). The client therefore gets the time for a body to close first.
     */
    private void onSent() {
        if (stopping || (state == Phase.CLOSING && !client.isOpen())) {
            var _ = channel.close();
        } else if (state == Phase.CLOSING) {
            channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, false);
            client.shutdownOutput();
            startTimer(bodyTimeout, () -> {
                var _ = channel.close();
            });
        } else {
            client.requestFinished();
            holder = client.remoteAddress().getAddress();
            enter(new ReadingHead(new Http1Decoder()));
            decode(backlog);
        }
    }

    // Memory, time and the end of the connection

    private void enter(State next) {
        if (state instanceof ReadingBody reading) {
            reading.body().close();
        }
        cancelTimer();
        state = next;
    }

    /** Charges what the connection holds until its next event, and decides whether it reads meanwhile. */
    private void afterEvent() {
        if (!backlog.isReadable() || state == Phase.CLOSING) {
            backlog = Unpooled.EMPTY_BUFFER;
        }
        boolean isWaiting =
                state instanceof ReadingBody reading && reading.body().isWaiting();
        boolean needsInput = state instanceof ReadingHead || state instanceof ReadingBody;
        if (needsInput && !client.isOpen()) {
            var _ = channel.close();
            return;
        }
        reads.setWaiting(isWaiting);
        reads.setReading(!isWaiting && (needsInput || backlog.readableBytes() < READ_AHEAD_BYTES));

        Http1Request request = unfinishedRequest();
        // The parser keeps a copy of the longest line.
        long bytes = (long) backlog.capacity() + responseBytes + (request == null ? 0 : 2L * request.heapBytes());
        long change = bytes - chargedBytes;
        chargedBytes = bytes;
        if (change < 0) {
            account.release(-change);
        } else if (change > 0) {
            account.charge(change);
        }
    }

    /** Called on any thread, and also from within a charge of this connection. */
    private void onEvicted() {
        EventLoops.run(channel.eventLoop(), () -> {
            if (state instanceof Phase) {
                client.close(CloseCause.MEMORY_LIMIT, "it has not read a response, and receive_bytes is used up");
            } else {
                long bytesMax = client.receiveMemory().bytesMax();
                abandonRequest(
                        new RequestError.Overloaded("too many requests are being received", bytesMax).asException());
                afterEvent();
            }
        });
    }

    /** Runs an event on the event loop, after the current one. Thread-safe. */
    private void later(Runnable event) {
        EventLoops.submit(channel.eventLoop(), () -> run(event));
    }

    private void runIfOpen(Runnable event) {
        if (channel.isOpen()) {
            run(event);
        }
    }

    private void run(Runnable event) {
        try {
            event.run();
            afterEvent();
        } catch (RuntimeException | OutOfMemoryError e) {
            closeAfterFailure(e);
        }
    }

    private void startTimer(Duration delay, Runnable onTimeout) {
        cancelTimer();
        deadlineNanos = nowNanos() + delay.toNanos();
        Runnable check = () -> {
            long remainingNanos = deadlineNanos - nowNanos();
            if (remainingNanos > 0) {
                startTimer(Duration.ofNanos(remainingNanos), onTimeout);
            } else {
                onTimeout.run();
            }
        };
        if (channel.isOpen()) {
            timer = channel.eventLoop().schedule(() -> run(check), delay.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    private void cancelTimer() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }

    private long nowNanos() {
        return channel.eventLoop().ticker().nanoTime();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event == ReadControl.Event.STILL_WAITING) {
            deadlineNanos += ReceiveMemoryPool.TICK.toNanos(); // The client is not at fault while it is not read.
        } else if (event instanceof ChannelInputShutdownEvent) {
            run(client::onInputEnded);
        }
    }

    /** Closes the connection after its current response. Thread-safe. */
    void stop() {
        later(() -> {
            stopping = true;
            if (state instanceof ReadingHead) {
                var _ = channel.close();
            }
        });
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        closeAfterFailure(cause);
    }

    private void closeAfterFailure(Throwable cause) {
        if (cause instanceof IOException || !channel.isActive()) {
            var _ = channel.close(); // the client has disconnected
        } else {
            LOG.log(Level.ERROR, "Unexpected failure on the HTTP connection from {}", client.id(), cause);
            client.close(CloseCause.INTERNAL_ERROR, cause.getClass().getName());
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        enter(Phase.CLOSING);
        backlog = Unpooled.EMPTY_BUFFER;
        reads.setWaiting(false);
        account.close();
        writer.close();
    }
}
