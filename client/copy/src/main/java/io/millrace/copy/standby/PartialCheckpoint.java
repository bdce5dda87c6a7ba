package io.millrace.copy.standby;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.SetMultimap;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TransactionLinks.Link;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The combination of a new checkpoint with the stored one, while some partitions are stuck
 * (docs/dev/recovery.md#stuck-partitions). Everything that depends on a stuck partition is <em>held</em>, and keeps
 * its stored state. The rest gets the new state. Pure.
 *
 * <ul>
 *   <li>If one participant of a transaction is held, all are. Each transaction thus stays whole.
 *   <li>A group that commits in transactions is held if it reads a held partition. A failover can remove that input and
 *       have it written again, and the group would then process it twice.
 *   <li>All other groups, all share groups and all routes are held. The brokers do not know where an application writes
 *       without transactions. If it wrote to a stuck partition, an advanced position would skip that work.
 *   <li>An input of a held consumer is held if the primary has deleted records of it that are newer than the stored
 *       checkpoint. The copy may lack them, and only their producer can write them again, so it must not advance.
 * </ul>
 *
 * <p>A <em>link</em> is a pair of participants, partitions or groups, that a committed transaction has connected. The
 * primary's transaction coordinators report the links in the new checkpoint.
 *
 * <p>The stored checkpoint can itself be partial. The links must therefore cover all transactions since the last
 * complete checkpoint.
 */
final class PartialCheckpoint {
    /**
     * The key in the copier store for the commit version of the last complete checkpoint. The copier requests the links
     * since that version. After a crash, the value can be that of an earlier checkpoint, which only adds links.
     */
    static final String COMPLETE_VERSION = "complete commit version";

    /** The key in the copier store for the names of the stuck partitions. It is empty after a complete checkpoint. */
    static final String STUCK = "stuck partitions";

    private static final String GROUP = "group ";

    private PartialCheckpoint() {}

    /** Returns the name that a partition has in links. */
    static String nameOf(Partition partition) {
        return partition.topic().getId() + ":" + partition.number();
    }

    /**
     * Returns the partial checkpoint, or empty if it could be unsafe. That is the case if the links are unknown. It is
     * also the case if a topic was deleted, because the offsets of the groups then no longer show which of them have
     * read it.
     *
     * @param stuck partitions of {@code next}
     */
    static Optional<Checkpoint> of(Checkpoint stored, Checkpoint next, List<Partition> stuck) {
        Map<String, Log> storedLogs = logsOf(stored);
        Set<String> existing = logsOf(next).keySet();
        SetMultimap<String, String> dependents = HashMultimap.create();
        for (Link link : next.getLinks().getLinksList()) {
            dependents.put(link.getFirst(), link.getSecond());
            dependents.put(link.getSecond(), link.getFirst());
        }
        if (!next.hasLinks()
                || !existing.containsAll(storedLogs.keySet())
                || !dependents.keySet().stream().allMatch(it -> it.startsWith(GROUP) || existing.contains(it))) {
            return Optional.empty();
        }
        Set<String> stuckNames = stuck.stream().map(PartialCheckpoint::nameOf).collect(Collectors.toSet());
        List<StateItem> items = Stream.concat(stored.getItemsList().stream(), next.getItemsList().stream())
                .toList();
        Set<String> causes = new HashSet<>(stuckNames);
        SetMultimap<String, String> trimmed = trimmedSince(storedLogs, next);
        for (StateItem item : items) {
            List<String> trimmedInputs = item.getEntriesList().stream()
                    .flatMap(PartialCheckpoint::inputsOf)
                    .distinct()
                    .flatMap(topic -> trimmed.get(topic).stream())
                    .toList();
            if (item.getKind() == StateItem.Kind.GROUP && dependents.containsKey(GROUP + item.getName())) {
                dependents.putAll(GROUP + item.getName(), trimmedInputs);
            } else {
                causes.addAll(trimmedInputs); // This consumer is held in any case.
            }
        }
        Set<String> held = heldBy(causes, dependents, next);

        Checkpoint.Builder result = next.toBuilder().clearItems();
        for (Topic.Builder topic : result.getTopicsBuilderList()) {
            for (int number = 0; number < topic.getPartitionsCount(); number++) {
                String name = topic.getId() + ":" + number;
                Log old = storedLogs.getOrDefault(name, Log.getDefaultInstance());
                if (stuckNames.contains(name)) {
                    topic.setPartitions(number, old);
                } else if (held.contains(name)) {
                    // Keep the stored transaction boundary, so that a failover discards the later transactions. Take
                    // the new end, because a failover keeps the records outside transactions in any case.
                    long end = topic.getPartitions(number).getEnd();
                    topic.setPartitions(
                            number, old.toBuilder().clearTail().clearTailStart().setEnd(end));
                }
            }
        }
        Set<StateItem> heldItems = items.stream()
                .filter(it -> it.getKind() == StateItem.Kind.GROUP
                        ? !dependents.containsKey(GROUP + it.getName()) || held.contains(GROUP + it.getName())
                        : it.getKind() == StateItem.Kind.SHARE_GROUP || it.getKind() == StateItem.Kind.ROUTE)
                .map(PartialCheckpoint::keyOf)
                .collect(Collectors.toSet());
        next.getItemsList().stream()
                .filter(it -> !heldItems.contains(keyOf(it)))
                .forEach(result::addItems);
        stored.getItemsList().stream()
                .filter(it -> heldItems.contains(keyOf(it)))
                .forEach(result::addItems);
        return Optional.of(result.build());
    }

    /**
     * Returns the partitions in which the primary has deleted records that are newer than the stored checkpoint, by the
     * name of their topic. The end of a held partition advances, so the comparison uses its transaction boundary.
     */
    private static SetMultimap<String, String> trimmedSince(Map<String, Log> storedLogs, Checkpoint next) {
        SetMultimap<String, String> trimmed = HashMultimap.create();
        for (Partition partition : Checkpoints.partitionsOf(next.getTopicsList())) {
            Log old = storedLogs.getOrDefault(nameOf(partition), Log.getDefaultInstance());
            if (partition.log().getStart() > old.getTransactionsEnd()) {
                trimmed.put(partition.topic().getName(), nameOf(partition));
            }
        }
        return trimmed;
    }

    /**
     * Returns the given partitions, and all partitions and groups that depend on them, directly or indirectly.
     *
     * @param dependents for each partition or group, what must be held with it. This method adds an edge from each
     *     partition to the linked groups that read it.
     */
    private static Set<String> heldBy(Set<String> causes, SetMultimap<String, String> dependents, Checkpoint next) {
        Map<String, Topic> topics = Checkpoints.topicsOf(next);
        Map<String, StateItem> groups = Checkpoints.itemsOf(next, StateItem.Kind.GROUP);
        Deque<String> queue = new ArrayDeque<>(causes);
        for (String name : List.copyOf(dependents.keySet())) {
            if (name.startsWith(GROUP)) {
                List<String> inputs = groups
                        .getOrDefault(name.substring(GROUP.length()), StateItem.getDefaultInstance())
                        .getEntriesList()
                        .stream()
                        .flatMap(it -> it.getOffsets().getOffsetsList().stream())
                        .map(it -> topics.getOrDefault(it.getTopic(), Topic.getDefaultInstance())
                                        .getId() + ":" + it.getPartition())
                        .toList();
                inputs.forEach(input -> dependents.put(input, name));
                if (inputs.isEmpty()) {
                    queue.add(name); // The group is deleted or damaged, so it may have read any partition.
                }
            }
        }
        Set<String> held = new HashSet<>();
        while (!queue.isEmpty()) {
            String name = queue.remove();
            if (held.add(name)) {
                queue.addAll(dependents.get(name));
            }
        }
        return held;
    }

    /** Returns the topics that a group or a route reads. */
    private static Stream<String> inputsOf(StateEntry entry) {
        return entry.hasRoute()
                ? Stream.of(entry.getRoute().getSourceTopic())
                : Stream.concat(entry.getOffsets().getOffsetsList().stream().map(it -> it.getTopic()), queuesOf(entry));
    }

    private static Stream<String> queuesOf(StateEntry entry) {
        return Stream.of(entry.getShareGroup(), entry.getShareLanes())
                .flatMap(it -> it.getCursorsList().stream())
                .map(it -> it.getTopic());
    }

    private static StateItem keyOf(StateItem item) {
        return Checkpoints.keyOf(item).build();
    }

    private static Map<String, Log> logsOf(Checkpoint checkpoint) {
        return Checkpoints.partitionsOf(checkpoint.getTopicsList()).stream()
                .collect(Collectors.toMap(PartialCheckpoint::nameOf, Partition::log));
    }
}
