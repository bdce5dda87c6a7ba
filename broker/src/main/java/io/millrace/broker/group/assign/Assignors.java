package io.millrace.broker.group.assign;

import io.millrace.broker.routing.PartitionKey;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The assignors of a broker, by name. */
public final class Assignors {
    private static final Logger LOG = LoggerFactory.getLogger(Assignors.class);

    public static final String STICKY = "sticky";
    public static final String RANGE = "range";
    public static final String ROUND_ROBIN = "round-robin";
    public static final String RACK_AWARE = "rack-aware";

    private final SortedMap<String, Assignor> byName = new TreeMap<>();

    private Assignors(Iterable<Assignor> added) {
        List.of(
                        new StickyAssignor(STICKY, false),
                        new RangeAssignor(),
                        new RoundRobinAssignor(),
                        new StickyAssignor(RACK_AWARE, true))
                .forEach(assignor -> byName.put(assignor.name(), assignor));
        added.forEach(assignor -> byName.putIfAbsent(assignor.name(), assignor));
    }

    /** Returns a registry with only the built-in assignors. */
    public static Assignors builtIn() {
        return new Assignors(List.of());
    }

    public static Assignors with(Collection<Assignor> added) {
        return new Assignors(added);
    }

    /**
     * Returns a registry with the built-in assignors and those on the class path. Built-in names cannot be overridden.
     */
    public static Assignors found() {
        return new Assignors(ServiceLoader.load(Assignor.class));
    }

    public Set<String> names() {
        return Collections.unmodifiableSet(byName.keySet());
    }

    /**
     * Returns the target assignment by member id. Falls back to the sticky assignor if the named one is missing, fails,
     * or returns an invalid result.
     */
    public Map<String, SortedSet<PartitionKey>> assign(String name, Sharing sharing) {
        return Optional.ofNullable(byName.get(name))
                .flatMap(assignor -> tried(assignor, sharing))
                .or(() -> tried(new StickyAssignor(STICKY, false), sharing))
                .orElseThrow();
    }

    private static Optional<Map<String, SortedSet<PartitionKey>>> tried(Assignor assignor, Sharing sharing) {
        try {
            Map<String, Set<PartitionKey>> shares = assignor.assign(sharing);
            if (isPossible(shares, sharing)) {
                return Optional.of(complete(shares, sharing));
            }
            LOG.error(
                    "Assignor {} left a partition unassigned, assigned it twice, or assigned it to a non-subscriber",
                    assignor.name());
        } catch (RuntimeException | LinkageError | StackOverflowError e) {
            // Uncaught, such errors would crash this broker, and then each of the group's next coordinators.
            LOG.error("Assignor {} failed", assignor.name(), e);
        }
        return Optional.empty();
    }

    private static boolean isPossible(Map<String, Set<PartitionKey>> shares, Sharing sharing) {
        Set<PartitionKey> given = new HashSet<>();
        for (Sharing.Member member : sharing.members()) {
            for (PartitionKey partition : shares.getOrDefault(member.id(), Set.of())) {
                if (!sharing.partitions().containsKey(partition) || !member.reads(partition) || !given.add(partition)) {
                    return false;
                }
            }
        }
        Map<Long, List<Sharing.Member>> readers = sharing.readers();
        return sharing.partitions().keySet().stream()
                .allMatch(partition -> given.contains(partition) || !readers.containsKey(partition.topicId()));
    }

    private static Map<String, SortedSet<PartitionKey>> complete(
            Map<String, Set<PartitionKey>> shares, Sharing sharing) {
        Map<String, SortedSet<PartitionKey>> complete = new TreeMap<>();
        for (Sharing.Member member : sharing.members()) {
            complete.put(member.id(), new TreeSet<>(shares.getOrDefault(member.id(), Set.of())));
        }
        return complete;
    }
}
