package io.millrace.raft.snapshot;

import io.millrace.common.memory.HeapBudget;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;

/**
 * A snapshot that replaces a truncated log prefix (§5). It holds the result of applying all entries up to a position.
 *
 * @param position the position of the last included entry, which is committed
 * @param nextOffset the offset of the first record after that entry
 * @param configuration the configuration in effect at that position
 * @param state the state of the group's {@link StateMachine} at that position
 */
public record Snapshot(LogPosition position, long nextOffset, Configuration configuration, Payload state) {
    /** The size of a state that every member accepts, whatever its heap and its release. */
    public static final int STATE_BYTES_MAX = 64 << 20;

    /** The limit for a state machine whose members all accept more: an eighth of the heap, up to 1 GiB. */
    public static final int LARGE_STATE_BYTES_MAX = partOfHeap(8);

    /**
     * The maximum size of a received snapshot, including its header. It is twice what this member would build, so that
     * the leader may have a larger heap.
     */
    public static final int BYTES_MAX = partOfHeap(4) + (1 << 20);

    public Snapshot {
        if (position.index() < 1 || configuration.index() > position.index()) {
            throw new IllegalArgumentException("invalid snapshot position " + position + " for " + configuration);
        }
    }

    private static int partOfHeap(int divisor) {
        return (int) Math.max(STATE_BYTES_MAX, Math.min(1 << 30, HeapBudget.heapBytes() / divisor));
    }
}
