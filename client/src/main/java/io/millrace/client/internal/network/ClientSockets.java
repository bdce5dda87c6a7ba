package io.millrace.client.internal.network;

import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelId;
import io.grpc.netty.shaded.io.netty.channel.ChannelInboundHandlerAdapter;
import io.grpc.netty.shaded.io.netty.channel.EventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.WriteBufferWaterMark;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioSocketChannel;
import io.grpc.netty.shaded.io.netty.handler.codec.ByteToMessageDecoder;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Settings;
import io.grpc.netty.shaded.io.netty.util.concurrent.DefaultThreadFactory;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The sockets and I/O threads of one client, with HTTP/2 settings for large messages. gRPC's defaults suit small ones,
 * and its builder has no option for the frame size (docs/dev/requests.md#reads-from-files). Thread-safe.
 */
public final class ClientSockets implements AutoCloseable {
    private static final int THREADS_MAX = 4;

    /** HTTP/2's default is 16 KiB, which is too small for a broker to use sendfile. */
    private static final int FRAME_BYTES_MAX = 256 << 10;

    /** The size to which gRPC would grow the window by itself. A fixed window needs no pings to measure the network. */
    private static final int WINDOW_BYTES = 8 << 20;

    /** Lets one system call write several batches. gRPC has already copied them, so this takes no more memory. */
    private static final WriteBufferWaterMark WRITE_BUFFER = new WriteBufferWaterMark(256 << 10, 512 << 10);

    /** How long the threads continue after their last task, because gRPC closes a channel in several steps. */
    private static final long QUIET_MILLIS = 200;

    private static final long CLOSE_TIMEOUT_MILLIS = 5_000;

    private static final AtomicLong SOCKETS_CREATED = new AtomicLong();

    static {
        // gRPC loads Netty's epoll library when its first channel is built, although these sockets do not use it. The
        // JVM warns about that unless the application has allowed native access. This property, which applies to all
        // users of grpc-netty-shaded, is the only way to prevent it.
        if (!NioSocketChannel.class.getModule().isNativeAccessEnabled()) {
            System.getProperties().putIfAbsent("io.grpc.netty.shaded.io.netty.transport.noNative", "true");
        }
    }

    @SuppressWarnings("deprecation") // An application may bring an older gRPC, which lacks the replacement.
    private final EventLoopGroup threads = new io.grpc.netty.shaded.io.netty.channel.nio.NioEventLoopGroup(
            Math.min(THREADS_MAX, Runtime.getRuntime().availableProcessors()),
            new DefaultThreadFactory("millrace-client-io", true));

    /** Makes a gRPC channel use these sockets. */
    public NettyChannelBuilder applyTo(NettyChannelBuilder channel) {
        return channel.eventLoopGroup(threads)
                .channelFactory(ClientSockets::newSocket, InetSocketAddress.class)
                .flowControlWindow(WINDOW_BYTES);
    }

    static Channel newSocket() {
        Channel socket = new NioSocketChannel() {
            @Override
            protected ChannelId newId() {
                return new SocketId(SOCKETS_CREATED.incrementAndGet());
            }
        };
        socket.config().setWriteBufferWaterMark(WRITE_BUFFER);
        socket.pipeline().addLast(new FrameSizeHandler());
        return socket;
    }

    /** Ends the threads in the background. Shut the channels down first. */
    @Override
    public void close() {
        var _ = threads.shutdownGracefully(QUIET_MILLIS, CLOSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * An id that is unique among the sockets of all clients. Netty's own id searches the network interfaces for a
     * hardware address, and logs a warning if it finds none.
     */
    private record SocketId(long number) implements ChannelId {
        @Override
        public String asShortText() {
            return Long.toHexString(number);
        }

        @Override
        public String asLongText() {
            return "millrace-" + asShortText();
        }

        @Override
        public int compareTo(ChannelId other) {
            return asLongText().compareTo(other.asLongText());
        }
    }

    /** A handler that allows large frames once gRPC has added its HTTP/2 codec, and then removes itself. */
    private static final class FrameSizeHandler extends ChannelInboundHandlerAdapter {
        @Override
        public void channelReadComplete(ChannelHandlerContext context) {
            context.fireChannelReadComplete();
            ChannelHandlerContext http2 = context.pipeline().context(Http2ConnectionHandler.class);
            if (http2 == null || !context.channel().isActive()) {
                return;
            }
            Http2ConnectionHandler codec = (Http2ConnectionHandler) http2.handler();
            codec.setCumulator(ByteToMessageDecoder.COMPOSITE_CUMULATOR); // joins the reads of a frame without copying
            var _ = codec.encoder()
                    .writeSettings(http2, new Http2Settings().maxFrameSize(FRAME_BYTES_MAX), http2.newPromise());
            http2.flush();
            context.pipeline().remove(this);
        }
    }
}
