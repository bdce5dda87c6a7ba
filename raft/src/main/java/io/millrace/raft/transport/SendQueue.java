package io.millrace.raft.transport;

import io.millrace.raft.routing.GroupKey;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The frames that wait for one outbound connection. Any thread may add frames, and the event loop drains them.
 *
 * <p>Each kind of traffic has a subqueue with its own limit, and the subqueues take turns. A backlog of records
 * therefore neither delays nor displaces the metadata group and forwarded requests.
 */
final class SendQueue {
    /** A subqueue's turn ends with the first frame that ends after this many bytes. */
    private static final int TURN_BYTES = 128 * 1024;

    private static final class Subqueue {
        /** The parts of each frame, starting with its length. */
        final Queue<ByteBuffer[]> frames = new ConcurrentLinkedQueue<>();

        final AtomicLong bytes = new AtomicLong();

        /** The ticks since the subqueue was last empty. */
        final AtomicLong busyTicks = new AtomicLong();
    }

    private final Subqueue metadata = new Subqueue();
    private final Subqueue actors = new Subqueue();
    private final Subqueue data = new Subqueue();
    private final List<Subqueue> subqueues = List.of(metadata, actors, data);

    /** Incremented after a frame is queued, so the subqueues always hold at least this many bytes. */
    private final AtomicLong totalBytes = new AtomicLong();

    private final SendBudget budget;
    private boolean closed;

    // Confined to the event loop
    private int turn;
    private long turnBytes;
    private int nextPart;

    SendQueue(SendBudget budget) {
        this.budget = budget;
        budget.addSubqueues(subqueues.size());
    }

    /** @param isBulk whether the frame may carry records */
    boolean admits(GroupKey group, boolean isBulk) {
        Subqueue subqueue = subqueueOf(group);
        var bulk = subqueue.busyTicks.get() > 1 ? SendBudget.Priority.BACKLOG : SendBudget.Priority.RECORDS;
        return budget.admits(isBulk ? bulk : SendBudget.Priority.CONTROL, subqueue.bytes.get());
    }

    void onTick() {
        for (Subqueue subqueue : subqueues) {
            subqueue.busyTicks.updateAndGet(ticks -> subqueue.frames.isEmpty() ? 0 : ticks + 1);
        }
    }

    /** Returns the queued bytes to the budget. Frames that are added later are not charged. Call it once. */
    synchronized void close() {
        closed = true;
        budget.addSubqueues(-subqueues.size());
        budget.addBytes(-totalBytes.get());
    }

    long bytes() {
        return totalBytes.get();
    }

    /** Returns the bytes in the subqueue of this group. */
    long bytes(GroupKey group) {
        return subqueueOf(group).bytes.get();
    }

    private Subqueue subqueueOf(GroupKey group) {
        if (group.id() > 0) {
            return data;
        }
        return group.id() == 0 ? metadata : actors;
    }

    /** @param message heap buffers that are read later */
    void add(GroupKey group, List<ByteBuffer> message) {
        ByteBuffer[] parts = new ByteBuffer[1 + message.size()];
        int bytes = 0;
        for (int i = 0; i < message.size(); i++) {
            parts[i + 1] = message.get(i);
            bytes += message.get(i).remaining();
        }
        parts[0] = ByteBuffer.allocate(Integer.BYTES).putInt(0, bytes);
        Subqueue subqueue = subqueueOf(group);
        subqueue.frames.add(parts);
        subqueue.bytes.addAndGet(Integer.BYTES + (long) bytes);
        charge(Integer.BYTES + (long) bytes);
    }

    /** Fills a buffer that has space for at most {@link #bytes()}. */
    void drainTo(ByteBuf buffer) {
        charge(-buffer.writableBytes());
        while (buffer.isWritable()) {
            Subqueue subqueue = subqueues.get(turn);
            if (subqueue.frames.isEmpty() || (copyFrame(subqueue, buffer) && turnBytes >= TURN_BYTES)) {
                turn = (turn + 1) % subqueues.size();
                turnBytes = 0;
            }
        }
    }

    /** Continues to copy the subqueue's first frame, and returns whether it is complete. */
    private boolean copyFrame(Subqueue subqueue, ByteBuf buffer) {
        ByteBuffer[] parts = subqueue.frames.element();
        for (; nextPart < parts.length; nextPart++) {
            ByteBuffer part = parts[nextPart];
            int bytes = Math.min(part.remaining(), buffer.writableBytes());
            buffer.writeBytes(part.array(), part.arrayOffset() + part.position(), bytes);
            part.position(part.position() + bytes);
            if (part.hasRemaining()) {
                return false;
            }
        }
        long frameBytes = Integer.BYTES + (long) parts[0].getInt(0);
        subqueue.frames.remove();
        subqueue.bytes.addAndGet(-frameBytes);
        turnBytes += frameBytes;
        nextPart = 0;
        if (subqueue.frames.isEmpty()) {
            subqueue.busyTicks.lazySet(0);
        }
        return true;
    }

    private synchronized void charge(long bytes) {
        totalBytes.addAndGet(bytes);
        if (!closed) {
            budget.addBytes(bytes);
        }
    }
}
