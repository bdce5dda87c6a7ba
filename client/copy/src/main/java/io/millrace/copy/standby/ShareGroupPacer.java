package io.millrace.copy.standby;

import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.ShareGroupBackup.Cursor;
import io.millrace.protocol.v1.StateItem;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * The limit on how often the copier writes a large share group to the standby's coordinator. A write replaces the whole
 * group, however little has changed. The standby delivers no messages, and a failover applies the stored checkpoint, so
 * the coordinator's copy may be older than that checkpoint. Not thread-safe.
 *
 * <p>A failover with {@code --keep-all} keeps that copy if its coordinator is unavailable. A group therefore waits only
 * while it has merely advanced, so that its copy repeats jobs instead of skipping them.
 */
final class ShareGroupPacer {
    /** After a write, a group waits one second for each this many bytes of its size. A smaller one does not wait. */
    private static final long BYTES_PER_SECOND = 2_000;

    /**
     * The standby's copy of a group. The wait starts when the copy has changed, and not when a write was attempted, so
     * a write that the standby refuses is repeated and reported at each checkpoint.
     *
     * @param dueMillis when the copy may be replaced
     */
    private record Copy(int contentHash, long dueMillis) {}

    private final Map<String, Copy> copies = new HashMap<>();

    /**
     * Returns the checkpoint to apply. Each share group that is not due has the standby's own state in it.
     *
     * @param own the current state of the standby
     */
    Checkpoint pace(Checkpoint checkpoint, Checkpoint own, long nowMillis) {
        Map<String, StateItem> existing = Checkpoints.itemsOf(own, StateItem.Kind.SHARE_GROUP);
        copies.keySet().retainAll(existing.keySet());
        Checkpoint.Builder paced = checkpoint.toBuilder();
        for (int i = 0; i < checkpoint.getItemsCount(); i++) {
            StateItem item = checkpoint.getItems(i);
            StateItem copy = item.getKind() == StateItem.Kind.SHARE_GROUP ? existing.get(item.getName()) : null;
            if (copy != null
                    && isComplete(copy)
                    && isComplete(item)
                    && nowMillis < dueMillis(copy, nowMillis)
                    && hasOnlyAdvanced(lastPageOf(copy), lastPageOf(item))) {
                paced.setItems(i, copy);
            }
        }
        return paced.build();
    }

    /** Makes all groups due, so that the next checkpoint is applied in full. */
    void reset() {
        copies.clear();
    }

    private long dueMillis(StateItem copy, long nowMillis) {
        int hash = copy.getEntriesList().hashCode();
        Copy known = copies.get(copy.getName());
        if (known == null || known.contentHash() != hash) {
            long waitMillis = known == null ? 0 : copy.getSerializedSize() / BYTES_PER_SECOND * 1_000;
            known = new Copy(hash, nowMillis + waitMillis);
            copies.put(copy.getName(), known);
        }
        return known.dueMillis();
    }

    /** The cursors are in the last page, so a damaged group and an interrupted write have none. */
    private static boolean isComplete(StateItem group) {
        return group.getEntriesList().stream()
                .anyMatch(page -> page.getShareGroup().getCursorsCount() > 0);
    }

    private static ShareGroupBackup lastPageOf(StateItem group) {
        return group.getEntries(group.getEntriesCount() - 1).getShareGroup();
    }

    /** Returns false after a change of the settings, a new subscription, a redrive, or a reset to before the copy. */
    private static boolean hasOnlyAdvanced(ShareGroupBackup copy, ShareGroupBackup group) {
        Map<Map.Entry<String, Integer>, Cursor> copied = new HashMap<>();
        copy.getCursorsList().forEach(it -> copied.put(partitionOf(it), it));
        return copy.getSettingsMap().equals(group.getSettingsMap())
                && group.getCursorsList().stream().allMatch(cursor -> {
                    Cursor old = copied.get(partitionOf(cursor));
                    return old != null && hasOnlyAdvanced(old, cursor);
                });
    }

    /** A cursor that has not started has a negative position. It could start at the end of the new primary's log. */
    private static boolean hasOnlyAdvanced(Cursor old, Cursor cursor) {
        return (old.getPosition() < 0 ? cursor.getPosition() < 0 : old.getPosition() <= cursor.getPosition())
                && old.getRedriveEnd() == cursor.getRedriveEnd()
                && Set.copyOf(old.getRedrivenOffsetsList()).containsAll(cursor.getRedrivenOffsetsList());
    }

    private static Map.Entry<String, Integer> partitionOf(Cursor cursor) {
        return Map.entry(cursor.getTopic(), cursor.getPartition());
    }
}
