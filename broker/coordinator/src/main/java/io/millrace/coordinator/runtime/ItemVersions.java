package io.millrace.coordinator.runtime;

import io.millrace.protocol.v1.StateItem;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/**
 * The versions of one loaded state machine's items, with which a standby's copier finds what has changed. Items share
 * a fixed number of counters, so a version can also change without its item. Not thread-safe.
 */
final class ItemVersions {
    /** They start at random values, so that they differ from those of every earlier load. */
    private final long[] counters = ThreadLocalRandom.current().longs(4_093).toArray();

    void onChanged(String item) {
        counters[slotOf(item)]++;
    }

    StateItem list(Stream<String> items) {
        StateItem.Builder listing = StateItem.newBuilder();
        items.forEach(item -> listing.putVersions(item, counters[slotOf(item)]));
        return listing.build();
    }

    private int slotOf(String item) {
        return Math.floorMod(item.hashCode(), counters.length);
    }
}
