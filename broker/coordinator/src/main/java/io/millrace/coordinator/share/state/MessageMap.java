package io.millrace.coordinator.share.state;

import java.util.AbstractCollection;
import java.util.Iterator;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Ranges, sorted by a key such as a sequence or an offset. They mostly come and go in runs of consecutive
 * keys, so the tree holds pages of adjacent keys, and a run needs one lookup per page. Not thread-safe.
 */
public final class MessageMap extends AbstractCollection<MessageRange> {
    /** Small, because a message without neighbors takes a whole page. */
    private static final int PAGE_KEYS = 16;

    private static final class Page {
        final long number;
        final @Nullable MessageRange[] slots = new MessageRange[PAGE_KEYS];

        /** One bit for each slot in use. Invariant: not 0 for a page in the tree. */
        int used;

        Page(long number) {
            this.number = number;
        }

        MessageRange at(int slot) {
            return Objects.requireNonNull(slots[slot]);
        }
    }

    private final NavigableMap<Long, Page> pages = new TreeMap<>();

    /** The result of the latest lookup. Invariant: null or in the tree. */
    private @Nullable Page recent;

    private int size;

    public @Nullable MessageRange get(long key) {
        Page page = pageOf(key);
        return page == null ? null : page.slots[slotOf(key)];
    }

    /** Adds or replaces a message. */
    void put(long key, MessageRange message) {
        Page page = pageOf(key);
        if (page == null) {
            page = new Page(Math.floorDiv(key, PAGE_KEYS));
            pages.put(page.number, page);
            recent = page;
        }
        int slot = slotOf(key);
        size += page.slots[slot] == null ? 1 : 0;
        page.slots[slot] = message;
        page.used |= 1 << slot;
    }

    /** Removes the message with this key, if there is one. */
    void delete(long key) {
        Page page = pageOf(key);
        int slot = slotOf(key);
        if (page != null && page.slots[slot] != null) {
            size--;
            page.slots[slot] = null;
            page.used &= ~(1 << slot);
            if (page.used == 0) {
                pages.remove(page.number);
                recent = null;
            }
        }
    }

    private @Nullable Page pageOf(long key) {
        long number = Math.floorDiv(key, PAGE_KEYS);
        if (recent == null || recent.number != number) {
            recent = pages.get(number);
        }
        return recent;
    }

    private static int slotOf(long key) {
        return (int) (key & (PAGE_KEYS - 1));
    }

    /** Returns the message with the lowest key. The map must not be empty. */
    public MessageRange first() {
        Page page = pages.firstEntry().getValue();
        return page.at(Integer.numberOfTrailingZeros(page.used));
    }

    /** Returns the message with the highest key. The map must not be empty. */
    public MessageRange last() {
        Page page = pages.lastEntry().getValue();
        return page.at(Integer.SIZE - 1 - Integer.numberOfLeadingZeros(page.used));
    }

    @Override
    public int size() {
        return size;
    }

    /** Iterates in the order of the keys. The map must not change meanwhile. */
    @Override
    public Iterator<MessageRange> iterator() {
        Iterator<Page> rest = pages.values().iterator();
        return new Iterator<>() {
            private @Nullable Page page;
            private int unvisited;

            @Override
            public boolean hasNext() {
                return unvisited != 0 || rest.hasNext();
            }

            @Override
            public MessageRange next() {
                if (page == null || unvisited == 0) {
                    page = rest.next();
                    unvisited = page.used;
                }
                int slot = Integer.numberOfTrailingZeros(unvisited);
                unvisited &= unvisited - 1;
                return page.at(slot);
            }
        };
    }

    @Override
    public Spliterator<MessageRange> spliterator() {
        return Spliterators.spliterator(this, Spliterator.ORDERED);
    }
}
