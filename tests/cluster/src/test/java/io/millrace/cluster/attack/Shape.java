package io.millrace.cluster.attack;

import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * The sizes of a request's enlarged fields.
 *
 * @param counts the number of elements of arrays, by the end of their path
 * @param lengths the length of text and bytes, by the end of their path
 * @param identical whether all elements of an array are equal, so that a small request can ask for a huge response
 */
record Shape(Map<String, Integer> counts, Map<String, Integer> lengths, boolean identical) {
    static final Shape SMALLEST = new Shape(Map.of(), Map.of(), false);

    Shape withCount(String path, int count) {
        return new Shape(put(counts, path, count), lengths, identical);
    }

    Shape withLength(String path, int length) {
        return new Shape(counts, put(lengths, path, length), identical);
    }

    Shape withIdenticalElements() {
        return new Shape(counts, lengths, true);
    }

    /** An array within an enlarged one stays small, also if it has the same name, as {@code partitions.partitions}. */
    int countOf(String path) {
        boolean isWithinEnlarged = counts.keySet().stream().anyMatch(key -> path.startsWith(key + "."));
        return isWithinEnlarged ? 1 : RequestRules.find(counts, path).orElse(1);
    }

    /** Returns whether this shape enlarges a field, or anything within it. */
    boolean enlarges(String path) {
        return enlarges(counts, path) || enlarges(lengths, path);
    }

    private static boolean enlarges(Map<String, Integer> sizes, String path) {
        return RequestRules.find(sizes, path).isPresent()
                || sizes.keySet().stream().anyMatch(key -> key.startsWith(path + "."));
    }

    private static Map<String, Integer> put(Map<String, Integer> sizes, String path, int size) {
        Map<String, Integer> copy = new HashMap<>(sizes);
        copy.put(path, size);
        return copy;
    }

    @Override
    public String toString() {
        return "counts " + new TreeMap<>(counts) + ", lengths " + new TreeMap<>(lengths)
                + (identical ? ", identical elements" : "");
    }
}
