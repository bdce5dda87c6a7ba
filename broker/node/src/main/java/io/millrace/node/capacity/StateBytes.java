package io.millrace.node.capacity;

import io.millrace.common.memory.HeapBudget;

/** The rules by which state machines account for their heap (docs/design/coordinators.md#memory). */
public final class StateBytes {
    /** The limit of one coordinator, which leaves half of the pool to the others. */
    public static final long COORDINATOR_MAX = HeapBudget.COORDINATOR_STATE.bytes() / 2;

    private static final int STRING_OVERHEAD_BYTES = 40;

    private StateBytes() {}

    /**
     * Returns the heap size of one copy of a string. It counts two bytes per character, as the JVM needs if any
     * character is outside Latin-1.
     */
    public static long of(String text) {
        return text.isEmpty() ? 0 : STRING_OVERHEAD_BYTES + 2L * text.length();
    }

    /**
     * Returns the limit in bytes on an owner's evictable state in one coordinator, such as idle transactional ids. It
     * is an eighth of the unused part of the owner's share. Eight coordinators together then use at most half of that
     * share for evictable state, and the rest remains for state that is in use.
     */
    public static long evictableMax(Capacity bytes, Owner owner) {
        return bytes.available(owner) / 8;
    }
}
