package io.millrace.common.net;

import io.millrace.common.net.FrameRejectedException.Reason;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A decoder of frames with a 4-byte big-endian length prefix. It passes each frame to the next handler as a heap {@link
 * ByteBuffer}, without the prefix. The receiver may keep the buffer.
 *
 * <p>A declared length allocates nothing. The buffer of a partly received frame grows with the bytes that arrive, and
 * is charged to a {@link ReceiveMemoryPool}. The decoder stops reading while a large frame waits for its admission to
 * that pool. If a frame is too large, late or evicted, the decoder fires a {@link FrameRejectedException} and closes
 * the connection. No frames are delivered after the connection is closed.
 *
 * <p>Confined to the event loop of its channel.
 */
public final class BoundedFrameDecoder extends ChannelInboundHandlerAdapter {

    /** The largest ratio of buffer size to bytes received. A higher value copies less, but is cheaper to abuse. */
    private static final int GROWTH_FACTOR = 4;

    private static final int CREDIT_BYTES_MAX = 512 << 10;

    private static final byte[] EMPTY = new byte[0];

    private final ReceiveMemoryPool pool;
    private final Duration timeout;
    private final IntSupplier frameBytesMax;

    private @Nullable ChannelHandlerContext context;
    private @Nullable ReadControl reads;
    private ReceiveMemoryPool.@Nullable Account account;
    private @Nullable Supplier<?> holder;
    private @Nullable Future<?> timer;
    private boolean stopped;
    private boolean paused;
    /** False while the decoder is paused or its frame waits for admission. The frame's clock stops for that time. */
    private boolean reading = true;

    private long pausedAtNanos;
    /** The bytes that were read but not decoded because of a pause. A copy, so that no pooled buffer is held. */
    private @Nullable ByteBuf backlog;

    private boolean decodingBacklog;

    /** See {@link #keepInReservation}. */
    private int keptBytes;

    // The current frame
    private int lengthBytesRead;
    private int length;
    private int bodyBytesRead;
    private byte[] body = EMPTY;
    private int chargedBytes;
    private boolean hasDeadline;

    private boolean creditsEarlierFrames;
    private int earlierFrameBytes;
    private long deadlineNanos;

    /**
     * Creates a decoder for one connection.
     *
     * @param timeout the time from the first to the last byte of a frame, not counting pauses and waits
     * @param frameBytesMax the size limit, evaluated for each frame after the previous one has been handled
     */
    public BoundedFrameDecoder(ReceiveMemoryPool pool, Duration timeout, IntSupplier frameBytesMax) {
        this.pool = pool;
        this.timeout = timeout;
        this.frameBytesMax = frameBytesMax;
    }

    /**
     * Stops reading from the socket and delivering frames, and stops the clock of a partly received frame. Bytes that
     * were already read (at most {@link EventLoops#READ_BYTES_MAX}) are kept and charged to the pool. Idempotent.
     */
    public void pause() {
        if (!paused) {
            paused = true;
            updateReading();
        }
    }

    /** Reverses {@link #pause}, and delivers the frames in the bytes that were kept. Idempotent. */
    public void resume() {
        if (paused) {
            paused = false;
            releasePlaceIfDelivered();
            decodeBacklog();
            updateReading();
        }
    }

    private void updateReading() {
        boolean waiting = account != null && account.isWaiting();
        ReadControl control = Objects.requireNonNull(reads);
        control.setWaiting(waiting);
        if (reading == (!paused && !waiting)) {
            return;
        }
        reading = !reading;
        if (reading) {
            deadlineNanos += nowNanos() - pausedAtNanos;
            scheduleTimer();
        } else {
            pausedAtNanos = nowNanos();
        }
        control.setReading(reading);
    }

    /** Returns whether the latest delivered frame still has its reservation. Call it before the next frame starts. */
    public boolean hasReservation() {
        return account != null && account.isAdmitted() && !hasPartialFrame();
    }

    /** Returns whether a partly received frame has a reservation, which it would lose during a long pause. */
    public boolean isReceivingReservedFrame() {
        return account != null && account.isAdmitted() && hasPartialFrame();
    }

