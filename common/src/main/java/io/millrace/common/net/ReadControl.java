package io.millrace.common.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import java.util.concurrent.Future;
import java.util.function.IntConsumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The handler next to the socket, below TLS, through which a protocol follows the admission of a {@link
 * ReceiveMemoryPool}. It stops and limits the reads, and calls {@link ReceiveMemoryPool#tick} periodically
 * while a frame of its connection waits.
 *
 * <p>Confined to the event loop of its channel.
 */
public final class ReadControl extends ChannelDuplexHandler {
    /**
     * The size of a read that may start a frame while memory is scarce. A connection that then has to wait keeps what
     * it has read, and full reads from a few hundred connections would fill the pool.
     */
    private static final int CAUTIOUS_READ_BYTES = 4 << 10;

    /** The user events that this handler fires. */
    public enum Event {
        /** Fired in each {@link ReceiveMemoryPool#TICK} while a frame of the connection waits for its admission. */
        STILL_WAITING
    }

    /** Netty's adaptive read sizes, with an upper limit. A channel must get its allocator before its first read. */
    static final class LimitedAllocator extends AdaptiveRecvByteBufAllocator {
        private IntSupplier bytesMax = () -> Integer.MAX_VALUE;

        LimitedAllocator(int minimum, int initial, int maximum) {
            super(minimum, initial, maximum);
        }

        @Override
        @SuppressWarnings("deprecation") // Netty's own signature uses Handle. The NIO transport needs no more.
        public Handle newHandle() {
            return new DelegatingHandle(super.newHandle()) {
                @Override
                public ByteBuf allocate(ByteBufAllocator buffers) {
                    return buffers.ioBuffer(Math.min(guess(), bytesMax.getAsInt()));
                }
            };
        }
    }

    private final Channel channel;
    private final ReceiveMemoryPool pool;
    private final IntConsumer onRead;
    private @Nullable Future<?> ticks;

    private ReadControl(Channel channel, ReceiveMemoryPool pool, IntConsumer onRead) {
        this.channel = channel;
        this.pool = pool;
        this.onRead = onRead;
    }

    /**
     * Adds a handler to the front of the pipeline.
     *
     * @param admittedBytes supplies the bytes that the connection's admitted frames still lack
     * @param onRead receives the size of each read. On a slow link, a whole TLS record can take seconds.
     */
    public static ReadControl install(
            Channel channel, ReceiveMemoryPool pool, IntSupplier admittedBytes, IntConsumer onRead) {
        if (channel.config().getRecvByteBufAllocator() instanceof LimitedAllocator allocator) {
            allocator.bytesMax =
                    () -> pool.isScarce() ? Math.max(CAUTIOUS_READ_BYTES, admittedBytes.getAsInt()) : Integer.MAX_VALUE;
        }
        ReadControl control = new ReadControl(channel, pool, onRead);
        channel.pipeline().addFirst(control);
        return control;
    }

    public void setReading(boolean reading) {
        channel.config().setAutoRead(reading);
    }

    /** Sets whether a frame of this connection waits for its admission. Idempotent. */
    public void setWaiting(boolean waiting) {
        if (waiting && ticks == null) {
            ticks = PeriodicTask.closing(channel, this::tick).start(channel.eventLoop(), ReceiveMemoryPool.TICK);
        } else if (!waiting && ticks != null) {
            ticks.cancel(false);
            ticks = null;
        }
    }

    private void tick() {
        setWaiting(channel.isOpen());
        pool.tick(channel.eventLoop().ticker().nanoTime());
        channel.pipeline().fireUserEventTriggered(Event.STILL_WAITING);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        onRead.accept(((ByteBuf) message).readableBytes());
        context.fireChannelRead(message);
    }

    /** Netty's TLS and HTTP/2 handlers request reads by themselves when automatic reading is off. */
    @Override
    public void read(ChannelHandlerContext context) {
        if (channel.config().isAutoRead()) {
            context.read();
        }
    }
}
