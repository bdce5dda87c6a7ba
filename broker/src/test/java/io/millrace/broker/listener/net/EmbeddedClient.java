package io.millrace.broker.listener.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.embedded.EmbeddedChannel;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** The client of an in-memory connection with length-prefixed responses and virtual time. */
public final class EmbeddedClient extends EmbeddedChannel {
    private final ByteBuf received = Unpooled.buffer();
    /** Whether the socket accepts no more data. */
    public boolean socketFull;

    @Override
    protected void doWrite(ChannelOutboundBuffer pending) throws Exception {
        if (!socketFull) {
            super.doWrite(pending);
        }
    }

    /** Delivers the parts in one read. */
    public void send(byte[]... parts) {
        writeInbound(Unpooled.copiedBuffer(parts));
    }

    public void elapse(Duration time) {
        advanceTimeBy(time.toNanos(), TimeUnit.NANOSECONDS);
        runPendingTasks();
    }

    /** Returns the unconsumed output of the broker. */
    public ByteBuf received() {
        for (ByteBuf chunk = readOutbound(); chunk != null; chunk = readOutbound()) {
            received.writeBytes(chunk);
            chunk.release();
        }
        return received;
    }

    public byte[] receiveFrame() {
        return ByteBufUtil.getBytes(received().readSlice(received.readInt()));
    }
}
