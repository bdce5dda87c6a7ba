package io.millrace.partition.replica;

import io.millrace.partition.raft.Entry;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * A read-ahead cache for consumers of old entries. The next entries are read from disk while the consumer processes the
 * previous ones. All replicas of a broker share a fixed number of slots, each holding one fetch. An unclaimed slot is
 * evicted only after many other requests, so that having more readers than slots does not cause everything to be read
 * twice.
 *
 * <p>Thread-safe.
 */
final class ReadAhead {
    /** Enough to keep a fast disk busy. Uses 16 MiB at the default response size. */
    static final int PLACES = 16;

    /** The number of requests per slot after which the oldest unclaimed slot may be evicted. */
    private static final int TURNED_AWAY_MAX = 4;

    /** Identifies an expected read. */
    private record Key(CachedLog log, long offset) {}

    private record Place(CompletionStage<List<Entry>> read, long since) {}

    private final int places;
    private final Map<Key, Place> taken = new LinkedHashMap<>();
    private long asked;

    /** @param slotsMax the number of slots; 0 disables read-ahead */
    ReadAhead(int places) {
        this.places = places;
    }

    /** Removes and returns the completed or in-flight read that starts at this offset. */
    synchronized Optional<CompletionStage<List<Entry>>> take(CachedLog log, long offset) {
        return Optional.ofNullable(taken.remove(new Key(log, offset))).map(Place::read);
    }

    /**
     * Starts a read, unless it has already started or no slot is available.
     *
     * @return the completed or in-flight read
     */
    synchronized Optional<CompletionStage<List<Entry>>> begin(
            CachedLog log, long offset, Supplier<CompletionStage<List<Entry>>> read) {
        asked++;
        Key key = new Key(log, offset);
        if (!log.hasEnded() && !taken.containsKey(key) && (taken.size() < places || removeForgotten())) {
            taken.put(key, new Place(read.get(), asked));
        }
        return Optional.ofNullable(taken.get(key)).map(Place::read);
    }

    /** Evicts all slots of a log that is being closed. */
    synchronized void forget(CachedLog log) {
        taken.keySet().removeIf(key -> key.log().equals(log));
    }

    private boolean removeForgotten() {
        Iterator<Place> oldest = taken.values().iterator();
        if (!oldest.hasNext() || asked - oldest.next().since() < (long) TURNED_AWAY_MAX * places) {
            return false;
        }
        oldest.remove();
        return true;
    }
}
