package io.millrace.broker.api.consume;

import io.millrace.broker.error.ApiError;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** The streams of one gRPC method, so that a shutdown can end them. Thread-safe. */
public final class OpenStreams {
    private record Entry(CompletableFuture<Void> ended, Runnable stop) {}

    private final Set<Entry> entries = ConcurrentHashMap.newKeySet();
    private final String method;
    private final long streamsMax;
    private volatile boolean stopping;

    public OpenStreams(String method, long streamsMax) {
        this.method = method;
        this.streamsMax = streamsMax;
    }

    /**
     * Checks that another stream may start. A stream outlives its call while it leaves its group, so the listener's
     * limit on calls is not enough. Streams that start concurrently can exceed the limit slightly.
     *
     * @throws io.millrace.broker.error.ApiException OVERLOADED at the limit
     */
    public void checkCapacity() {
        if (entries.size() >= streamsMax) {
            throw new ApiError.Overloaded("this broker's heap allows " + streamsMax + " " + method + " streams", 0)
                    .asException();
        }
    }

    /**
     * Adds a stream until {@code ended} completes.
     *
     * @param stop asks the stream to end; may be called twice, from any thread
     */
    public void add(CompletableFuture<Void> ended, Runnable stop) {
        Entry entry = new Entry(ended, stop);
        entries.add(entry);
        var unused = ended.thenRun(() -> entries.remove(entry));
        if (stopping) {
            stop.run();
        }
    }

    public int size() {
        return entries.size();
    }

    /** Asks all current and future streams to end. The future completes when the current ones have ended. */
    public CompletableFuture<Void> stop() {
        stopping = true;
        entries.forEach(entry -> entry.stop().run());
        return CompletableFuture.allOf(entries.stream().map(Entry::ended).toArray(CompletableFuture<?>[]::new));
    }
}
