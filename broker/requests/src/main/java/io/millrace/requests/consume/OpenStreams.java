package io.millrace.requests.consume;

import io.millrace.requests.memory.StateAllowance;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** The streams of one gRPC method, so that a shutdown can end them. Thread-safe. */
public final class OpenStreams {
    /** The approximate heap size of a group member's stream, without its call and its subscription. */
    public static final int STREAM_BYTES = 8 << 10;

    private record Entry(CompletableFuture<Void> ended, Runnable stop) {}

    private final Set<Entry> entries = ConcurrentHashMap.newKeySet();
    private volatile boolean stopping;

    /**
     * Adds a stream until {@code ended} completes, and then closes its allowance. A stream outlives its call while it
     * leaves its group, so the listener's charge for the call is not enough.
     *
     * @param stop asks the stream to end; may be called twice, from any thread
     * @throws io.millrace.errors.ApiException OVERLOADED at the limit
     */
    public void add(StateAllowance allowance, CompletableFuture<Void> ended, Runnable stop) {
        allowance.resize(STREAM_BYTES);
        Entry entry = new Entry(ended, stop);
        entries.add(entry);
        var _ = ended.thenRun(() -> {
            entries.remove(entry);
            allowance.close();
        });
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
