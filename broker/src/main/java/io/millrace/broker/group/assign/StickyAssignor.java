package io.millrace.broker.group.assign;

import io.millrace.broker.routing.PartitionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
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
    private final String name;
    private final boolean near;

    StickyAssignor(String name, boolean near) {
        this.name = name;
        this.near = near;
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public Map<String, Set<PartitionKey>> assign(Sharing sharing) {
        Work work = new Work(sharing);
        work.keep();
        work.handOut();
        // This terminates: each step reduces the sum of the squared partition counts, or keeps it and makes one more
        // partition rack-local.
        do {
            work.evenOut();
        } while (near && work.bringNear());
        return work.shares.result();
    }

    /**
     * A class of interchangeable partitions. Only the first partition of each class needs to be considered.
     *
     * @param subscriberSet identifies the set of members that subscribe to the topic
     */
    private record Kind(int audience, Set<String> racks, boolean fresh) {}

    private record Gift(PartitionKey partition, Sharing.Member to, int count, boolean gain, boolean fresh) {
        static final Comparator<Gift> BEST_FIRST = Comparator.comparingInt(Gift::count)
                .thenComparing(Gift::gain, Comparator.reverseOrder())
                .thenComparing(Gift::fresh, Comparator.reverseOrder())
                .thenComparing(Gift::partition);
    }

    private final class Work {
        final Sharing sharing;
        final Map<Long, List<Sharing.Member>> readers;
        /** The subscriber set id by topic. Topics with the same subscribers share an id. */
        final Map<Long, Integer> audiences = new HashMap<>();

        final Shares shares;
        final Map<String, Map<Kind, NavigableSet<PartitionKey>>> kinds = new HashMap<>();
        /** The partitions that were first assigned in this run. Moving them again costs nothing. */
        final Set<PartitionKey> fresh = new HashSet<>();

        Work(Sharing sharing) {
            this.sharing = sharing;
            this.readers = sharing.readers();
            this.shares = new Shares(sharing);
            Map<List<String>, Integer> numbers = new HashMap<>();
            readers.forEach((topicId, who) -> {
                List<String> ids = who.stream().map(Sharing.Member::id).toList();
                audiences.put(topicId, numbers.computeIfAbsent(ids, first -> numbers.size()));
            });
        }

        void keep() {
            for (Sharing.Member member : sharing.members()) {
                member.current().stream().sorted().forEach(partition -> {
                    if (sharing.partitions().containsKey(partition)
                            && member.reads(partition)
                            && !shares.isGiven(partition)) {
                        give(partition, member);
                    }
                });
            }
        }

        /** Assigns the unassigned partitions, starting with those that have the fewest subscribers. */
        void handOut() {
            List<PartitionKey> free = new ArrayList<>();
            for (PartitionKey partition : sharing.partitions().keySet()) {
                if (!shares.isGiven(partition)) {
                    free.add(partition);
                }
            }
            free.sort(Comparator.<PartitionKey>comparingInt(
                            partition -> readersOf(partition).size())
                    .thenComparing(Comparator.naturalOrder()));
            for (PartitionKey partition : free) {
                leastLoaded(partition).ifPresent(member -> {
                    fresh.add(partition);
                    give(partition, member);
                });
            }
        }

        private void give(PartitionKey partition, Sharing.Member to) {
            Kind kind = new Kind(
                    audiences.getOrDefault(partition.topicId(), 0),
                    near ? sharing.partitions().getOrDefault(partition, Set.of()) : Set.of(),
                    fresh.contains(partition));
            shares.ownerOf(partition).ifPresent(before -> kindsOf(before)
                    .computeIfPresent(kind, (same, its) -> its.remove(partition) && its.isEmpty() ? null : its));
            shares.give(partition, to);
            kindsOf(to).computeIfAbsent(kind, added -> new TreeSet<>()).add(partition);
        }

        private Map<Kind, NavigableSet<PartitionKey>> kindsOf(Sharing.Member member) {
            return kinds.computeIfAbsent(member.id(), id -> new HashMap<>());
        }

        /** Returns one partition of each class, in no particular order. */
        private Stream<PartitionKey> firstOfEachKind(Sharing.Member member) {
            return kindsOf(member).values().stream().map(NavigableSet::first);
        }

        void evenOut() {
            while (oneStepMoreEven()) {}
        }

        private boolean oneStepMoreEven() {
            List<Sharing.Member> mostFirst = new ArrayList<>(sharing.members());
            mostFirst.sort(Comparator.comparingInt(shares::count).reversed());
            for (Sharing.Member giver : mostFirst) {
                Optional<Gift> gift = firstOfEachKind(giver)
                        .flatMap(partition -> gift(partition, giver).stream())
                        .min(Gift.BEST_FIRST);
                if (gift.isPresent()) {
                    give(gift.get().partition(), gift.get().to());
                    return true;
                }
            }
            return false;
        }

        private Optional<Gift> gift(PartitionKey partition, Sharing.Member giver) {
            return leastLoaded(partition)
                    .filter(to -> shares.count(to) <= shares.count(giver) - 2)
                    .map(to -> new Gift(
                            partition,
                            to,
                            shares.count(to),
                            near && sharing.isNear(partition, to) && !sharing.isNear(partition, giver),
                            fresh.contains(partition)));
        }

        /** Improves rack locality, and returns whether anything changed. */
        boolean bringNear() {
            boolean changed = false;
            for (PartitionKey partition : sharing.partitions().keySet()) {
                changed |= bringNear(partition);
            }
            return changed;
        }

        private boolean bringNear(PartitionKey far) {
            Optional<Sharing.Member> found = shares.ownerOf(far);
            if (found.isEmpty() || sharing.isNear(far, found.get())) {
                return false;
            }
            Sharing.Member owner = found.get();
            for (Sharing.Member candidate : readersOf(far)) {
                if (!sharing.isNear(far, candidate)) {
                    continue;
                }
                if (shares.count(candidate) < shares.count(owner)) {
                    give(far, candidate);
                    return true;
                }
                Optional<PartitionKey> inReturn = firstOfEachKind(candidate)
                        .filter(partition -> owner.reads(partition)
                                && (sharing.isNear(partition, owner) || !sharing.isNear(partition, candidate)))
                        .min(Comparator.naturalOrder());
                if (inReturn.isPresent()) {
                    give(far, candidate);
                    give(inReturn.get(), owner);
                    return true;
                }
            }
            return false;
        }

        private Optional<Sharing.Member> leastLoaded(PartitionKey partition) {
            return readersOf(partition).stream()
                    .min(Comparator.<Sharing.Member>comparingInt(shares::count)
                            .thenComparing(member -> near && !sharing.isNear(partition, member)));
        }

        private List<Sharing.Member> readersOf(PartitionKey partition) {
            return readers.getOrDefault(partition.topicId(), List.of());
        }
    }
}
