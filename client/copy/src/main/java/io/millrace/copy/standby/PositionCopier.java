package io.millrace.copy.standby;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.StateFilter;
import io.millrace.copy.log.CopierStore;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.GroupTimeouts;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * The writer of a checkpoint's consumer groups, share groups and routes to a standby. It compares them with the
 * standby's actual state, and writes the differences. If a crash interrupts it, the next call therefore writes the
 * rest.
 */
record PositionCopier(CheckpointClient target, CopierStore store) {
    private static final String GROUP_KEY = "group ";

    /** A request has about 1 MiB if each of this many offsets has the longest possible metadata string. */
    private static final int OFFSETS_PER_WRITE = 250;

    /**
     * Returns what was refused or is damaged, and throws on an outage.
     *
     * @param standbyState the current state of the standby
     */
    List<String> apply(Checkpoint checkpoint, Checkpoint standbyState) {
        Checkpoints.requireAvailable(standbyState);
        StateFilter filter =
                new StateFilter(Checkpoints.endsOf(checkpoint.getTopicsList()), true, false, warning -> {});
        List<String> problems = Collections.synchronizedList(new ArrayList<>());
        List<StateItem> deletions = new ArrayList<>();
        List<List<StateItem>> changes = new ArrayList<>();
        for (StateItem.Kind kind : List.of(StateItem.Kind.GROUP, StateItem.Kind.SHARE_GROUP, StateItem.Kind.ROUTE)) {
            Map<String, StateItem> remaining = new HashMap<>(Checkpoints.itemsOf(standbyState, kind));
            for (StateItem item : Checkpoints.itemsOf(checkpoint, kind).values()) {
                StateItem current =
                        Objects.requireNonNullElse(remaining.remove(item.getName()), StateItem.getDefaultInstance());
                List<StateEntry> wanted = item.getEntriesList().stream()
                        .flatMap(it -> filter.apply(it).stream())
                        .toList();
                if (!item.getDamage().isEmpty()) {
                    problems.add("cannot copy " + Checkpoints.describe(item) + ": " + item.getDamage());
                } else if (kind == StateItem.Kind.GROUP) {
                    changes.add(groupWrites(item, wanted, current));
                } else if (wanted.isEmpty() && current.hasName()) { // A route has failed for good.
                    deletions.add(item);
                } else if (!wanted.equals(current.getEntriesList())
                        && !item.getEntriesList().equals(current.getEntriesList())) {
                    changes.add(IntStream.range(0, wanted.size())
                            .mapToObj(page -> Checkpoints.keyOf(item)
                                    .setContinues(page > 0)
                                    .addEntries(wanted.get(page))
                                    .build())
                            .toList());
                }
            }
            // Delete what the checkpoint lacks. Consumers that read from the standby can have groups of their own, so a
            // consumer group is deleted only if the copier store marks it as a copy.
            remaining.values().stream()
                    .filter(it -> kind != StateItem.Kind.GROUP
                            || !store.get(GROUP_KEY + it.getName()).isEmpty())
                    .forEach(deletions::add);
        }
        // Deletions come first, because a new route could form a cycle with an obsolete one.
        writeAll(
                deletions.stream()
                        .map(it -> List.of(Checkpoints.keyOf(it).build()))
                        .toList(),
                problems);
        store.put(groupKeys(deletions), "");
        store.put(groupKeys(checkpoint.getItemsList()), CopierStore.COPIED);
        writeAll(changes, problems);
        return problems;
    }

    private static List<String> groupKeys(List<StateItem> items) {
        return items.stream()
                .filter(it -> it.getKind() == StateItem.Kind.GROUP)
                .map(it -> GROUP_KEY + it.getName())
                .toList();
    }

    /** Each list has the writes of one item, in order. */
    private void writeAll(List<List<StateItem>> items, List<String> problems) {
        Tasks.inParallel(
                items.stream().filter(writes -> !writes.isEmpty()).toList(),
                writes -> Tasks.unlessRefused(
                        Checkpoints.describe(writes.get(0)), problems, () -> writes.forEach(target::write)));
    }

    private static List<StateItem> groupWrites(StateItem item, List<StateEntry> wanted, StateItem current) {
        List<StateItem> writes = new ArrayList<>();
        if (!current.getDamage().isEmpty()) {
            writes.add(Checkpoints.keyOf(item).build());
        }
        var difference = Maps.difference(offsetsOf(wanted), offsetsOf(current.getEntriesList()));
        var changed = Iterables.concat(
                difference.entriesOnlyOnLeft().values(),
                Iterables.transform(difference.entriesDiffering().values(), it -> it.leftValue()));
        for (var page : Iterables.partition(changed, OFFSETS_PER_WRITE)) {
            writes.add(Checkpoints.keyOf(item)
                    .addEntries(StateEntry.newBuilder()
                            .setOffsets(CommitOffsetsRequest.newBuilder().addAllOffsets(page)))
                    .build());
        }
        for (var page : Iterables.partition(difference.entriesOnlyOnRight().values(), OFFSETS_PER_WRITE)) {
            writes.add(Checkpoints.keyOf(item).addAllRemovedOffsets(page).build());
        }
        if (!timeoutsOf(wanted).equals(timeoutsOf(current.getEntriesList()))) {
            writes.add(Checkpoints.keyOf(item)
                    .addEntries(StateEntry.newBuilder().setGroupTimeouts(timeoutsOf(wanted)))
                    .build());
        }
        return writes;
    }

    private static Map<String, PartitionCommit> offsetsOf(List<StateEntry> entries) {
        return Maps.uniqueIndex(
                entries.stream()
                        .flatMap(it -> it.getOffsets().getOffsetsList().stream())
                        .toList(),
                it -> it.getTopic() + ":" + it.getPartition());
    }

    private static GroupTimeouts timeoutsOf(List<StateEntry> entries) {
        return entries.stream()
                .filter(StateEntry::hasGroupTimeouts)
                .findAny()
                .orElse(StateEntry.getDefaultInstance())
                .getGroupTimeouts();
    }
}
