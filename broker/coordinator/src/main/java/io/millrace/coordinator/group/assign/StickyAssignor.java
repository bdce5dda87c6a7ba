package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * An assignor that balances as evenly as possible while moving as few partitions as possible. Members first keep their
 * current partitions. Unassigned partitions then go to the least loaded members. Finally, partitions move from the most
 * loaded to the least loaded members until no single move improves the balance.
 *
 * <p>If all members subscribe to the same topics, their partition counts differ by at most one, and no equally balanced
 * assignment moves fewer partitions.
 *
 * <p>With {@code rackAware}, rack locality is the second priority after balance. A partition makes an extra move if it
 * becomes rack-local by that and no other partition loses its locality.
 */
final class StickyAssignor implements Assignor {
    /**
     * Bounds the search for better assignments, which uneven subscriptions make cubic. It suffices to move 10,000
     * partitions among 1,000 equal members. Beyond it the result is valid, and the next rebalance improves it.
     */
    private static final long VISITS_MAX = 20_000_000;

    private final String name;
    private final boolean rackAware;

    StickyAssignor(String name, boolean rackAware) {
        this.name = name;
        this.rackAware = rackAware;
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public Map<String, Set<PartitionKey>> assign(AssignmentSpec spec) {
        Computation computation = new Computation(spec);
        computation.keepCurrent();
        computation.assignUnowned();
        computation.visits = 0;
        // This terminates: each step reduces the sum of the squared partition counts, or keeps it and makes one more
        // partition rack-local.
        do {
            computation.balance();
        } while (rackAware && computation.improveLocality());
        return computation.assignment.result();
    }

    /**
     * A class of interchangeable partitions. Only the first partition of each class needs to be considered.
     *
     * @param subscriberSet identifies the set of members that subscribe to the topic
     */
    private record PartitionClass(int subscriberSet, Set<String> racks, boolean fresh) {}

    private record Move(
            PartitionKey partition, AssignmentSpec.Member to, int count, boolean improvesLocality, boolean fresh) {
        static final Comparator<Move> BEST_FIRST = Comparator.comparingInt(Move::count)
                .thenComparing(Move::improvesLocality, Comparator.reverseOrder())
                .thenComparing(Move::fresh, Comparator.reverseOrder())
                .thenComparing(Move::partition);
    }

    private final class Computation {
        final AssignmentSpec spec;
        final Map<Long, List<AssignmentSpec.Member>> subscribers;
        /** The subscriber set id by topic. Topics with the same subscribers share an id. */
        final Map<Long, Integer> subscriberSets = new HashMap<>();

        final AssignmentBuilder assignment;
        final Map<String, Map<PartitionClass, NavigableSet<PartitionKey>>> classes = new HashMap<>();
        /** The partitions that were first assigned in this run. Moving them again costs nothing. */
        final Set<PartitionKey> fresh = new HashSet<>();

        /** The number of members and partitions that were considered for a move. */
        long visits;

        Computation(AssignmentSpec spec) {
            this.spec = spec;
            this.subscribers = spec.subscribers();
            this.assignment = new AssignmentBuilder(spec);
            IdentityHashMap<List<AssignmentSpec.Member>, Integer> numbers = new IdentityHashMap<>();
            subscribers.forEach((topicId, topicSubscribers) ->
                    subscriberSets.put(topicId, numbers.computeIfAbsent(topicSubscribers, first -> numbers.size())));
        }

        void keepCurrent() {
            for (AssignmentSpec.Member member : spec.members()) {
                member.current().stream().sorted().forEach(partition -> {
                    if (spec.partitions().containsKey(partition)
                            && member.subscribesTo(partition)
                            && !assignment.isAssigned(partition)) {
                        assign(partition, member);
                    }
                });
            }
        }

        /** Assigns the unassigned partitions, starting with those that have the fewest subscribers. */
        void assignUnowned() {
            List<PartitionKey> free = new ArrayList<>();
            for (PartitionKey partition : spec.partitions().keySet()) {
                if (!assignment.isAssigned(partition)) {
                    free.add(partition);
                }
            }
            free.sort(Comparator.<PartitionKey>comparingInt(
                            partition -> subscribersOf(partition).size())
                    .thenComparing(Comparator.naturalOrder()));
            for (PartitionKey partition : free) {
                leastLoaded(partition).ifPresent(member -> {
                    fresh.add(partition);
                    assign(partition, member);
                });
            }
        }

        private void assign(PartitionKey partition, AssignmentSpec.Member to) {
            PartitionClass partitionClass = new PartitionClass(
                    subscriberSets.getOrDefault(partition.topicId(), 0),
                    rackAware ? spec.partitions().getOrDefault(partition, Set.of()) : Set.of(),
                    fresh.contains(partition));
            assignment
                    .ownerOf(partition)
                    .ifPresent(before -> classesOf(before)
                            .computeIfPresent(
                                    partitionClass,
                                    (same, partitions) ->
                                            partitions.remove(partition) && partitions.isEmpty() ? null : partitions));
            assignment.assign(partition, to);
            classesOf(to)
                    .computeIfAbsent(partitionClass, added -> new TreeSet<>())
                    .add(partition);
        }

        private Map<PartitionClass, NavigableSet<PartitionKey>> classesOf(AssignmentSpec.Member member) {
            return classes.computeIfAbsent(member.id(), id -> new HashMap<>());
        }

        /** Returns one partition of each class, in no particular order. */
        private Stream<PartitionKey> firstOfEachClass(AssignmentSpec.Member member) {
            visits += classesOf(member).size();
            return classesOf(member).values().stream().map(NavigableSet::first);
        }

        void balance() {
            while (balanceOneStep()) {}
        }

        private boolean balanceOneStep() {
            List<AssignmentSpec.Member> mostFirst = new ArrayList<>(spec.members());
            mostFirst.sort(Comparator.comparingInt(assignment::count).reversed());
            for (AssignmentSpec.Member source : mostFirst) {
                if (visits > VISITS_MAX) {
                    return false;
                }
                if (assignment.count(source) - assignment.count(mostFirst.get(mostFirst.size() - 1)) < 2) {
                    return false; // No remaining member has two partitions more than another.
                }
                Optional<Move> move = firstOfEachClass(source)
                        .flatMap(partition -> findMove(partition, source).stream())
                        .min(Move.BEST_FIRST);
                if (move.isPresent()) {
                    assign(move.get().partition(), move.get().to());
                    return true;
                }
            }
            return false;
        }

        private Optional<Move> findMove(PartitionKey partition, AssignmentSpec.Member source) {
            return leastLoaded(partition)
                    .filter(to -> assignment.count(to) <= assignment.count(source) - 2)
                    .map(to -> new Move(
                            partition,
                            to,
                            assignment.count(to),
                            rackAware && spec.isRackLocal(partition, to) && !spec.isRackLocal(partition, source),
                            fresh.contains(partition)));
        }

        /** Improves rack locality, and returns whether anything changed. */
        boolean improveLocality() {
            boolean changed = false;
            for (PartitionKey partition : spec.partitions().keySet()) {
                changed |= improveLocality(partition);
            }
            return changed;
        }

        private boolean improveLocality(PartitionKey remote) {
            Optional<AssignmentSpec.Member> found = assignment.ownerOf(remote);
            if (found.isEmpty() || visits > VISITS_MAX || spec.isRackLocal(remote, found.get())) {
                return false;
            }
            AssignmentSpec.Member owner = found.get();
            for (AssignmentSpec.Member candidate : subscribersOf(remote)) {
                if (!spec.isRackLocal(remote, candidate)) {
                    continue;
                }
                if (assignment.count(candidate) < assignment.count(owner)) {
                    assign(remote, candidate);
                    return true;
                }
                Optional<PartitionKey> swap = firstOfEachClass(candidate)
                        .filter(partition -> owner.subscribesTo(partition)
                                && (spec.isRackLocal(partition, owner) || !spec.isRackLocal(partition, candidate)))
                        .min(Comparator.naturalOrder());
                if (swap.isPresent()) {
                    assign(remote, candidate);
                    assign(swap.get(), owner);
                    return true;
                }
            }
            return false;
        }

        private Optional<AssignmentSpec.Member> leastLoaded(PartitionKey partition) {
            visits += subscribersOf(partition).size();
            return subscribersOf(partition).stream()
                    .min(Comparator.<AssignmentSpec.Member>comparingInt(assignment::count)
                            .thenComparing(member -> rackAware && !spec.isRackLocal(partition, member)));
        }

        private List<AssignmentSpec.Member> subscribersOf(PartitionKey partition) {
            return subscribers.getOrDefault(partition.topicId(), List.of());
        }
    }
}
