package io.millrace.client.internal.network;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.stub.StreamObserver;
import io.millrace.protocol.net.ChannelHandler;
import io.millrace.protocol.net.EventLoop;
import io.millrace.protocol.net.FrameAssembler;
import io.millrace.protocol.net.FrameHandler;
import io.millrace.protocol.net.FrameWriter;
import io.millrace.protocol.protobuf.ByteStrings;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A stream transport over a dedicated TCP connection that uses the native protocol instead of HTTP/2. See
 * {@code MessageService.GetNativeEndpoint}.
 */
final class NativeTransport<OutT extends MessageLite, InT> implements StreamTransport<OutT>, ChannelHandler {
    private final SocketChannel channel;
    private final SelectionKey key;
    private final FrameWriter writer;
    private final FrameAssembler frames;
    private final ByteBuffer incoming;
    private final String identity;
    private final String method;
    private final Parser<InT> parser;
    private final StreamObserver<InT> responses;
    private final CompletableFuture<StreamTransport<OutT>> established;
    private boolean handshakeReceived;
    private final AtomicBoolean ended = new AtomicBoolean();

    /**
     * Starts to connect. Must be called on the event loop thread.
     *
     * @param identity the expected identity of the broker
     * @param method the RPC method that the messages belong to
     * @param responses receives the responses and, if the connection was established, the end of the stream
     * @param frameBytesMax the size limit of one response
     * @param established completed with this connection when the broker accepts messages, or with the error. If it is
     *     already complete by then, the connection is no longer needed and is closed
     */
    NativeTransport(
            EventLoop loop,
            InetSocketAddress address,
            String identity,
            String method,
            Parser<InT> parser,
            StreamObserver<InT> responses,
            int frameBytesMax,
            CompletableFuture<StreamTransport<OutT>> established)
            throws IOException {
        this.established = established;
        this.identity = identity;
        this.method = method;
        this.parser = parser;
        this.responses = responses;
        this.incoming = loop.readBuffer();
        this.frames = new FrameAssembler(FrameHandler.withSizeLimit(() -> frameBytesMax, this::onFrame));
        this.channel = SocketChannel.open();
        try {
            channel.configureBlocking(false);
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            ChannelHandler.enableKeepAlive(channel);
            channel.connect(address);
            this.key = loop.register(channel, SelectionKey.OP_CONNECT, this);
        } catch (IOException | RuntimeException e) {
            ChannelHandler.closeQuietly(channel);
            throw e;
        }
        this.writer = new FrameWriter(channel, key, this);
    }

    @Override
    public void onReady() throws IOException {
        if (key.isConnectable()) {
            channel.finishConnect();
            key.interestOps(SelectionKey.OP_READ);
            writer.send(List.of(StandardCharsets.UTF_8.encode(method)));
        }
        if (key.isValid() && key.isWritable()) {
            writer.onWritable();
        }
        if (key.isValid() && key.isReadable() && !frames.readFrom(channel, incoming)) {
            close();
        }
    }

    private void onFrame(ByteBuffer frame) {
        if (!handshakeReceived) {
            handshakeReceived = true;
            if (!StandardCharsets.UTF_8.decode(frame).toString().equals(identity)) {
                established.completeExceptionally(new IOException("the native port belongs to a different broker"));
            }
            if (!established.complete(this)) {
                close();
            }
            return;
        }
        try {
            responses.onNext(ByteStrings.parseAliased(parser, frame));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("cannot parse the broker's response", e);
        }
    }

    @Override
    public void add(OutT message) {
        writer.add(ByteStrings.encode(message));
    }

    @Override
    public void flush() {
        writer.flush();
    }

    @Override
    public boolean isSent() {
        return true;
    }

    @Override
    public void cancel(String reason) {
        close();
    }

    /** Closes the connection. May be called from any thread. */
    @Override
    public void close() {
        ChannelHandler.closeQuietly(channel);
        key.selector().wakeup();
        if (!ended.getAndSet(true)) {
            established.completeExceptionally(
                    new IOException("the connection was closed before the handshake completed"));
            if (!established.isCompletedExceptionally()) {
                responses.onCompleted();
            }
        }
    }
}
