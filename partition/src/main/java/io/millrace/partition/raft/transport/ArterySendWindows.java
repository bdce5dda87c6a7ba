package io.millrace.partition.raft.transport;

import akka.actor.Identify;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Extension;
import akka.actor.typed.ExtensionId;
import akka.pattern.Patterns;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * A limit on the bytes that wait in Artery's outbound queue for each other broker. Artery itself limits only the number
 * of messages, and does not report when one has left.
 *
 * <p>The queue to a broker is first in, first out. After some large messages, this class therefore sends a marker
 * (Akka's {@link Identify}) through the same queue. Its response proves that all earlier messages have left. Markers
 * are cumulative and are repeated while a window is full, so lost messages and restarts do not leak capacity.
 *
 * <p>Small messages are always sent, because Artery's own limit bounds their total size. Thread-safe.
 */
public final class ArterySendWindows implements Extension {
    /** The largest message that bypasses the window. Artery queues 3,072 messages, which is at most 12 MiB of these. */
    public static final int SMALL_MESSAGE_BYTES = 4 * 1024;

    private static final long WINDOW_BYTES_MAX = 32L << 20;
    private static final int HEAP_FRACTION = 16;
    private static final int MARKERS_PER_WINDOW = 8;
    private static final long MARKER_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final Duration MARKER_TIMEOUT = Duration.ofSeconds(30);
    /** The window of an address is forgotten after this time without an attempt to send. */
    private static final long IDLE_NANOS = TimeUnit.HOURS.toNanos(1);

    private static final ExtensionId<ArterySendWindows> ID = new ExtensionId<>() {
        @Override
        public ArterySendWindows createExtension(ActorSystem<?> system) {
            return new ArterySendWindows(
                    Math.min(WINDOW_BYTES_MAX, Runtime.getRuntime().maxMemory() / HEAP_FRACTION),
                    peer -> Patterns.ask(
                            system.classicSystem().actorSelection("akka://" + peer + "/user"),
                            new Identify(0),
                            MARKER_TIMEOUT),
                    System::nanoTime);
        }
    };

    private final long windowBytes;
    private final Function<String, CompletionStage<?>> sendMarker;
    private final LongSupplier nanoClock;
    private final Map<String, Window> windows = new ConcurrentHashMap<>();

    ArterySendWindows(long windowBytes, Function<String, CompletionStage<?>> sendMarker, LongSupplier nanoClock) {
        this.windowBytes = windowBytes;
        this.sendMarker = sendMarker;
        this.nanoClock = nanoClock;
    }

    /** Returns the windows that all actors of a system share. */
    public static ArterySendWindows get(ActorSystem<?> system) {
        return ID.apply(system);
    }

    /** Returns the limit per broker. It can be exceeded by one message. */
    public long windowBytes() {
        return windowBytes;
    }

    /**
     * Sends a message of about {@code bytes} bytes to a local or remote actor.
     *
     * @return false if the message was not sent because the window of the actor's broker is full
     */
    public <T> boolean tryTell(ActorRef<T> to, T message, int bytes) {
        if (bytes <= SMALL_MESSAGE_BYTES || to.path().address().hasLocalScope()) {
            to.tell(message);
            return true;
        }
        return trySend(to.path().address().hostPort(), bytes, () -> to.tell(message));
    }

    /**
     * Runs an action that sends a large message to a broker, unless its window is full.
     *
     * @param peer the Akka address of the broker, as {@code system@host:port}
     */
    public boolean trySend(String peer, int bytes, Runnable send) {
        if (peer.indexOf('@') < 0) { // the address of a local actor
            send.run();
            return true;
        }
        long now = nanoClock.getAsLong();
        if (!windows.containsKey(peer)) {
            windows.values().removeIf(window -> now - window.lastUseNanos > IDLE_NANOS);
        }
        return windows.computeIfAbsent(peer, key -> new Window(key, now)).trySend(bytes, send, now);
    }

    /** The byte counts are cumulative. The lock keeps them in the order of the queue. */
    private final class Window {
        private final String peer;
        private long sentBytes;
        private long markedBytes;
        private long confirmedBytes;
        private long lastMarkerNanos;
        volatile long lastUseNanos;

        Window(String peer, long now) {
            this.peer = peer;
            this.lastUseNanos = now;
        }

        synchronized boolean trySend(int bytes, Runnable send, long now) {
            lastUseNanos = now;
            if (sentBytes - confirmedBytes >= windowBytes) {
                if (now - lastMarkerNanos >= MARKER_RETRY_NANOS) {
                    mark(now);
                }
                return false;
            }
            send.run();
            sentBytes += bytes;
            if (sentBytes - markedBytes >= windowBytes / MARKERS_PER_WINDOW) {
                mark(now);
            }
            return true;
        }

        private void mark(long now) {
            long position = sentBytes;
            markedBytes = position;
            lastMarkerNanos = now;
            var unused = sendMarker.apply(peer).thenRun(() -> confirm(position));
        }

        private synchronized void confirm(long position) {
            confirmedBytes = Math.max(confirmedBytes, position);
        }
    }
}
