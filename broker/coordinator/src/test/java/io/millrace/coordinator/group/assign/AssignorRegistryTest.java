package io.millrace.coordinator.group.assign;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class AssignorRegistryTest {
    private static final AssignorRegistry ASSIGNORS = AssignorRegistry.builtIn();
    private static final List<String> RACKS = List.of("a", "b", "c");

    @Property(tries = 300)
    void everyAssignorAssignsEachPartitionToOneSubscriber(@ForAll long seed) {
        AssignmentSpec spec = random(seed, false);

        for (String name : ASSIGNORS.names()) {
            Map<String, SortedSet<PartitionKey>> assignment = ASSIGNORS.assign(name, spec);

            List<PartitionKey> assigned = new ArrayList<>();
            spec.members()
                    .forEach(member -> of(assignment, member).forEach(partition -> {
                        assertThat(member.subscribesTo(partition)).isTrue();
                        assigned.add(partition);
                    }));
            Set<Long> read = spec.subscribers().keySet();
            assertThat(assigned)
                    .doesNotHaveDuplicates()
                    .containsExactlyInAnyOrderElementsOf(spec.partitions().keySet().stream()
                            .filter(partition -> read.contains(partition.topicId()))
                            .toList());
        }
    }

    @Property(tries = 300)
    void assignorsAreDeterministicAndStable(@ForAll long seed) {
        for (String name : ASSIGNORS.names()) {
            Map<String, SortedSet<PartitionKey>> assignment = ASSIGNORS.assign(name, random(seed, false));

            assertThat(ASSIGNORS.assign(name, random(seed, false))).isEqualTo(assignment);
            assertThat(ASSIGNORS.assign(name, withCurrent(random(seed, false), assignment)))
                    .isEqualTo(assignment);
        }
    }

    @Property(tries = 300)
    void countsDifferByAtMostOneWithEqualSubscriptions(@ForAll long seed) {
        for (String name :
                List.of(AssignorRegistry.STICKY, AssignorRegistry.RACK_AWARE, AssignorRegistry.ROUND_ROBIN)) {
            AssignmentSpec spec = random(seed, true);
            Map<String, SortedSet<PartitionKey>> assignment = ASSIGNORS.assign(name, spec);

            var counts = assignment.values().stream().mapToInt(Set::size).summaryStatistics();
            assertThat(counts.getMax() - counts.getMin()).isLessThanOrEqualTo(1);
        }
    }

    @Property(tries = 300)
    void stickyMovesMinimumNumberOfPartitions(@ForAll long seed) {
        AssignmentSpec spec = random(seed, true);
        Map<String, SortedSet<PartitionKey>> assignment = ASSIGNORS.assign(AssignorRegistry.STICKY, spec);

        int partitions = spec.partitions().size();
        int members = spec.members().size();
        int floor = partitions / members;
        int ceiling = (partitions + members - 1) / members;
        Set<PartitionKey> claimed = new HashSet<>();
        int tooMany = 0;
        int tooFew = 0;
        int unowned = partitions;
        int kept = 0;
        int owned = 0;
        for (AssignmentSpec.Member member : spec.members()) {
            Set<PartitionKey> had = new HashSet<>(member.current());
            had.retainAll(spec.partitions().keySet());
            had.removeIf(partition -> !claimed.add(partition));
            tooMany += Math.max(0, had.size() - ceiling);
            tooFew += Math.max(0, floor - had.size());
            unowned -= had.size();
            owned += had.size();
            had.retainAll(of(assignment, member));
            kept += had.size();
        }
        // Unowned partitions fill the gaps first. Only the remaining gaps, or the excess over the ceiling, require
        // moves.
        assertThat(owned - kept).isEqualTo(Math.max(tooMany, tooFew - unowned));
    }

    @Property(tries = 200)
    void noSingleMoveImprovesBalanceWithMixedSubscriptions(@ForAll long seed) {
        AssignmentSpec spec = random(seed, false);
        for (String name : List.of(AssignorRegistry.STICKY, AssignorRegistry.RACK_AWARE)) {
            Map<String, SortedSet<PartitionKey>> assignment = ASSIGNORS.assign(name, spec);

            for (AssignmentSpec.Member from : spec.members()) {
                for (PartitionKey partition : of(assignment, from)) {
                    for (AssignmentSpec.Member to : spec.members()) {
                        if (to.subscribesTo(partition)) {
                            assertThat(of(assignment, to).size())
                                    .isGreaterThanOrEqualTo(of(assignment, from).size() - 1);
                        }
                    }
                }
            }
        }
    }

    @Property(tries = 300)
    void rackAwareIsAtLeastAsRackLocalAsSticky(@ForAll long seed) {
        AssignmentSpec spec = random(seed, true);
        AssignmentSpec empty = withCurrent(spec, new HashMap<>());

        assertThat(rackLocalCount(empty, ASSIGNORS.assign(AssignorRegistry.RACK_AWARE, empty)))
                .isGreaterThanOrEqualTo(rackLocalCount(empty, ASSIGNORS.assign(AssignorRegistry.STICKY, empty)));
    }

    @Test
    void rackAwareAssignsAllPartitionsLocallyWhenPossible() {
        SortedMap<PartitionKey, Set<String>> partitions = new TreeMap<>();
        IntStream.range(0, 12).forEach(i -> partitions.put(new PartitionKey(1, i), Set.of(RACKS.get(i % 3))));
        List<AssignmentSpec.Member> members = IntStream.range(0, 3)
                .mapToObj(i -> new AssignmentSpec.Member("m" + i, "m" + i, RACKS.get(i), Set.of(1L), Set.of()))
                .toList();
        AssignmentSpec spec = new AssignmentSpec(members, partitions);

        assertThat(rackLocalCount(spec, ASSIGNORS.assign(AssignorRegistry.RACK_AWARE, spec)))
                .isEqualTo(12);
    }

    /** An algorithm that scans all partitions for each move would take hours here. */
    @Test
    @Timeout(120)
    @Tag("slow")
    void rebalanceScalesToVeryManyPartitions() {
        SortedMap<PartitionKey, Set<String>> partitions = new TreeMap<>();
        IntStream.range(0, 200_000).forEach(i -> partitions.put(new PartitionKey(i % 3, i), Set.of(RACKS.get(i % 2))));
        Set<Long> all = Set.of(0L, 1L, 2L);
        AssignmentSpec spec = new AssignmentSpec(
                List.of(
                        new AssignmentSpec.Member("x", "1", "a", all, partitions.keySet()),
                        new AssignmentSpec.Member("y", "2", "b", all, Set.of())),
                partitions);

        for (String name : List.of(AssignorRegistry.STICKY, AssignorRegistry.RACK_AWARE)) {
            assertThat(ASSIGNORS.assign(name, spec).get("y")).hasSize(100_000);
        }
    }

    @Test
    void rangeAssignsContiguousPartitionsOfEachTopic() {
        SortedMap<PartitionKey, Set<String>> partitions = new TreeMap<>();
        for (long topic = 1; topic <= 2; topic++) {
            for (int i = 0; i < 5; i++) {
                partitions.put(new PartitionKey(topic, i), Set.of());
            }
        }
        AssignmentSpec spec = new AssignmentSpec(
                List.of(
                        new AssignmentSpec.Member("x", "2", "", Set.of(1L, 2L), Set.of()),
                        new AssignmentSpec.Member("y", "1", "", Set.of(1L, 2L), Set.of())),
                partitions);

        assertThat(ASSIGNORS.assign(AssignorRegistry.RANGE, spec).get("y"))
                .containsExactly(
                        new PartitionKey(1, 0),
                        new PartitionKey(1, 1),
                        new PartitionKey(1, 2),
                        new PartitionKey(2, 0),
                        new PartitionKey(2, 1),
                        new PartitionKey(2, 2));
    }

    @Property(tries = 20)
    void customAssignorResultIsUsedOnlyIfValid(@ForAll @IntRange(max = 3) int kind) {
        AssignmentSpec spec = random(7, true);
        Assignor added = new Assignor() {
            @Override
            public String name() {
                return "added";
            }

            @Override
            public Map<String, Set<PartitionKey>> assign(AssignmentSpec input) {
                Set<PartitionKey> all = input.partitions().keySet();
                return switch (kind) {
                    case 0 -> Map.of(); // assigns nothing
                    case 1 -> throw new IllegalStateException("an injected fault");
                    case 2 -> { // assigns every partition to every member
                        Map<String, Set<PartitionKey>> twice = new HashMap<>();
                        input.members().forEach(member -> twice.put(member.id(), all));
                        yield twice;
                    }
                    default -> Map.of(input.members().get(0).id(), all);
                };
            }
        };
        Map<String, SortedSet<PartitionKey>> assignment =
                AssignorRegistry.with(List.of(added)).assign("added", spec);

        if (kind == 3) {
            assertThat(assignment.get(spec.members().get(0).id()))
                    .isEqualTo(spec.partitions().keySet());
        } else {
            assertThat(assignment).isEqualTo(ASSIGNORS.assign(AssignorRegistry.STICKY, spec));
        }
    }

    private static SortedSet<PartitionKey> of(
            Map<String, SortedSet<PartitionKey>> assignment, AssignmentSpec.Member member) {
        return Optional.ofNullable(assignment.get(member.id())).orElseThrow();
    }

    private static int rackLocalCount(AssignmentSpec spec, Map<String, SortedSet<PartitionKey>> assignment) {
        return spec.members().stream()
                .mapToInt(member -> (int) of(assignment, member).stream()
                        .filter(partition -> spec.isRackLocal(partition, member))
                        .count())
                .sum();
    }

    private static AssignmentSpec withCurrent(AssignmentSpec spec, Map<String, SortedSet<PartitionKey>> assignment) {
        return new AssignmentSpec(
                spec.members().stream()
                        .map(member -> new AssignmentSpec.Member(
                                member.id(),
                                member.name(),
                                member.rack(),
                                member.topicIds(),
                                assignment.getOrDefault(member.id(), new TreeSet<>())))
                        .toList(),
                spec.partitions());
    }

    private static AssignmentSpec random(long seed, boolean sameTopics) {
        Random random = new Random(seed);
        int topics = 1 + random.nextInt(4);
        SortedMap<PartitionKey, Set<String>> partitions = new TreeMap<>();
        for (long topic = 1; topic <= topics; topic++) {
            int count = 1 + random.nextInt(12);
            for (int i = 0; i < count; i++) {
                partitions.put(
                        new PartitionKey(topic, i), Set.of(RACKS.get(random.nextInt(3)), "r" + random.nextInt(2)));
            }
        }
        List<PartitionKey> all = new ArrayList<>(partitions.keySet());
        List<AssignmentSpec.Member> members = new ArrayList<>();
        int count = 1 + random.nextInt(8);
        for (int i = 0; i < count; i++) {
            Set<Long> subscribed = new HashSet<>();
            for (long topic = 1; topic <= topics; topic++) {
                if (sameTopics || random.nextInt(3) > 0) {
                    subscribed.add(topic);
                }
            }
            Set<PartitionKey> current = new HashSet<>();
            int had = random.nextInt(2 * all.size() / count + 2);
            for (int k = 0; k < had; k++) {
                current.add(random.nextInt(10) == 0 ? new PartitionKey(99, k) : all.get(random.nextInt(all.size())));
            }
            String rack = random.nextInt(5) == 0 ? "" : RACKS.get(random.nextInt(3));
            members.add(new AssignmentSpec.Member(
                    "m" + random.nextInt(1_000) + "-" + i, "n" + i, rack, subscribed, current));
        }
        return new AssignmentSpec(members, partitions);
    }

    /** Without a limit, this takes over 100 million visits and ends almost balanced. */
    @Example
    @net.jqwik.api.Tag("slow")
    void stickyLimitsItsWorkOnUnevenSubscriptionsAndStillAssignsEverything() {
        Random random = new Random(1);
        SortedMap<PartitionKey, Set<String>> partitions = new TreeMap<>();
        LongStream.range(0, 2_000).forEach(topic -> partitions.put(new PartitionKey(topic, 0), Set.of()));
        List<AssignmentSpec.Member> members = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            boolean first = i == 0;
            Set<Long> topics = LongStream.range(0, 2_000)
                    .filter(topic -> first || random.nextBoolean())
                    .boxed()
                    .collect(Collectors.toSet());
            members.add(
                    new AssignmentSpec.Member("m" + i, "m" + i, "", topics, first ? partitions.keySet() : Set.of()));
        }

        var assignment = ASSIGNORS.assign(AssignorRegistry.STICKY, new AssignmentSpec(members, partitions));

        assertThat(assignment.get("m0")).hasSizeBetween(1_000, 1_950);
        assertThat(assignment.values().stream().mapToInt(Set::size).sum()).isEqualTo(2_000);
    }
}