    /**
     * Counts the latest delivered frame within its reservation, because its receiver cannot start it yet. Returns false
     * if it has none. The receiver must then charge it.
     */
    public boolean keepInReservation(int frameBytes) {
        if (!hasReservation()) {
            return false;
        }
        keptBytes = frameBytes;
        if (!account().charge(frameBytes)) {
            onEvicted();
        }
        return true;
    }

    /** Releases the reservation of the latest delivered frame now, because its receiver has charged it. */
    public void releaseReservation() {
        if (account != null && !hasPartialFrame()) {
            if (keptBytes > 0) {
                account.release(keptBytes);
                keptBytes = 0;
            }
            account.onFrameCompleted();
        }
    }

    /** Returns whether a frame has been partly received. */
    public boolean hasPartialFrame() {
        return lengthBytesRead > 0;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        context = ctx;
        reads = ReadControl.install(ctx.channel(), pool, this::admittedBytes, this::onProgress);
    }

    private int admittedBytes() {
        return account != null && account.isAdmitted() ? length - bodyBytesRead : 0;
    }

    private void onProgress(int bytes) {
        if (account != null) {
            account.onProgress(bytes);
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        stop();
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        stop();
        ctx.fireChannelInactive();
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        ByteBuf in = (ByteBuf) message;
        try {
            if (backlog == null) {
                decode(in);
            }
            if (in.isReadable() && !stopped && ctx.channel().isOpen()) {
                addToBacklog(in);
            }
        } finally {
            in.release();
        }
    }

    private void addToBacklog(ByteBuf in) {
        if (account().charge(in.readableBytes())) {
            ByteBuf kept = backlog == null ? Unpooled.EMPTY_BUFFER : backlog;
            byte[] joined = new byte[kept.capacity() + in.readableBytes()];
            kept.getBytes(0, joined, 0, kept.capacity());
            in.readBytes(joined, kept.capacity(), in.readableBytes());
            backlog = Unpooled.wrappedBuffer(joined).readerIndex(kept.readerIndex());
        } else {
            onEvicted();
        }
    }

    private void decodeBacklog() {
        ByteBuf bytes = backlog;
        if (bytes == null || decodingBacklog) {
            return;
        }
        decodingBacklog = true;
        try {
            decode(bytes);
        } finally {
            decodingBacklog = false;
        }
        if (!bytes.isReadable() && !stopped) {
            backlog = null;
            account().release(bytes.capacity());
        }
    }

    private void decode(ByteBuf in) {
        ChannelHandlerContext ctx = context();
        while (in.isReadable() && !paused && !stopped && ctx.channel().isOpen()) {
            if ((lengthBytesRead == Integer.BYTES || readLength(in)) && readBody(in)) {
                ctx.fireChannelRead(takeFrame());
                releasePlaceIfDelivered();
            }
        }
        updateReading();
        if (hasPartialFrame() && !hasDeadline) {
            hasDeadline = true;
            deadlineNanos = (reading ? nowNanos() : pausedAtNanos) + timeout.toNanos();
            scheduleTimer();
        }
    }

    /** Returns whether the length is complete and acceptable. */
    private boolean readLength(ByteBuf in) {
        for (; lengthBytesRead < Integer.BYTES; lengthBytesRead++) {
            if (!in.isReadable()) {
                return false;
            }
            length = (length << Byte.SIZE) | in.readUnsignedByte();
        }
        int limit = frameBytesMax.getAsInt();
        if (length < 0 || length > limit) {
            reject(
                    Reason.INVALID_LENGTH,
                    "Frame is too large: " + Integer.toUnsignedString(length) + " bytes; the limit is " + limit);
            return false;
        }
        return true;
    }

    /** Returns whether the frame is complete. */
    private boolean readBody(ByteBuf in) {
        int arrived = Math.min(in.readableBytes(), length - bodyBytesRead);
        int needed = bodyBytesRead + arrived;
        boolean isComplete = needed == length;
        if (needed > body.length && !grow(needed, isComplete)) {
            return false;
        }
        in.readBytes(body, bodyBytesRead, arrived);
        bodyBytesRead = needed;
        return isComplete;
    }

    /** Returns false if the connection was evicted. A frame that is about to be delivered is not charged. */
    private boolean grow(int needed, boolean isComplete) {
        int capacity = needed;
        if (!isComplete) {
            long wanted = (long) Math.max(needed, earlierFrameBytes) * GROWTH_FACTOR;
            capacity = (int) Math.min(wanted, account().requestBuffer(length, needed));
            if (!account().charge(capacity - chargedBytes)) {
                onEvicted();
                return false;
            }
            chargedBytes = capacity;
        }
        body = Arrays.copyOf(body, capacity);
        return true;
    }

    /**
     * Lets the largest earlier frame count as bytes received, so that a similar frame gets its whole buffer at once.
     * With TLS, which delivers 16 KiB at a time, it would be copied twice while it grows. Only for a few connections.
     */
    public void creditEarlierFrames() {
        creditsEarlierFrames = true;
    }

    private ByteBuffer takeFrame() {
        if (creditsEarlierFrames) {
            earlierFrameBytes = Math.max(earlierFrameBytes, Math.min(length, CREDIT_BYTES_MAX));
        }
        ByteBuffer frame = ByteBuffer.wrap(body);
        if (chargedBytes > 0) {
            account().release(chargedBytes);
        }
        resetFrame();
        return frame;
    }

    private void resetFrame() {
        lengthBytesRead = 0;
        length = 0;
        bodyBytesRead = 0;
        body = EMPTY;
        chargedBytes = 0;
        hasDeadline = false;
    }

    /** One timer serves consecutive frames, so a busy connection does not schedule a task for each of them. */
    private void scheduleTimer() {
        if (timer == null && hasDeadline && reading) {
            Runnable check = PeriodicTask.closing(context().channel(), this::onTimer);
            timer = context().executor().schedule(check, deadlineNanos - nowNanos(), TimeUnit.NANOSECONDS);
        }
    }

    private void onTimer() {
        timer = null;
        if (hasDeadline && reading && nowNanos() - deadlineNanos >= 0) {
            reject(
                    Reason.TIMED_OUT,
                    "Frame is incomplete after " + timeout.toMillis() + " ms (receive-timeout): received "
                            + (lengthBytesRead + bodyBytesRead) + " bytes");
        } else {
            scheduleTimer();
        }
    }

    private void onEvicted() {
        reject(
                Reason.EVICTED,
                "Incomplete frames have used up their part of " + pool.bytesMax()
                        + " bytes, and this one has stalled or"
                        + " is the oldest. Give the broker more heap, or raise receive-memory if it is set");
    }

    private void reject(Reason reason, String message) {
        if (!stopped) {
            stop();
            context().fireExceptionCaught(new FrameRejectedException(reason, message));
            var _ = context().close();
        }
    }

    private void stop() {
        stopped = true;
        backlog = null;
        resetFrame();
        if (account != null) {
            account.close();
        }
        if (timer != null) {
            timer.cancel(false);
        }
    }

    /** Sets the holder of the memory, which is the peer's address by default. Call it before the first read. */
    public void chargeTo(Supplier<?> memoryHolder) {
        holder = memoryHolder;
    }

    /**
     * A reservation outlasts its frame while the decoder is paused, so that large frames do not pile up in the next
     * handler.
     */
    private void releasePlaceIfDelivered() {
        if (!paused) {
            releaseReservation();
        }
    }

    private ReceiveMemoryPool.Account account() {
        if (account == null) {
            ChannelHandlerContext ctx = context();
            InetAddress peer = ctx.channel().remoteAddress() instanceof InetSocketAddress remote
                    ? remote.getAddress()
                    : InetAddress.getLoopbackAddress();
            // Evict at once if possible: one pass of the event loop can read from thousands of connections.
            account = pool.openForFrames(
                    holder != null ? holder : () -> peer,
                    new ReceiveMemoryPool.Sender(),
                    () -> EventLoops.run(ctx.executor(), this::onEvicted),
                    () -> EventLoops.submit(ctx.executor(), this::updateReading));
        }
        return account;
    }

    private long nowNanos() {
        return context().executor().ticker().nanoTime();
    }

    private ChannelHandlerContext context() {
        return Objects.requireNonNull(context, "The decoder is not in a pipeline");
    }
}
