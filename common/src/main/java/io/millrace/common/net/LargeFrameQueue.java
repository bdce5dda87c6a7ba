package io.millrace.common.net;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The admission of large frames to a {@link ReceiveMemoryPool}. Frames that do not fit into the pool together would evict
 * each other on every attempt, so they take turns. Holders are served round robin, and each one's frames in order. A turn
 * reserves no memory, so it never delays a small frame. A connection has at most one turn. Thread-safe.
 */
final class LargeFrameQueue {
    private final long bytesMax;
    private final Map<Object, Set<Turn>> waiting = new LinkedHashMap<>();
    private long startedBytes;

    /** @param bytesMax the limit on the declared sizes of the started frames; a larger frame starts alone */
    LargeFrameQueue(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** @param onStart is called with the lock held, so it may only schedule a task */
    synchronized Turn add(Object holder, int bytes, Consumer<Turn> onStart) {
        Turn turn = new Turn(holder, bytes, onStart);
        waiting.computeIfAbsent(holder, first -> new LinkedHashSet<>()).add(turn);
        startNext();
        return turn;
    }

    /** Ends a waiting or started turn. Call it once. */
    synchronized void remove(Turn turn) {
        Set<Turn> turns = waiting.get(turn.holder);
        if (turns == null || !turns.remove(turn)) {
            startedBytes -= turn.bytes;
        } else if (turns.isEmpty()) {
            waiting.remove(turn.holder);
        }
        startNext();
    }

    private void startNext() {
        while (!waiting.isEmpty()) {
            Set<Turn> turns = waiting.values().iterator().next();
            Turn next = turns.iterator().next();
            if (startedBytes > 0 && startedBytes + next.bytes > bytesMax) {
                return;
            }
            turns.remove(next);
            waiting.remove(next.holder);
            if (!turns.isEmpty()) {
                waiting.put(next.holder, turns);
            }
            startedBytes += next.bytes;
            next.onStart.accept(next);
        }
    }

    /** One frame's place, compared by identity. */
    static final class Turn {
        private final Object holder;
        private final int bytes;
        private final Consumer<Turn> onStart;

        private Turn(Object holder, int bytes, Consumer<Turn> onStart) {
            this.holder = holder;
            this.bytes = bytes;
            this.onStart = onStart;
        }
    }
}
