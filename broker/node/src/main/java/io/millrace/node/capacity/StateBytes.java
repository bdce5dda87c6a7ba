package io.millrace.node.capacity;

/** The estimate of a string's heap size, for state machines (docs/dev/coordinators.md#memory). */
public final class StateBytes {
    private static final int STRING_OVERHEAD_BYTES = 40;
    private static final char LATIN_1_MAX = 0xff;

    private StateBytes() {}

    /**
     * Returns the heap size of one copy of a string. The JVM needs one byte for each character, or two if any character
     * is outside Latin-1, and aligns objects to 8 bytes.
     */
    public static long of(String text) {
        long bytes = text.length();
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) > LATIN_1_MAX) {
                bytes *= 2;
                break;
            }
        }
        return text.isEmpty() ? 0 : STRING_OVERHEAD_BYTES + (bytes + 7) / 8 * 8;
    }
}
