package io.millrace.protocol.link;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SelectableChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.List;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One thread that looks after channels: calls each when it is ready, and closes all at its end. If its pastime takes it away for long, another thread
 * takes its place ({@link #relieve}).
 */
public final class ChannelLoop implements Closeable {
    /** What the thread does while no channel needs it. Called by that thread only. */
    public interface Pastime {
        boolean hasTask();

        /** @param hasTime whether it may do what blocks, too, such as waiting for a disk */
        void goOn(boolean hasTime);

        /** Others are to do it: a channel needs the thread. */
        void giveAway();
    }

    /**
     * Regular work of the thread.
     *
     * @param millis from one time to the next
     */
    public record Tick(long millis, Runnable work) {
        public static final Tick NONE = new Tick(TimeUnit.HOURS.toMillis(1), () -> {});
    }

    private static final int INCOMING_BYTES = 256 * 1024;

    /** Whose channels were silent for so long has time for what takes as long: usually a disk does. */
    private static final long SILENCE_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    private final Selector selector;
    private final ByteBuffer incoming = ByteBuffer.allocateDirect(INCOMING_BYTES);
    private final Pastime pastime;
    private final Tick tick;
    private final Consumer<Throwable> onTrouble;
    private final LongSupplier nanoTime;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private volatile @Nullable ThreadFactory threads;
    private final Attendance attendance = new Attendance();
    private volatile boolean closed;

    /** When the thread began to wait for a channel. By that thread only, as the next. */
    private long waitingSince;

    private boolean isFirstReady;
    private boolean hasTime;

    /**
     * Starts with {@link #start}.
     *
     * @param onTrouble hears why a channel was closed, or what a task has thrown
     */
    public ChannelLoop(Pastime pastime, Tick tick, Consumer<Throwable> onTrouble) throws IOException {
        this(pastime, tick, onTrouble, System::nanoTime);
    }

    ChannelLoop(Pastime pastime, Tick tick, Consumer<Throwable> onTrouble, LongSupplier nanoTime) throws IOException {
        this.nanoTime = nanoTime;
        this.selector = Selector.open();
        this.pastime = pastime;
        this.tick = tick;
        this.onTrouble = onTrouble;
    }

    public void start(ThreadFactory factory) {
        threads = factory;
        factory.newThread(this::run).start();
    }

    /**
     * Has a new thread look after the channels if the present one was away at the last call, and is still. To be called every few milliseconds while it is away, by one
     * thread at a time: before the first call, it does nothing that blocks. If the system has no thread to give, the place stays whose it is, and the next call tries again.
     */
    public void relieve() {
        ThreadFactory factory = threads;
        OptionalLong absence = attendance.longAbsence();
        if (factory != null && absence.isPresent()) {
            guarded(() -> factory.newThread(() -> replace(absence.getAsLong())).start());
        }
    }

    private void replace(long absence) {
        if (attendance.replace(absence)) {
            run();
        }
    }

    /** Only by the loop's thread, or before it starts. The channel must not block. */
    public SelectionKey register(SelectableChannel channel, int interestOps, LinkChannel owner)
            throws ClosedChannelException {
        return channel.register(selector, interestOps, owner);
    }

    /** What channels read to, by the loop's thread. Shared by all: everything in it must be taken at once. */
    public ByteBuffer incoming() {
        return incoming;
    }

    /** Has the loop's thread do it soon. For any thread. */
    public void execute(Runnable task) {
        tasks.add(task);
        selector.wakeup();
    }

    /** Closes all channels, soon. For any thread. */
    @Override
    public void close() {
        closed = true;
        selector.wakeup();
        if (threads == null) {
            LinkChannel.closeQuietly(selector);
        }
    }

    private void run() {
        boolean isRelieved = false;
        try {
            long nextTickMillis = nowMillis();
            while (!closed) {
                if (!pastime.hasTask()) {
                    waitingSince = nanoTime.getAsLong();
                    isFirstReady = true;
                    hasTime = false;
                    selector.select(this::onReady, Math.max(1, nextTickMillis - nowMillis()));
                } else if (hasTime || selector.selectNow(this::onReady) == 0) {
                    isRelieved = !goOn();
                    if (isRelieved) {
                        return;
                    }
                }
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    guarded(task);
                }
                if (nowMillis() >= nextTickMillis) {
                    guarded(tick.work());
                    nextTickMillis = nowMillis() + tick.millis();
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("All connections of this thread end", e);
        } finally {
            if (!isRelieved) {
                List.copyOf(selector.keys()).forEach(key -> guarded(((LinkChannel) key.attachment())::close));
                LinkChannel.closeQuietly(selector);
            }
        }
    }

    /** Returns whether this is still the channels' thread. */
    private boolean goOn() {
        long absence = attendance.leave();
        guarded(() -> pastime.goOn(hasTime));
        return attendance.comeBack(absence);
    }

    /** One that fails, for whatever reason, must not take the others along: nobody else does the thread's work. */
    private void guarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            onTrouble.accept(e);
        }
    }

    private void onReady(SelectionKey key) {
        if (isFirstReady) {
            isFirstReady = false;
            hasTime = attendance.mayBeAwayForLong() && nanoTime.getAsLong() - waitingSince > SILENCE_NANOS;
        } else if (!hasTime) {
            guarded(pastime::giveAway);
        }
        LinkChannel channel = (LinkChannel) key.attachment();
        try {
            channel.onReady();
        } catch (IOException | RuntimeException | Error e) {
            onTrouble.accept(e);
            guarded(channel::close);
        }
    }

    private long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(nanoTime.getAsLong());
    }
}
