package io.millrace.broker.listener.grpc.transport;

import io.millrace.common.net.RateLimitedLog;
import io.millrace.raft.log.FileSlice;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2RemoteFlowController;
import io.netty.util.concurrent.PromiseNotifier;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.slf4j.LoggerFactory;

/**
 * A response in the queue of HTTP/2's flow controller. It becomes DATA frames (RFC 9113, section 6.1) only when the
 * client's window and the socket accept them, so a client that does not read holds little direct memory.
 *
 * <p>Records in a file are sent with sendfile if the connection has no TLS and the client accepts large frames.
 * Otherwise they are read directly into the frames' buffer. Confined to the connection's event loop.
 */
final class QueuedResponse implements Http2RemoteFlowController.FlowControlled {
    private static final RateLimitedLog LOG = new RateLimitedLog(LoggerFactory.getLogger(QueuedResponse.class));

    /** With sendfile, each frame takes two system calls. Copying is cheaper for smaller frames. */
    private static final int SENDFILE_FRAME_BYTES_MIN = 64 << 10;

    private final GrpcConnectionHandler connection;
    private final int streamId;
    private final ResponseMessage message;
    private final ChannelPromise written;
    private final boolean usesSendfile;
    private ChannelFuture lastWrite;

    /** Takes ownership of the message. The promise completes when the socket has accepted all of it. */
    QueuedResponse(GrpcConnectionHandler connection, int streamId, ResponseMessage message, ChannelPromise written) {
        this.connection = connection;
        this.streamId = streamId;
        this.message = message;
        this.written = written;
        this.usesSendfile = connection.client().tlsSession().isEmpty() && frameBytesMax() >= SENDFILE_FRAME_BYTES_MIN;
        this.lastWrite = connection.context().newSucceededFuture();
    }

    private int frameBytesMax() {
        return connection.encoder().configuration().frameSizePolicy().maxFrameSize();
    }

    @Override
    public int size() {
        return message.remainingBytes();
    }

    @Override
    public void write(ChannelHandlerContext context, int allowedBytes) {
        int bytes = Math.min(allowedBytes, size());
        if (usesSendfile) {
            writeWithSendfile(
                    context, Math.min(bytes, frameBytesMax())); // The flow controller calls again for the rest.
        } else {
            ByteBuf data = fill(context.alloc().ioBuffer(bytes), bytes);
            lastWrite = connection
                    .encoder()
                    .frameWriter()
                    .writeData(context, streamId, data, 0, false, context.newPromise());
        }
    }

    /** Netty's frame writer accepts only buffers, so this method writes the frame's header itself. */
    private void writeWithSendfile(ChannelHandlerContext context, int frameBytes) {
        int heapBytes = Math.min(frameBytes, message.remainingHeapBytes());
        ByteBuf start = context.alloc().ioBuffer(Http2CodecUtil.FRAME_HEADER_LENGTH + heapBytes);
        Http2CodecUtil.writeFrameHeader(start, frameBytes, Http2FrameTypes.DATA, new Http2Flags(), streamId);
        lastWrite = context.write(fill(start, heapBytes));
        if (heapBytes < frameBytes) {
            lastWrite = context.write(message.takeRegion(frameBytes - heapBytes));
        }
    }

    private ByteBuf fill(ByteBuf buffer, int bytes) {
        try {
            message.copyTo(buffer, bytes);
            return buffer.retain();
        } catch (IOException e) {
            LOG.warn(
                    "Resetting a gRPC call from {}: a segment file could not be read: {}",
                    connection.client().id(),
                    e.toString());
            throw new UncheckedIOException(e);
        } finally {
            buffer.release();
        }
    }

    /**
     * Completes the promise when the last frame is written. The write's listeners must not reference this object. A reset
     * releases the call's memory account, so they would keep the message on the heap without a charge.
     */
    @Override
    public void writeComplete() {
        closeFileAfterLastWrite();
        var _ = lastWrite.addListener(new PromiseNotifier<Void, ChannelFuture>(/* logNotifyFailure= */ false, written));
    }

    /**
     * Called if the stream was closed, or {@link #write} has failed. Frames that are already in the channel must still be
     * completed, because other calls share the connection, so the file stays open until then.
     */
    @Override
    public void error(ChannelHandlerContext context, Throwable cause) {
        closeFileAfterLastWrite();
        written.tryFailure(cause);
    }

    private void closeFileAfterLastWrite() {
        FileSlice file = message.file();
        if (file != null) {
            var _ = lastWrite.addListener(done -> file.close());
        }
    }

    @Override
    public boolean merge(ChannelHandlerContext context, Http2RemoteFlowController.FlowControlled next) {
        return false;
    }
}
