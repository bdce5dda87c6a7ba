package io.millrace.coordinator.share.state;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The tracked messages that have a due time. Those with the same time, such as the leases of one request, form a linked
 * list, so that the tree has one entry for all of them. Not thread-safe.
 */
public final class MessageTimers {
    /** The end of each list, by due time. */
    private final NavigableMap<Long, MessageRange> newest = new TreeMap<>();

    /** Replaces the due time of a message. {@link Long#MAX_VALUE} means none. */
    public void schedule(MessageRange message, long dueMillis) {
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

    private void unlink(MessageRange message) {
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

    public long nextDueMillis() {
        return newest.isEmpty() ? Long.MAX_VALUE : newest.firstKey();
    }

    /** Returns messages that are due, by due time and then in the order of scheduling. */
    public List<MessageRange> due(long nowMillis, int countMax) {
        List<MessageRange> due = new ArrayList<>();
        int count = 0;
        for (MessageRange end : newest.values()) {
            if (end.dueMillis > nowMillis || count >= countMax) {
                break;
            }
            MessageRange oldest = end;
            while (oldest.older != null) {
                oldest = oldest.older;
            }
            for (MessageRange next = oldest; next != null && count < countMax; next = next.newer) {
                due.add(next);
                count += next.size();
            }
        }
        return due;
    }
}
