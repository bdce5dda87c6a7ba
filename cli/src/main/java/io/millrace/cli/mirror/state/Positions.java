package io.millrace.cli.mirror.state;

import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.ShareGroupBackup.Cursor;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.StateItem.Kind;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The pure rules for copying a consumer group, a share group or a route. The <em>parts</em> of a group are its
 * partitions. An entry without a type stands for one that does not exist.
 */
final class Positions {
    static final List<Kind> KINDS = List.of(Kind.GROUP, Kind.SHARE_GROUP, Kind.ROUTE);
    static final StateEntry ABSENT = StateEntry.getDefaultInstance();

    /** With the longest metadata, a request has about 1 MiB. */
    private static final int OFFSETS_PER_WRITE = 250;

    private Positions() {}

    static StateEntry find(Map<Kind, Map<String, StateItem>> items, Kind kind, String name) {
        StateItem item = items.getOrDefault(kind, Map.of()).get(name);
        return item == null || item.getEntriesCount() == 0 ? ABSENT : item.getEntries(0);
    }

    /** Returns whether the standby should have an entry of the primary. A failed route never runs again. */
    static boolean isLive(StateEntry entry) {
        return !entry.equals(ABSENT) && entry.getRoute().getState() != Route.State.FAILED;
    }

    /** Returns the parts with a position. A share group's cursor is negative until the group has chosen its start. */
    static Set<String> parts(StateEntry entry) {
        Set<String> parts = new HashSet<>();
        entry.getOffsets().getOffsetsList().forEach(it -> parts.add(part(it)));
        entry.getShareGroup().getCursorsList().stream()
                .filter(it -> it.getPosition() >= 0)
                .forEach(it -> parts.add(part(it)));
        return parts;
    }

    /** Returns {@code base} with the selected parts of {@code other} in which it has no position. */
    static StateEntry complete(StateEntry base, StateEntry other, Predicate<String> selected) {
        Set<String> added = parts(other);
        added.removeAll(parts(base));
        added.removeIf(selected.negate());
        StateEntry.Builder result = base.toBuilder();
        other.getOffsets().getOffsetsList().stream()
                .filter(it -> added.contains(part(it)))
                .forEach(it -> result.getOffsetsBuilder().addOffsets(it));
        if (base.hasShareGroup()) {
            // The cursors are sorted by name, because the two clusters order them by their own topic ids.
            Map<String, Cursor> cursors = new TreeMap<>();
            base.getShareGroup().getCursorsList().forEach(it -> cursors.put(part(it), it));
            other.getShareGroup().getCursorsList().stream()
                    .filter(it -> added.contains(part(it)))
                    .forEach(it -> cursors.put(part(it), it));
            var group = result.getShareGroupBuilder().clearCursors().addAllCursors(cursors.values());
            other.getShareGroup().getMessagesList().stream()
                    .filter(it ->
                            added.contains(it.getTopic() + ":" + (it.hasDeadLetterOffset() ? -1 : it.getPartition())))
                    .forEach(group::addMessages);
        }
        return result.build();
    }

    /** Returns the writes that turn the standby's entry into the wanted one. */
    static List<StateItem> writes(Kind kind, String name, StateEntry current, StateEntry wanted) {
        StateItem item = ClusterState.item(kind).setName(name).build();
        if (kind != Kind.GROUP) {
            boolean keep = wanted.equals(ABSENT) || wanted.equals(complete(current, ABSENT, any -> false));
            return keep
                    ? List.of()
                    : List.of(item.toBuilder().addEntries(wanted).build());
        }
        Map<String, PartitionCommit> obsolete = new TreeMap<>();
        current.getOffsets().getOffsetsList().forEach(it -> obsolete.put(part(it), it));
        List<PartitionCommit> changed = new ArrayList<>(wanted.getOffsets().getOffsetsList());
        changed.removeIf(it -> it.equals(obsolete.remove(part(it))));
        List<StateItem> writes = new ArrayList<>();
        for (var page : ClusterState.pages(changed, OFFSETS_PER_WRITE)) {
            StateItem.Builder write = item.toBuilder();
            write.addEntriesBuilder().getOffsetsBuilder().addAllOffsets(page);
            writes.add(write.build());
        }
        for (var page : ClusterState.pages(List.copyOf(obsolete.values()), OFFSETS_PER_WRITE)) {
            writes.add(item.toBuilder().addAllRemovedOffsets(page).build());
        }
        return writes;
    }

    private static String part(PartitionCommit offset) {
        return offset.getTopic() + ":" + offset.getPartition();
    }

    private static String part(Cursor cursor) {
        return cursor.getTopic() + ":" + cursor.getPartition();
    }
}
