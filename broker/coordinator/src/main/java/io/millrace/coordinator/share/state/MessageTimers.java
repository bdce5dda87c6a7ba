package io.millrace.coordinator.share.state;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The tracked messages that have a due time. Those with the same time, such as the leases of one request, form a linked
 * list, so that the tree has one entry for all of them. Not thread-safe.
 */
final class MessageTimers {
    /** The end of each list, by due time. */
    private final NavigableMap<Long, TrackedMessage> newest = new TreeMap<>();

    /** Replaces the due time of a message. {@link Long#MAX_VALUE} means none. */
    void schedule(TrackedMessage message, long dueMillis) {
        if (message.dueMillis != Long.MAX_VALUE) {
            unlink(message);
        }
        message.dueMillis = dueMillis;
        message.newer = null;
        message.older = dueMillis == Long.MAX_VALUE ? null : newest.put(dueMillis, message);
        if (message.older != null) {
            message.older.newer = message;
        }
    }

    private void unlink(TrackedMessage message) {
        if (message.older != null) {
            message.older.newer = message.newer;
        }
        if (message.newer != null) {
            message.newer.older = message.older;
        } else if (message.older != null) {
            newest.put(message.dueMillis, message.older);
        } else {
            newest.remove(message.dueMillis);
        }
    }

    long nextDueMillis() {
        return newest.isEmpty() ? Long.MAX_VALUE : newest.firstKey();
    }

    /** Returns messages that are due, by due time and then in the order of scheduling. */
    List<TrackedMessage> due(long nowMillis, int countMax) {
        List<TrackedMessage> due = new ArrayList<>();
        for (TrackedMessage end : newest.values()) {
            if (end.dueMillis > nowMillis || due.size() == countMax) {
                break;
            }
            TrackedMessage oldest = end;
            while (oldest.older != null) {
                oldest = oldest.older;
            }
            for (TrackedMessage next = oldest; next != null && due.size() < countMax; next = next.newer) {
                due.add(next);
            }
        }
        return due;
    }
}
