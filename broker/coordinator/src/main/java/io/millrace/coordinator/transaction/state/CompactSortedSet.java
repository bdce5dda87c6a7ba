package io.millrace.coordinator.transaction.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A sorted set that keeps its elements in short arrays, like the leaves of a B-tree. An element takes about 6 bytes,
 * instead of the 40 of a {@link java.util.TreeSet}. Not thread-safe.
 */
final class CompactSortedSet<T> {
    private static final int LEAF_SIZE_MAX = 256;

    private final Comparator<? super T> order;

    /** In order. No leaf is empty. */
    private final List<ArrayList<T>> leaves = new ArrayList<>();

    CompactSortedSet(Comparator<? super T> order) {
        this.order = order;
    }

    /** Adds an element, or replaces the equal one. */
    void put(T element) {
        if (leaves.isEmpty()) {
            leaves.add(new ArrayList<>(List.of(element)));
            return;
        }
        int index = leafOf(element);
        ArrayList<T> leaf = leaves.get(index);
        int position = Collections.binarySearch(leaf, element, order);
        if (position >= 0) {
            leaf.set(position, element);
            return;
        }
        leaf.add(-position - 1, element);
        if (leaf.size() > LEAF_SIZE_MAX) {
            List<T> upperHalf = leaf.subList(LEAF_SIZE_MAX / 2, leaf.size());
            leaves.add(index + 1, new ArrayList<>(upperHalf));
            upperHalf.clear();
            leaf.trimToSize();
        }
    }

    /** Removes the element that equals the given one, and returns whether there was one. */
    boolean remove(T probe) {
        int index = leafOf(probe);
        int position = leaves.isEmpty() ? -1 : Collections.binarySearch(leaves.get(index), probe, order);
        if (position < 0) {
            return false;
        }
        ArrayList<T> leaf = leaves.get(index);
        leaf.remove(position);
        if (leaf.isEmpty()) {
            leaves.remove(index);
        } else if (Integer.bitCount(leaf.size()) == 1) {
            leaf.trimToSize(); // A few old elements must not keep a large array.
        }
        return true;
    }

    /** Returns the element that equals the given one. */
    @Nullable T find(T probe) {
        List<T> leaf = leaves.isEmpty() ? List.of() : leaves.get(leafOf(probe));
        int position = Collections.binarySearch(leaf, probe, order);
        return position < 0 ? null : leaf.get(position);
    }

    /** Returns the lowest element that is greater than the given one. */
    @Nullable T higher(T probe) {
        for (int index = leafOf(probe); index < leaves.size(); index++) {
            List<T> leaf = leaves.get(index);
            int position = Collections.binarySearch(leaf, probe, order);
            int next = position < 0 ? -position - 1 : position + 1;
            if (next < leaf.size()) {
                return leaf.get(next);
            }
        }
        return null;
    }

    /** The set must not be empty. */
    T first() {
        return leaves.get(0).get(0);
    }

    boolean isEmpty() {
        return leaves.isEmpty();
    }

    void forEach(Consumer<T> action) {
        leaves.forEach(leaf -> leaf.forEach(action));
    }

    /** Returns the index of the last leaf that does not start after an element, or else 0. */
    private int leafOf(T element) {
        int low = 0;
        int high = leaves.size() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (order.compare(leaves.get(middle).get(0), element) <= 0) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }
}
