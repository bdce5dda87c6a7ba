package io.millrace.requests.consume;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.requests.request.RequestContext;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** The streams of one gRPC method, so that a shutdown can end them. Thread-safe. */
public final class OpenStreams {
    private record Entry(CompletableFuture<Void> ended, Runnable stop) {}

    private final Set<Entry> entries = ConcurrentHashMap.newKeySet();
    private final Capacity capacity;
    private final Function<RequestContext, Owner> owners;
    private volatile boolean stopping;

    public OpenStreams(String name, long streamsMax, Function<RequestContext, Owner> owners) {
        this.capacity = new Capacity(name, streamsMax);
        this.owners = owners;
    }

    public Capacity capacity() {
        return capacity;
    }

    /**
     * Adds a stream until {@code ended} completes. A stream outlives its call while it leaves its group, so the
     * listener's limit on calls is not enough.
     *
     * @param stop asks the stream to end; may be called twice, from any thread
     * @throws io.millrace.node.error.ApiException OVERLOADED at the limit
     */
    public void add(RequestContext caller, CompletableFuture<Void> ended, Runnable stop) {
        Owner owner = owners.apply(caller);
        capacity.acquire(owner, 1);
        Entry entry = new Entry(ended, stop);
        entries.add(entry);
        var unused = ended.thenRun(() -> {
            entries.remove(entry);
            capacity.add(owner, -1);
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
