package io.millrace.broker.listener.nativeprotocol;

import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.ClientProtocol;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.broker.listener.net.OpenConnections;
import io.millrace.node.config.BrokerSettings;
import io.millrace.protocol.NativeHandshake;
import io.millrace.requests.Apis;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import java.util.concurrent.CompletionStage;

/** The native protocol on the client port. {@code native.proto} specifies it. Thread-safe. */
public final class NativeProtocol implements ClientProtocol {
    private final NativeService service;
    private final FrameQueue.Shared queues;
    private final int inFlightMax;
    private final OpenConnections connections = new OpenConnections();

    /** Creates the protocol. The queues' executor parses, validates and routes the requests. */
    public NativeProtocol(Apis apis, BrokerSettings settings, FrameQueue.Shared queues) {
        this(
                new NativeApiHandler(apis, settings.requestBytesMax()),
                queues,
                settings.clientListener().inFlightRequestsMax());
    }

    NativeProtocol(NativeService service, FrameQueue.Shared queues, int inFlightMax) {
        this.service = service;
        this.queues = queues;
        this.inFlightMax = inFlightMax;
    }

    @Override
    public String name() {
        return "native";
    }

    @Override
    public boolean matches(ByteBuf firstFourBytes) {
        return firstFourBytes.getInt(firstFourBytes.readerIndex()) == NativeHandshake.MAGIC;
    }

    @Override
    public void install(ChannelPipeline pipeline, ClientConnection connection) {
        var handler = new NativeClientConnection(pipeline.channel(), connection, service, queues, inFlightMax);
        pipeline.addLast(new MagicSkipper(), handler.decoder(), handler);
        connections.add(pipeline.channel(), handler::stop);
    }

    /** The stage completes when all clients have disconnected, because only then have they read their responses. */
    @Override
    public CompletionStage<Void> drain() {
        return connections.drain();
    }

    /** A handler that discards the four bytes that {@link #matches} has checked, and then removes itself. */
    private static final class MagicSkipper extends ChannelInboundHandlerAdapter {
        private int remainingBytes = Integer.BYTES;

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            ByteBuf bytes = (ByteBuf) message;
            int skipped = Math.min(remainingBytes, bytes.readableBytes());
            remainingBytes -= skipped;
            if (remainingBytes == 0) {
                context.pipeline().remove(this);
            }
            context.fireChannelRead(bytes.skipBytes(skipped));
        }
    }
}
