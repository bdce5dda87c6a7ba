package io.millrace.requests.fetch;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The downloads that one connection's fetches have started. A fetch treats a partition as idle until its remote
 * records are in the broker's cache. A download outlives its fetch and holds no response memory, so the store's latency
 * affects neither the other partitions nor the progress of this one. Thread-safe, for one fetch at a time.
 *
 * <p>A temporary failure is retried and not returned, because an error makes clients fetch again at once, and makes
 * some discard the records of the other partitions.
 */
final class RemotePrefetches {
    /** The limit on the downloads that are in flight or unread. More could be evicted before a response takes them. */
    static final int ACTIVE_MAX = 4;

    record Position(PartitionKey partition, long offset) {}

    private enum State {
        IN_FLIGHT,
        CACHED,
        BACKING_OFF,
        DAMAGED
    }

    private record Download(State state, @Nullable ApiError damage) {}

    private final Map<Position, Download> downloads = new HashMap<>();
    private final Executor afterBackoff;
    private int active;
    private volatile Runnable listener = () -> {};

    RemotePrefetches(Executor afterBackoff) {
        this.afterBackoff = afterBackoff;
    }

    /** Sets the action that follows each change. It must not block. */
    void setListener(Runnable action) {
        listener = action;
    }

    /** Forgets the finished downloads of positions that the client no longer fetches, or that must be repeated. */
    synchronized void removeIf(Predicate<Position> isObsolete) {
        for (Position position : List.copyOf(downloads.keySet())) {
            if (!is(position, State.IN_FLIGHT) && isObsolete.test(position)) {
                active -= is(position, State.CACHED) ? 1 : 0;
                downloads.remove(position);
            }
        }
    }

    /**
     * Returns whether the position can be read without waiting for the store. If not, it may start the download.
     *
     * @throws ApiException once for each download that has found a damaged object
     */
    synchronized boolean poll(Position position, Supplier<CompletionStage<?>> download) {
        Download known = downloads.get(position);
        ApiError damage = known == null ? null : known.damage();
        if (damage != null) {
            downloads.remove(position);
            throw damage.asException();
        } else if (known == null && active < ACTIVE_MAX) {
            CompletionStage<?> started = download.get();
            active++;
            downloads.put(position, new Download(State.IN_FLIGHT, null));
            var _ = started.whenComplete((reply, thrown) -> onDownloaded(position, thrown));
        }
        return is(position, State.CACHED);
    }

    private synchronized void onDownloaded(Position position, @Nullable Throwable thrown) {
        downloads.put(position, new Download(thrown == null ? State.CACHED : State.BACKING_OFF, null));
        if (thrown != null) {
            active--;
            afterBackoff.execute(() -> onBackoffEnded(position, thrown));
        }
        listener.run();
    }

    private synchronized void onBackoffEnded(Position position, Throwable thrown) {
        if (downloads.remove(position, new Download(State.BACKING_OFF, null))
                && ApiException.unwrap(thrown) instanceof ApiException failure
                && failure.error() instanceof PartitionError.RemoteObjectDamaged damage) {
            downloads.put(position, new Download(State.DAMAGED, damage));
        }
        listener.run();
    }

    private boolean is(Position position, State state) {
        Download download = downloads.get(position);
        return download != null && download.state() == state;
    }
}
