package io.millrace.broker.api.consume;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** The {@code Consume} streams of a broker, so that a shutdown can end them. Thread-safe. */
final class OpenStreams {
    private record Entry(CompletableFuture<Void> ended, Runnable stop) {}

    private final Set<Entry> entries = ConcurrentHashMap.newKeySet();
    private volatile boolean stopping;

    /**
     * Adds a stream until {@code ended} completes.
     *
     * @param stop asks the stream to end; may be called twice, from any thread
     */
    void add(CompletableFuture<Void> ended, Runnable stop) {
        Entry entry = new Entry(ended, stop);
        entries.add(entry);
        var unused = ended.thenRun(() -> entries.remove(entry));
        if (stopping) {
            stop.run();
        }
    }

    int size() {
        return entries.size();
    }

    /** Asks all current and future streams to end. The future completes when the current ones have ended. */
    CompletableFuture<Void> stop() {
        stopping = true;
        entries.forEach(entry -> entry.stop().run());
        return CompletableFuture.allOf(entries.stream().map(Entry::ended).toArray(CompletableFuture<?>[]::new));
    }
}
